"""Starts the controller for links once this node is a border node. No other node imports it."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from warren.model.assignments import Assignment
from warren.model.errors import DriverError
from warren.model.links import BORDER_INTERFACE, BorderReport
from warren.worker.conditions import Check
from warren.worker.sync_loop import SyncLoop

if TYPE_CHECKING:
    from warren.drivers.border.protocols import Border
    from warren.worker.network.border import BorderController


@dataclass(frozen=True, slots=True, kw_only=True)
class BorderDrivers:
    """Creates the driver for links when it is first needed."""

    create: "Callable[[], Border]"
    has_key: bool = False
    """True if the host was a border node when the last agent stopped, and may still have links."""
    mesh_interface: str = ""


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
        is_taken = drivers is not None and drivers.mesh_interface == BORDER_INTERFACE
        self._refusal = SyncLoop("links", _refuse, checked=checked) if is_taken else None
        """The loop that reports an error in place of a driver that would take over the mesh."""

    def assign(self, assignment: Assignment, *, stale: bool = False) -> None:
        """Sets the desired links. A `stale` assignment is from disk, and removes nothing."""
        drivers = self._drivers
        if drivers is None or (stale and assignment.border is None):
            return
        if self._refusal is not None:
            if assignment.border is not None:
                self._refusal.set_desired(BORDER_INTERFACE)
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
        if self._refusal is not None:
            await self._refusal.run()
        await self._created.wait()
        assert self._controller is not None, "the event is set after the controller is created"
        await self._controller.run()


async def _refuse(interface: str) -> None:
    raise DriverError(
        f"links need the interface name {interface}, which the mesh uses on this host; change "
        "warren_wireguard_interface, or choose another border node"
    )
