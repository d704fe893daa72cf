"""Limits the work that one peer can cause, with a token bucket."""

import asyncio
import time

BYTES_PER_TOKEN = 16 * 2**10


class Throttle:
    """Delays its caller once `burst` tokens are spent, to `per_second` tokens each second."""

    def __init__(self, *, burst: float, per_second: float) -> None:
        self._burst = burst
        self._per_second = per_second
        self._left = burst
        self._counted_at = time.monotonic()

    async def spend(self, size_bytes: int) -> None:
        """Pays for one piece of work of this size, and waits until the bucket is out of debt."""
        now = time.monotonic()
        refilled = min(self._burst, self._left + (now - self._counted_at) * self._per_second)
        self._left, self._counted_at = refilled - 1 - size_bytes / BYTES_PER_TOKEN, now
        if self._left < 0:
            await asyncio.sleep(-self._left / self._per_second)
