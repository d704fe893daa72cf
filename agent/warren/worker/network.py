"""Brings this host's network to what the assignment says: the mesh and the task network.

How traffic reaches services in it is `traffic.py`'s.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass

from warren.drivers.ports import Mesh, TaskNetwork
from warren.model.assignments import Assignment
from warren.model.conditions import Subsystem
from warren.worker.conditions import NewCheck, unchecked
from warren.worker.keeper import Keeper
from warren.worker.mesh import MeshUpkeep


@dataclass(frozen=True, slots=True, kw_only=True)
class NetworkDrivers:
    """What carries the network out."""

    mesh: Mesh
    task_network: TaskNetwork


class NodeNetwork:
    """Applies the newest assignment."""

    def __init__(
        self,
        drivers: NetworkDrivers,
        *,
        mesh_interface: str = "warren0",
        mesh_made: Callable[[], None] = lambda: None,
        tasks_changed: Callable[[], None] = lambda: None,
        new_check: NewCheck = unchecked,
    ) -> None:
        """`mesh_made` is called when the mesh interface was set up anew, `tasks_changed` when new
        tasks get another network than those before."""
        self._tasks_changed = tasks_changed
        self._configured: tuple[str, int] | None = None
        self._drivers = drivers
        self.mesh = MeshUpkeep(
            drivers.mesh,
            interface=mesh_interface,
            made=mesh_made,
            checked=new_check(Subsystem.MESH),
        )
        self._tasks = Keeper("task network", self._configure, checked=new_check(Subsystem.RUNTIME))
        self.ready = asyncio.Event()
        """Set once tasks can have addresses."""

    def assign(self, assignment: Assignment) -> None:
        """This is how the network should be."""
        self.mesh.assign(assignment)
        tasks = (assignment.mesh.subnet, assignment.mtu)
        if tasks != self._tasks.desired:
            self._tasks.want(tasks)

    async def run(self) -> None:
        """Until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self.mesh.run())
            group.create_task(self._tasks.run())

    async def _configure(self, desired: tuple[str, int]) -> None:
        subnet, mtu = desired
        network = (subnet, mtu or await self._drivers.mesh.mtu())
        await self._drivers.task_network.configure(*network)
        if network != self._configured:
            self._configured = network
            self._tasks_changed()
        self.ready.set()
