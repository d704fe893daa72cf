"""A reserve of sandboxes in this process. Passes the contract of `ports.SandboxReserve`."""

import asyncio

from warren.model.errors import RuntimeUnavailable


class FakeReserve:
    """Sandboxes are numbers. Each step takes `seconds`."""

    def __init__(self, *, seconds: float = 0) -> None:
        self._seconds = seconds
        self._usable: list[int] = []
        self._discarded: list[int] = []
        self.made = 0
        self.is_away = False
        """Whether the runtime fails to answer."""
        self.full = asyncio.Event()
        """Set when a step has reached a size above zero."""

    @property
    def size(self) -> int:
        """The number of sandboxes that tasks could get."""
        return len(self._usable)

    @property
    def sandboxes(self) -> tuple[int, ...]:
        """All that exist, including discarded ones that are not removed yet."""
        return (*self._discarded, *self._usable)

    async def adjust(self, size: int) -> bool:
        if self.is_away:
            raise RuntimeUnavailable("the container runtime does not answer")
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

    def discard(self) -> None:
        self._discarded += self._usable
        self._usable = []
