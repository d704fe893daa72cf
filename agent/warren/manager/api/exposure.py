"""Connects the fields `fail_on` and `exposure` of API methods to `execute_write`."""

from collections.abc import Awaitable, Callable
from typing import Any

from warren.manager.authorization import ApiCaller, ExposureCheck
from warren.model.errors import InvalidInput
from warren.model.exposure import EXPOSURE
from warren.model.records import replace

_Handler = Callable[[Any, ApiCaller], Awaitable[Any]]


def reporting(handler: _Handler) -> _Handler:
    """Returns a handler that enforces the request's `fail_on`, and fills in `exposure`."""

    async def handle(request: Any, caller: ApiCaller) -> Any:
        for unknown in set(request.fail_on) - {EXPOSURE}:
            raise InvalidInput(f"must be {EXPOSURE}, got {unknown!r}", path="fail_on")
        check = ExposureCheck(refuses=bool(request.fail_on) and not request.dry_run)
        response = await handler(request, replace(caller, exposure=check))
        response.exposure.extend(check.lines)
        return response

    return handle
