"""Keeps an answer of the runtime that only a restart can change, such as its configuration.

The worker needs such answers every few seconds, and each call costs both sides a millisecond. The
runtime creates its socket at each start, so the socket's file identifies the run.
"""

import time
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Generic, TypeVar

from warren.drivers.host.polling import SAFETY_SECONDS

T = TypeVar("T")


class RunCache(Generic[T]):
    """The answer to one call. Errors are not kept."""

    def __init__(self, endpoint: str, ask: Callable[[], Awaitable[T]]) -> None:
        self._socket = Path(endpoint.removeprefix("unix://"))
        self._ask = ask
        self._kept: tuple[object, float, T] | None = None
        """The run, the time of expiry and the answer."""

    async def get(self) -> T:
        """Returns the answer, and asks the runtime if it has restarted or the answer is old."""
        run, now = self._run(), time.monotonic()
        if self._kept is None or self._kept[0] != run or self._kept[1] <= now:
            self._kept = run, now + SAFETY_SECONDS, await self._ask()
        return self._kept[2]

    def _run(self) -> object:
        try:
            found = self._socket.stat()
        except OSError:
            return object()  # It equals no other run.
        return found.st_ino, found.st_ctime_ns
