"""Computes exponential backoff delays for retries.

Every retry loop in the daemons uses this module, most of them through `retrying.py`, which does the
waiting.
"""

from dataclasses import replace
from datetime import timedelta

from warren.model.records import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class Backoff:
    """The backoff state of one operation. A success resets it."""

    first: timedelta = timedelta(seconds=1)
    longest: timedelta = timedelta(seconds=30)
    growth: float = 2.0
    failures: int = 0
    """The number of consecutive failures."""

    @property
    def length(self) -> timedelta:
        """The delay: zero without failures, then `first`, multiplied by `growth` up to
        `longest`.
        """
        if not self.failures:
            return timedelta()
        try:
            length = self.first * float(self.growth) ** (self.failures - 1)
        except OverflowError:
            return self.longest if self.first else timedelta()
        return min(length, self.longest)

    def failed(self) -> "Backoff":
        """Returns the backoff after one more failure."""
        return replace(self, failures=self.failures + 1)

    def succeeded(self) -> "Backoff":
        """Returns the backoff reset to no failures."""
        return replace(self, failures=0) if self.failures else self


# These names were released and remain as aliases.
Pause = Backoff
