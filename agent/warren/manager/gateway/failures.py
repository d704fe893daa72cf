"""Refusals as HTTP: a status, and an object with the error's class, its sentence and its path."""

import json
import logging
from collections.abc import Mapping
from typing import Any

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from warren.manager.gateway.endpoints import PREFIX
from warren.model import errors
from warren.model.errors import WarrenError

logger = logging.getLogger(__name__)

STATUSES: tuple[tuple[type[WarrenError], int], ...] = (
    (errors.InvalidInput, 400),
    (errors.Unauthenticated, 401),
    (errors.PermissionDenied, 403),
    (errors.NotFound, 404),
    (errors.AlreadyExists, 409),
    (errors.Conflict, 409),
    (errors.Unsupported, 501),
    (errors.FailedPrecondition, 412),
    (errors.WaitFailed, 412),
    (errors.CredentialsRefused, 412),
    (errors.ImageUnavailable, 412),
    (errors.Unavailable, 503),
    (errors.RuntimeUnavailable, 503),
    (errors.DeadlineExceeded, 504),
)
"""First match wins, so a subclass stands above its base."""

_ELSE = "the manager failed to answer: see the log of warren-manager"
_ROUTING_MESSAGES: Mapping[int, str] = {
    404: f"nothing is at this address: {PREFIX}/openapi.json lists what there is",
    405: f"this address takes other methods: see {PREFIX}/openapi.json",
}
_ERROR_NAMES: Mapping[int, str] = {
    404: "NotFound",
    408: "DeadlineExceeded",
    429: "Unavailable",
    503: "Unavailable",
}


def described(error: WarrenError) -> dict[str, Any]:
    """As clients read it. Only what is wrong with a value has a path."""
    path = {"path": error.path} if isinstance(error, errors.InvalidInput) and error.path else {}
    return {"error": type(error).__name__, "message": str(error), **path}


def of_warren(_: Request, error: Exception) -> Response:
    """What Warren refuses."""
    assert isinstance(error, WarrenError)
    status = next((status for kind, status in STATUSES if isinstance(error, kind)), 500)
    headers = {"www-authenticate": "Bearer"} if status == 401 else None
    return as_json(described(error), status=status, headers=headers)


def of_http(_: Request, error: Exception) -> Response:
    """What is no request of the gateway's at all."""
    assert isinstance(error, HTTPException)
    return as_json(described_http(error), status=error.status_code, headers=error.headers)


def described_http(error: HTTPException) -> dict[str, Any]:
    """The body of a refusal that has no error class of its own."""
    return {
        "error": _ERROR_NAMES.get(error.status_code, "InvalidInput"),
        "message": _ROUTING_MESSAGES.get(error.status_code, error.detail),
    }


def of_defect(request: Request, error: Exception) -> Response:
    """A bug. The caller is told where to look."""
    return as_json(defect(f"{request.method} {request.url.path}", error), status=500)


def defect(action: str, error: Exception) -> dict[str, Any]:
    """Logs an unexpected error, and returns what the client is told instead."""
    logger.error("%s failed: a defect", action, exc_info=error)
    return described(WarrenError(_ELSE))


def as_json(data: Any, *, status: int = 200, headers: Mapping[str, str] | None = None) -> Response:
    """A whole answer."""
    return Response(
        written(data), status_code=status, headers=headers, media_type="application/json"
    )


def written(data: Any) -> bytes:
    """JSON as short as it goes, without a line break whatever text is in it."""
    return json.dumps(data, ensure_ascii=False, separators=(",", ":")).encode(errors="replace")
