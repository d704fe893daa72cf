"""Keeps sandboxes ready for the next tasks, and makes them only while no task starts.

A node that has had no task keeps none: it may not have the image of sandboxes either.
"""

import asyncio
from ipaddress import IPv4Network

from warren.drivers.ports import SandboxReserve
from warren.model.assignments import Assignment
from warren.worker.keeper import Keeper
from warren.worker.starts import Starts


class ReserveUpkeep:
    """Follows the assignment."""

    def __init__(self, reserve: SandboxReserve, starts: Starts, size: int) -> None:
        self._reserve = reserve
        self._starts = starts
        self._size = size
        self._has_had_tasks = False
        self._keeper = Keeper("sandboxes in reserve", self._adjust)

    def assign(self, assignment: Assignment) -> None:
        """Each start brings one, so what it has taken is made again."""
        self._has_had_tasks |= bool(assignment.tasks)
        living = sum(not task.status.state.terminal for task in assignment.tasks)
        room = addresses_to_spare(assignment.mesh.subnet, living)
        self._keeper.want(min(self._size, room) if self._has_had_tasks else 0)

    async def run(self, network_ready: asyncio.Event) -> None:
        """Until cancelled. `network_ready` is set once sandboxes can have addresses."""
        await network_ready.wait()
        await self._keeper.run()

    async def _adjust(self, _size: int) -> None:
        """To the newest size: this may take as long as tasks keep starting."""
        await self._starts.wait_quiet()
        while await self._reserve.adjust(self._keeper.desired or 0):
            await self._starts.wait_quiet()


def addresses_to_spare(subnet: str, tasks: int) -> int:
    """Half of them stay free for tasks that need a sandbox of their own kind."""
    return max(0, IPv4Network(subnet).num_addresses // 2 - tasks) if subnet else 0
