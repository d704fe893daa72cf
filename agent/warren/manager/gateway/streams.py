"""Streams responses, as server-sent events for browsers and as NDJSON for other clients."""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Callable
from contextlib import aclosing, suppress
from typing import Any, TypeVar

from starlette.requests import Request
from starlette.responses import Response, StreamingResponse

from warren.manager.gateway import error_responses
from warren.model.errors import WarrenError

T = TypeVar("T")

EVENTS, LINES = "text/event-stream", "application/x-ndjson"
KEEPALIVE_INTERVAL = 15.0
"""The idle time in seconds after which a stream sends a keepalive, so that proxies keep it open."""
FIRST_ITEM_WAIT = 0.5
"""The seconds to wait for the first item, so that an early error gets its own HTTP status."""
KEEPALIVE = b": alive\n\n"
"""The keepalive frame, a comment that browsers ignore."""
_HEADERS = {"cache-control": "no-store", "x-accel-buffering": "no"}


def events(frames: AsyncGenerator[bytes, None]) -> Response:
    """Returns a response that streams already encoded frames, and the error that ends them."""

    async def with_failure() -> AsyncIterator[bytes]:
        try:
            async with aclosing(frames):
                async for frame in frames:
                    yield frame
        except WarrenError as error:
            yield event("failure", error_responses.error_body(error))

    return StreamingResponse(with_failure(), media_type=EVENTS, headers=_HEADERS)


def event(name: str, data: Any, number: int | None = None) -> bytes:
    """Encodes a server-sent event with the ID `number`. An empty `name` goes to `onmessage`."""
    head = f"event: {name}\n" if name else ""
    if number is not None:
        head += f"id: {number}\n"
    return head.encode() + b"data: " + error_responses.encode_json(data) + b"\n\n"


async def items(
    request: Request, found: AsyncGenerator[T, None], write: Callable[[T], Any]
) -> Response:
    """Streams one object per item in the client's format. Raises an early WarrenError."""
    pending = asyncio.ensure_future(anext(found, None))
    await asyncio.wait((pending,), timeout=FIRST_ITEM_WAIT)
    if pending.done() and (error := pending.exception()) is not None:
        raise error
    as_events = EVENTS in request.headers.get("accept", "")
    frames = _frames(pending, found, write, as_events=as_events)
    return StreamingResponse(frames, media_type=EVENTS if as_events else LINES, headers=_HEADERS)


async def _frames(
    pending: "asyncio.Future[T | None]",
    found: AsyncGenerator[T, None],
    write: Callable[[T], Any],
    *,
    as_events: bool,
) -> AsyncIterator[bytes]:
    """Yields the frames, and a final `end` event without which browsers would reconnect."""
    frame = event if as_events else _line
    async with aclosing(found):
        try:
            while True:
                done, _ = await asyncio.wait((pending,), timeout=KEEPALIVE_INTERVAL)
                if not done:
                    yield KEEPALIVE if as_events else b"\n"
                    continue
                if (item := pending.result()) is None:
                    break
                yield frame("", write(item))
                pending = asyncio.ensure_future(anext(found, None))
            if as_events:
                yield event("end", {})
        except WarrenError as error:
            yield frame("failure", error_responses.error_body(error))
        except Exception as error:  # noqa: BLE001 - too late for a status, so send a frame
            yield frame("failure", error_responses.log_internal_error("a stream", error))
        finally:
            pending.cancel()
            with suppress(asyncio.CancelledError, Exception):
                await pending


def _line(_name: str, data: Any) -> bytes:
    return error_responses.encode_json(data) + b"\n"
