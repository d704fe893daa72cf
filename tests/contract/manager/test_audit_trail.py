"""Tests that three managers write the same audit trail across restarts, on both engines."""

import asyncio
import itertools
from collections.abc import AsyncIterator, Callable
from datetime import timedelta
from functools import partial
from pathlib import Path

import pytest
from warren.model.audit import AuditQuestion, breaches
from warren.state import commands as c
from warren.state.versions import COMMANDS_VERSION
from warren.store import audit_file
from warren.store.audit_file import AuditFile
from warren.store.log import LogMember, ReplicatedLog
from warren.store.raft.compaction import SnapshotLimits
from warren.store.store import Store
from warren.testing.builders import NOON, a_cluster, a_node, a_spec

from tests.contract.support.log_engines import Engines
from tests.contract.support.log_members import write_until_trimmed
from tests.contract.support.raft_members import address, node_id

TIMEOUT = timedelta(seconds=10)


class Managers:
    """The managers' stores by number. The first leads, and the log is compacted every few
    entries.
    """

    def __init__(self, engines: Engines) -> None:
        self._engines = engines
        self.logs: dict[int, ReplicatedLog] = {}
        self.stores: dict[int, Store] = {}

    async def start(self, number: int) -> None:
        limits = SnapshotLimits(snapshot_entries=20, tail_entries=10)
        log = self.logs[number] = self._engines.make(
            number, limits=limits, version=COMMANDS_VERSION
        )
        self.stores[number] = Store(log, AuditFile(self.audit(number), lines_per_file=25))
        await self.stores[number].start()

    async def stop(self, number: int) -> None:
        await self.stores.pop(number).stop()

    async def change(self, *numbers: int) -> None:
        """Creates a service for each number as a user, and waits until all running managers have
        it.

        A manager that fell behind the retained log would get a snapshot and miss audit lines.
        """
        for number in numbers:
            put = c.PutService(spec=a_spec(f"web-{number}"), expected_version=0, now=NOON)
            await self.stores[1].commit(c.Transaction(commands=(put,), by="alice", now=NOON))
            index = self.stores[1].state.index
            for store in self.stores.values():
                await until(store, partial(has, store, index))

    def audit(self, number: int) -> Path:
        return self._engines.directory / f"audit-{number}"

    def files(self, number: int) -> dict[str, bytes]:
        return {path.name: path.read_bytes() for path in audit_file.files(self.audit(number))}


def has(store: Store, index: int) -> bool:
    return store.state.index >= index


async def until(store: Store, condition: Callable[[], bool]) -> None:
    async with asyncio.timeout(20):
        while not condition():
            await store.changes.wait_newer(store.changes.count)


@pytest.fixture
async def managers(engines: Engines) -> AsyncIterator[Managers]:
    made = Managers(engines)
    try:
        await made.start(1)
        first = made.stores[1]
        await until(first, lambda: first.status.is_leader)
        await first.commit(c.CreateCluster(cluster=a_cluster(), node=a_node("m1")))
        for number in (2, 3):
            await made.start(number)
            joining = LogMember(node_id=node_id(number), address=address(number))
            await first.add_member(joining, TIMEOUT)
        yield made
    finally:
        for number in sorted(made.stores, reverse=True):
            await made.stop(number)


async def test_all_managers_write_the_same_trail_across_a_restart(managers: Managers) -> None:
    await managers.change(*range(1, 31))
    await managers.stop(3)
    await managers.change(*range(31, 36))
    await managers.start(3)
    await managers.change(*range(36, 61))

    assert sorted(managers.files(1)) == ["0000000001.jsonl", "0000000026.jsonl", "0000000051.jsonl"]
    assert managers.files(1) == managers.files(2) == managers.files(3)


async def test_a_manager_that_was_down_for_long_misses_lines_and_then_matches_the_others(
    managers: Managers,
) -> None:
    await managers.change(*range(1, 11))
    await managers.stop(3)
    await managers.change(*range(11, 80))
    numbers = itertools.count(80)
    await write_until_trimmed(managers.logs[1], lambda: managers.change(next(numbers)))
    await managers.start(3)
    await managers.change(*itertools.islice(numbers, 31))

    lines = list(audit_file.read(managers.audit(3), AuditQuestion()))
    (breach,) = breaches(lines)
    assert breach.startswith("lines 11 to ")
    newest = max(managers.files(1))
    assert managers.files(3)[newest] == managers.files(1)[newest]
