"""Provides an in-memory `SandboxReserve` for tests. It passes the contract tests."""

import asyncio

from warren.model.errors import RuntimeUnavailable


class FakeReserve:
    """Represents sandboxes as numbers. Each adjustment takes `seconds`."""

    def __init__(self, *, seconds: float = 0) -> None:
        self._seconds = seconds
        self._usable: list[int] = []
        self._discarded: list[int] = []
        self.made = 0
        self.unavailable = False
        """True if the runtime is unavailable."""
        self.full = asyncio.Event()
        """An event that is set when an adjustment reaches a target size above zero."""

    @property
    def size(self) -> int:
        """The number of sandboxes that are available to tasks."""
        return len(self._usable)

    @property
    def sandboxes(self) -> tuple[int, ...]:
        """The existing sandboxes, including discarded ones that have not been removed yet."""
        return (*self._discarded, *self._usable)

    async def adjust(self, size: int) -> bool:
        if self.unavailable:
            raise RuntimeUnavailable("the container runtime is not responding")
        if self.size == size and not self._discarded:
            return False
        await asyncio.sleep(self._seconds)
        if self._discarded:
            self._discarded.pop()
        elif self.size > size:
            self._usable.pop()
        else:
            self.made += 1
            self._usable.append(self.made)
        if 0 < size == self.size:
            self.full.set()
        return True

    async def check(self) -> None:
        if self.unavailable:
            raise RuntimeUnavailable("the container runtime is not responding")

    def discard(self) -> None:
        self._discarded += self._usable
        self._usable = []
