"""Limits the rate of unauthenticated requests per client address, with a token bucket each."""

import time
from collections.abc import Callable

BURST = 100
PER_SECOND = 10
ADDRESSES_MAX = 10_000
"""The number of addresses above which the least recently seen one is discarded."""


class AddressBuckets:
    """Rate-limits one listener. Requests with valid credentials must not be counted."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._buckets: dict[str, tuple[float, float]] = {}
        """The remaining requests of each address, and the time at which that was calculated."""

    def take(self, address: str, cost: float = 1) -> float:
        """Counts a request. Returns 0 if it may pass, or else the seconds until one may."""
        now = self._clock()
        left, since = self._buckets.pop(address, (BURST, now))
        left = min(BURST, left + (now - since) * PER_SECOND)
        if len(self._buckets) >= ADDRESSES_MAX:
            del self._buckets[next(iter(self._buckets))]
        self._buckets[address] = (left - cost if left >= cost else left), now
        return max(0.0, (cost - left) / PER_SECOND)


def refusal(address: str) -> str:
    """Returns the message for a request that exceeds the limit."""
    return f"too many requests from {address} without valid credentials; try again shortly"
