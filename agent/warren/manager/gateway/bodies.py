"""Reads request bodies and parses their JSON, within limits on size, time and complexity.

Python's JSON parser holds the GIL until it is done, which also stops the thread that sends Raft
heartbeats. Its cost depends on the number of values, so they are counted before it runs.
"""

import asyncio
import json
import math
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any

from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect, Request

from warren.model import json_objects, units
from warren.model.errors import InvalidInput


@dataclass(frozen=True, slots=True, kw_only=True)
class BodyLimit:
    """The maximum size of a body, and the time that it may take to arrive."""

    bytes_max: int
    seconds: float


SIGN_IN = BodyLimit(bytes_max=4 * 2**10, seconds=10.0)
AUTHORIZED = BodyLimit(bytes_max=8 * 2**20, seconds=30.0)
BUFFERED_BYTES_MAX = 32 * 2**20
SMALL_BYTES_MAX = 64 * 2**10
"""The bytes of each body that do not count as buffered, so that uploads cannot block small
writes.
"""

VALUES_MAX = 100_000
DEPTH_MAX = 64
STRING_LENGTH_MAX = 2**20
"""The maximum length of a string. The largest secret fits, even in base64."""
NUMBER_LENGTH_MAX = 100


class BodyReader:
    """Counts the bytes that the requests of one gateway hold in memory."""

    def __init__(self) -> None:
        self._buffered = 0

    @asynccontextmanager
    async def read(self, request: Request) -> AsyncIterator[bytes]:
        """Reads the body of an authorized request. It counts as buffered until the block ends."""
        held = 0

        def hold(size: int) -> None:
            nonlocal held
            more = max(0, size - SMALL_BYTES_MAX) - held
            if self._buffered + more > BUFFERED_BYTES_MAX:
                message = "this manager is busy with other large requests; try again shortly"
                raise HTTPException(503, message, {"retry-after": "1"})
            self._buffered += more
            held += more

        try:
            yield await read(request, AUTHORIZED, hold)
        finally:
            self._buffered -= held


async def read(
    request: Request, limit: BodyLimit, on_growth: Callable[[int], None] = lambda _: None
) -> bytes:
    """Raises HTTPException as soon as the body is known to exceed the limit."""
    _require_size(int(request.headers.get("content-length", "0")), limit)
    data = bytearray()
    try:
        async with asyncio.timeout(limit.seconds):
            async for part in request.stream():
                data += part
                _require_size(len(data), limit)
                on_growth(len(data))
    except TimeoutError as error:
        message = f"the body did not arrive within {limit.seconds:g} seconds"
        raise HTTPException(408, message) from error
    except ClientDisconnect as error:
        raise HTTPException(400, "the body is incomplete") from error
    if data:
        _require_plain_json(request)
    return bytes(data)


def parse(data: bytes) -> Any:
    """Parses a JSON body, or returns None if it is empty. Raises InvalidInput if it is invalid."""
    if not data:
        return None
    try:
        text = data.decode(json.detect_encoding(data))
        _require_few_values(text)
        found = json.loads(text, parse_int=_integer, parse_float=_float, parse_constant=_float)
        _check(found, depth=1)
    except RecursionError as error:
        raise _too_deep() from error
    except ValueError as error:
        raise InvalidInput(f"is not valid JSON: {error}", path="body") from error
    return found


def _require_size(size: int, limit: BodyLimit) -> None:
    if size > limit.bytes_max:
        raise HTTPException(413, f"the body is larger than {units.format_bytes(limit.bytes_max)}")


def _require_plain_json(request: Request) -> None:
    if request.headers.get("content-encoding", "").lower() not in ("", "identity"):
        raise HTTPException(415, "Content-Encoding: the body must not be compressed")
    kind = request.headers.get("content-type", "").partition(";")[0]
    if kind.strip().lower() != "application/json":
        raise HTTPException(415, "Content-Type: must be application/json")


def _require_few_values(text: str) -> None:
    """Counts values cheaply: outside strings, a comma or bracket precedes all but the outermost."""
    unescaped = text.replace("\\\\", "").replace('\\"', "")
    quotes_max = 4 * VALUES_MAX  # Each value may be a string and have a key.
    parts = unescaped.split('"', quotes_max + 1)
    outside = "".join(parts[::2])
    if len(parts) > quotes_max + 1 or sum(map(outside.count, ",[{")) >= VALUES_MAX:
        raise InvalidInput(f"has more than {VALUES_MAX:,} values", path="body")


def _integer(text: str) -> int:
    _require_short_number(text)
    return int(text)


def _float(text: str) -> float:
    _require_short_number(text)
    if not math.isfinite(number := float(text)):
        raise ValueError(f"{text} is not a finite number")
    # The text lets a custom resource refuse a number that would be stored with other digits.
    return number if json_objects.is_exact(text, number) else json_objects.typed_float(text)


def _require_short_number(text: str) -> None:
    if len(text) > NUMBER_LENGTH_MAX:
        raise InvalidInput(f"has a number of more than {NUMBER_LENGTH_MAX} digits", path="body")


def _check(value: object, depth: int) -> None:
    if isinstance(value, str):
        if len(value) > STRING_LENGTH_MAX:
            message = f"has a string of more than {STRING_LENGTH_MAX:,} characters"
            raise InvalidInput(message, path="body")
        value.encode()  # This fails for a lone surrogate, which protobuf cannot store.
    elif isinstance(value, list | dict):
        if depth > DEPTH_MAX:
            raise _too_deep()
        for item in (*value, *value.values()) if isinstance(value, dict) else value:
            _check(item, depth + 1)


def _too_deep() -> InvalidInput:
    return InvalidInput(f"is nested more than {DEPTH_MAX} levels deep", path="body")
