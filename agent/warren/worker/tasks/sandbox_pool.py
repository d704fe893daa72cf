"""Keeps a pool of sandboxes ready for new tasks, and refills it only while no task is starting.

A node that has never had a task keeps no pool. Every node checks that it can create a sandbox,
which is a part of its `runtime` condition.
"""

import asyncio
from ipaddress import IPv4Network

from warren.drivers.runtime.protocols import SandboxReserve
from warren.model.assignments import Assignment
from warren.worker.conditions import Check, ignore
from warren.worker.sync_loop import SyncLoop
from warren.worker.tasks.start_limiter import StartLimiter


class SandboxPoolController:
    """Sizes the sandbox pool according to the assignment."""

    def __init__(
        self, reserve: SandboxReserve, starts: StartLimiter, size: int, checked: Check = ignore
    ) -> None:
        self._reserve = reserve
        self._starts = starts
        self._size = size
        self._has_had_tasks = False
        self._sync_loop = SyncLoop("sandbox pool", self._adjust)
        self._check_loop = SyncLoop[bool]("sandboxes", lambda _: reserve.check(), checked=checked)

    def assign(self, assignment: Assignment) -> None:
        """Sets the pool size. Each start causes a new assignment, which refills the pool."""
        self._has_had_tasks |= bool(assignment.tasks)
        active = sum(not task.status.state.terminal for task in assignment.tasks)
        capacity = spare_addresses(assignment.mesh.subnet, active)
        self._sync_loop.set_desired(min(self._size, capacity) if self._has_had_tasks else 0)

    async def run(self, network_ready: asyncio.Event) -> None:
        """Runs until canceled. `network_ready` is set once sandboxes can be given addresses."""
        await network_ready.wait()
        self._check_loop.set_desired(True)
        async with asyncio.TaskGroup() as group:
            group.create_task(self._check_loop.run())
            group.create_task(self._sync_loop.run())

    async def _adjust(self, _size: int) -> None:
        """Resizes the pool to the latest size. This waits for as long as tasks keep starting."""
        await self._starts.wait_quiet()
        while await self._reserve.adjust(self._sync_loop.desired or 0):
            await self._starts.wait_quiet()


def spare_addresses(subnet: str, tasks: int) -> int:
    """Returns how many addresses the pool may use. Half stay free for tasks that cannot use it."""
    return max(0, IPv4Network(subnet).num_addresses // 2 - tasks) if subnet else 0
