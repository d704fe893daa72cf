"""Keeps this host's mesh and task network in sync with the assignment.

`traffic.py` handles how traffic reaches the services in that network.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass

from warren.drivers.runtime.protocols import TaskNetwork
from warren.drivers.wireguard.protocols import Mesh
from warren.model.assignments import Assignment
from warren.model.conditions import Subsystem
from warren.worker.conditions import CheckFactory, unchecked
from warren.worker.network.mesh import MeshController
from warren.worker.sync_loop import SyncLoop


@dataclass(frozen=True, slots=True, kw_only=True)
class NetworkDrivers:
    """The drivers that configure the network."""

    mesh: Mesh
    task_network: TaskNetwork


class NodeNetwork:
    """Applies the latest assignment to the mesh and the task network."""

    def __init__(
        self,
        drivers: NetworkDrivers,
        *,
        mesh_interface: str = "warren0",
        keepalive_to_all: bool = True,
        on_mesh_created: Callable[[], None] = lambda: None,
        tasks_changed: Callable[[], None] = lambda: None,
        is_protected: asyncio.Event | None = None,
        new_check: CheckFactory = unchecked,
    ) -> None:
        """Creates the controller.

        `on_mesh_created` is called after the mesh interface was created and configured.
        `tasks_changed` is called when the network configuration for new tasks changes.
        The network is not ready for tasks before `is_protected` is set.
        """
        self._tasks_changed = tasks_changed
        self._is_protected = is_protected
        self._configured: tuple[str, int] | None = None
        self._drivers = drivers
        self.mesh = MeshController(
            drivers.mesh,
            interface=mesh_interface,
            keepalive_to_all=keepalive_to_all,
            on_created=on_mesh_created,
            checked=new_check(Subsystem.MESH),
        )
        self._tasks = SyncLoop(
            "task network", self._configure, checked=new_check(Subsystem.RUNTIME)
        )
        self.ready = asyncio.Event()
        """The event that is set once tasks can be given addresses."""

    def assign(self, assignment: Assignment) -> None:
        """Sets the desired network state from an assignment."""
        self.mesh.assign(assignment)
        tasks = (assignment.mesh.subnet, assignment.mtu)
        if tasks != self._tasks.desired:
            self._tasks.set_desired(tasks)

    async def run(self) -> None:
        """Keeps the network in sync until canceled."""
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
        if self._is_protected is not None:
            await self._is_protected.wait()
        self.ready.set()
