"""Starts the controller for links once this node is a border node. No other node imports it."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from warren.model.assignments import Assignment
from warren.model.links import BorderReport
from warren.worker.conditions import Check

if TYPE_CHECKING:
    from warren.drivers.border.protocol import Border
    from warren.worker.network.border import BorderController


@dataclass(frozen=True, slots=True, kw_only=True)
class BorderDrivers:
    """Creates the driver for links when it is first needed."""

    create: "Callable[[], Border]"
    has_key: bool = False
    """True if the host was a border node when the last agent stopped, and may still have links."""


class BorderRole:
    """Passes assignments to the controller, from the first one that concerns it."""

    def __init__(
        self, drivers: BorderDrivers | None, report: Callable[[BorderReport], None], checked: Check
    ) -> None:
        self._drivers = drivers
        self._report = report
        self._checked = checked
        self._controller: BorderController | None = None
        self._created = asyncio.Event()

    def assign(self, assignment: Assignment, *, stale: bool = False) -> None:
        """Sets the desired links. A `stale` assignment is from disk, and removes nothing."""
        drivers = self._drivers
        if drivers is None or (stale and assignment.border is None):
            return
        if self._controller is None:
            if assignment.border is None and not drivers.has_key:
                return
            from warren.worker.network import border

            self._controller = border.BorderController(
                drivers.create(), report=self._report, checked=self._checked
            )
            self._created.set()
        self._controller.assign(assignment)

    async def run(self) -> None:
        """Runs the controller, once there is one, until canceled."""
        await self._created.wait()
        assert self._controller is not None, "the event is set after the controller is created"
        await self._controller.run()
