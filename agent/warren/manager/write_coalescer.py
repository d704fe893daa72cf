"""Lets responses to write requests go out before the loops that those writes wake.

A write wakes every control loop before its own response is sent. The loops call
`WriteCoalescer.wait` first, so the client does not wait for them.
"""

from collections.abc import Iterator
from contextlib import contextmanager

from warren.store.watch import Watch, wait_any_newer

RESPONSE_WAIT = 0.005
"""The maximum time in seconds that a loop waits for pending responses."""


class WriteCoalescer:
    """Tracks a manager's in-flight writes, and delays its loops while there are any."""

    def __init__(self) -> None:
        self._in_flight = 0
        self._stalled = 0
        self._idle: Watch[None] = Watch(None)

    @contextmanager
    def writing(self) -> Iterator[None]:
        """Counts a write request as in flight for the duration of the block."""
        self._in_flight += 1
        try:
            yield
        finally:
            self._in_flight -= 1
            self._wake_if_idle()

    @contextmanager
    def stalled(self) -> Iterator[None]:
        """Keeps the loops from waiting for a write in flight while it waits for a webhook."""
        self._stalled += 1
        self._wake_if_idle()
        try:
            yield
        finally:
            self._stalled -= 1

    async def wait(self) -> None:
        """Waits a bounded time for in-flight writes to finish."""
        if self._in_flight > self._stalled:
            await wait_any_newer((self._idle, self._idle.count), timeout=RESPONSE_WAIT)

    def _wake_if_idle(self) -> None:
        if self._in_flight <= self._stalled:
            self._idle.set(None)
