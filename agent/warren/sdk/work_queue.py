"""Decides which custom resource a controller works on next. It uses no clock and no I/O."""

import heapq
import math


class WorkQueue:
    """Holds each name once. Changed resources come first, so that a resync cannot delay them."""

    def __init__(self) -> None:
        self._changed: dict[str, None] = {}
        self._due: dict[str, float] = {}
        self._heap: list[tuple[float, str]] = []
        """The entries of `_due`, and outdated ones, which are skipped."""

    def add_changed(self, name: str) -> None:
        """Queues a name behind the other changed ones, and cancels its timer."""
        self._due.pop(name, None)
        self._changed[name] = None

    def add_at(self, name: str, due: float) -> None:
        """Sets the time at which a name is due, unless it is queued as changed."""
        if name not in self._changed:
            self._due[name] = due
            heapq.heappush(self._heap, (due, name))

    def next_due(self) -> float:
        """Returns the earliest time at which `take` returns a name."""
        if self._changed:
            return -math.inf
        while self._heap and self._due.get(self._heap[0][1]) != self._heap[0][0]:
            heapq.heappop(self._heap)
        return self._heap[0][0] if self._heap else math.inf

    def take(self, now: float) -> str | None:
        """Removes and returns the next name, or returns None if none is due."""
        if self.next_due() > now:
            return None
        if self._changed:
            name = next(iter(self._changed))
            del self._changed[name]
        else:
            _, name = heapq.heappop(self._heap)
            del self._due[name]
        return name
