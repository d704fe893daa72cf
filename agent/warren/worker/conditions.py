"""Collects the results of the worker's checks and turns them into the node's conditions.

Each loop that maintains a subsystem reports the result of every attempt.
`core/cluster/conditions.py` decides when a result changes a condition. This module does not access
the disk.
"""

from collections.abc import Callable
from datetime import datetime

from warren.core.cluster import conditions
from warren.model.conditions import NodeCondition, Subsystem
from warren.worker.notify import LatestValue

Check = Callable[[str], None]
"""A callback that takes the result of one attempt: an error message, or "" after a success."""
CheckFactory = Callable[[Subsystem], Check]


def ignore(_: str) -> None:
    """Discards the result. This is the `Check` for a loop that runs outside a worker."""


def unchecked(_: Subsystem) -> Check:
    """Returns `ignore`. This is the `CheckFactory` for a component that runs outside a worker."""
    return ignore


class ConditionTracker:
    """Tracks the conditions of this node."""

    def __init__(self, now: Callable[[], datetime]) -> None:
        self._now = now
        self._histories: list[conditions.CheckHistory] = []
        self._absent = {Subsystem.INGRESS, Subsystem.BORDER}
        """The subsystems that only some nodes have, and this one does not."""
        self.updates = LatestValue[tuple[NodeCondition, ...]]()

    @property
    def current(self) -> tuple[NodeCondition, ...]:
        """The condition of each subsystem that this node has, and that has a check."""
        every = conditions.combine(history.condition for history in self._histories)
        return tuple(c for c in every if c.subsystem not in self._absent)

    def new_check(self, subsystem: Subsystem) -> Check:
        """Adds a check. The subsystem is ok only when all of its checks are."""
        index = len(self._histories)
        self._histories.append(conditions.new_history(subsystem, self._now()))
        return lambda problem: self._record(index, problem)

    def set_edge(self, *, is_edge: bool) -> None:
        """Adds or removes the ingress condition, and discards its earlier results."""
        self._set_present(Subsystem.INGRESS, is_present=is_edge)

    def set_border(self, *, is_border: bool) -> None:
        """Adds or removes the border condition, and discards its earlier results."""
        self._set_present(Subsystem.BORDER, is_present=is_border)

    def _set_present(self, subsystem: Subsystem, *, is_present: bool) -> None:
        if is_present == (subsystem not in self._absent):
            return
        self._absent ^= {subsystem}
        for index, history in enumerate(self._histories):
            if history.condition.subsystem is subsystem:
                self._histories[index] = conditions.new_history(subsystem, self._now())
        self.updates.put(self.current)

    def _record(self, index: int, problem: str) -> None:
        before = self._histories[index]
        after = self._histories[index] = conditions.record(before, problem, self._now())
        if after.condition != before.condition:
            self.updates.put(self.current)
