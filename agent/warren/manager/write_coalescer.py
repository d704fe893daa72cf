"""Lets responses to write requests go out before the loops that those writes wake.

A write wakes every control loop before its own response is sent. The loops call
`WriteCoalescer.wait` first, so the client does not wait for them.
"""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager, suppress

RESPONSE_WAIT = 0.005
"""The maximum time in seconds that a loop waits for pending responses."""


class WriteCoalescer:
    """Tracks a manager's in-flight writes, and delays its loops while there are any."""

    def __init__(self) -> None:
        self._in_flight = 0
        self._idle = asyncio.Event()

    @contextmanager
    def writing(self) -> Iterator[None]:
        """Counts a write request as in flight for the duration of the block."""
        self._in_flight += 1
        try:
            yield
        finally:
            self._in_flight -= 1
            if not self._in_flight:
                self._idle.set()
                self._idle = asyncio.Event()

    async def wait(self) -> None:
        """Waits a bounded time for in-flight writes to finish."""
        if self._in_flight:
            with suppress(TimeoutError):
                async with asyncio.timeout(RESPONSE_WAIT):
                    await self._idle.wait()
