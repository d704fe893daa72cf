"""Passes requests from the event loop to the engine's threads, and their results back."""

import asyncio
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass

from warren.model.errors import WarrenError
from warren.store.raft.members import MemberChange

NOT_LEADER = "this manager is no longer the leader"


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    """A proposal, a membership change or, with neither, a read barrier."""

    future: asyncio.Future[bytes]
    term: int
    """The term in which the request was made. It is rejected in any other."""
    proposal: bytes = b""
    change: MemberChange | None = None


def resolve(requests: Sequence[Request], results: Iterable[bytes | WarrenError]) -> None:
    """Completes the requests from any thread, with one wakeup of the event loop."""

    def complete() -> None:
        for request, result in zip(requests, results, strict=True):
            if request.future.done():
                continue
            if isinstance(result, WarrenError):
                request.future.set_exception(result)
            else:
                request.future.set_result(result)

    if requests:
        with suppress(RuntimeError):  # The loop is closed, so nothing is waiting.
            requests[0].future.get_loop().call_soon_threadsafe(complete)


def fail(requests: Sequence[Request], kind: type[WarrenError], message: str) -> None:
    """Completes the requests with an error."""
    resolve(requests, [kind(message) for _ in requests])
