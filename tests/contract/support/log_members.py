"""Runs the members of a log in the test's event loop, and waits for changes of their status."""

import asyncio
from collections.abc import Awaitable, Callable
from datetime import timedelta
from typing import Self

from warren.store.log import LogMember, ReplicatedLog
from warren.store.raft.compaction import SnapshotLimits

from tests.contract.support.log_engines import Engines
from tests.contract.support.raft_members import (
    RecordingStateMachine,
    address,
    node_id,
)

TIMEOUT = timedelta(seconds=5)


def member(number: int) -> LogMember:
    return LogMember(node_id=node_id(number), address=address(number))


async def wait_status(condition: Callable[[], bool], *logs: ReplicatedLog) -> None:
    """Waits until `condition` is true, checking it on each status change of `logs`."""
    changed = asyncio.Event()
    for log in logs:
        log.on_change(changed.set)
    async with asyncio.timeout(20):
        while not condition():
            changed.clear()
            await changed.wait()


async def wait_lead(log: ReplicatedLog) -> None:
    await wait_status(lambda: log.status().is_leader, log)


async def wait_leader(log: ReplicatedLog, leader: str) -> None:
    await wait_status(lambda: log.status().leader == leader, log)


async def wait_elected(*logs: ReplicatedLog) -> ReplicatedLog:
    """Returns the member that knows that it leads. Another member may learn that earlier."""
    await wait_status(lambda: any(log.status().is_leader for log in logs), *logs)
    return next(log for log in logs if log.status().is_leader)


async def wait_for(condition: Callable[[], bool]) -> None:
    async with asyncio.timeout(20):
        while not condition():  # noqa: ASYNC110 - files tell nobody when they appear
            await asyncio.sleep(0.01)


class ThreeMembers:
    """A cluster grown from one engine to three, each of which can be stopped and restarted."""

    def __init__(self, engines: Engines, limits: SnapshotLimits | None = None) -> None:
        self.engines = engines
        self._limits = limits
        self.logs: dict[int, ReplicatedLog] = {}
        self.journals: dict[int, RecordingStateMachine] = {}

    async def form(self) -> Self:
        """Starts member 1, which becomes the leader and adds the other two."""
        await self.start(1)
        await wait_lead(self.logs[1])
        await self.grow(2, 3)
        return self

    async def start(self, number: int) -> None:
        self.journals[number] = RecordingStateMachine()
        self.logs[number] = self.engines.make(number, limits=self._limits)
        await self.logs[number].start(self.journals[number])

    async def stop(self, number: int) -> None:
        await self.logs.pop(number).stop()

    async def grow(self, *numbers: int) -> None:
        for number in numbers:
            await self.start(number)
            await self.leader().add_member(member(number), TIMEOUT)
            await wait_leader(self.logs[number], address(1))

    def leader(self) -> ReplicatedLog:
        return next(log for log in self.logs.values() if log.status().is_leader)

    async def wait_leader(self) -> ReplicatedLog:
        return await wait_elected(*self.logs.values())


async def write_until_trimmed(
    leader: ReplicatedLog, write: Callable[[], Awaitable[object]]
) -> None:
    """Calls `write` until the log's current end is no longer available as entries.

    The etcd engine keeps the entries since the previous snapshot, so this waits for two snapshots.
    """
    index = (await leader.metrics()).last_index
    async with asyncio.timeout(30):
        for _ in range(2):
            while (latest := (await leader.metrics()).snapshot_index) <= index:
                await write()
            index = latest
