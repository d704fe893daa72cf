"""Tests failing commands and commands of other versions on both engines."""

import asyncio
from datetime import timedelta

import pytest
from warren.model.errors import FailedPrecondition
from warren.state import apply, commands
from warren.state.cluster import ClusterState
from warren.state.commands import Applied, CreateCluster, Rejected, RemoveJoinToken
from warren.store.etcd import local_copy
from warren.store.log import LogMember
from warren.store.raft.compaction import SnapshotLimits
from warren.store.store import Store
from warren.testing.builders import a_cluster, a_node

from tests.contract.support.log_engines import Engines
from tests.contract.support.log_members import wait_elected, wait_status, write_until_trimmed
from tests.contract.support.raft_members import (
    RecordingStateMachine,
    address,
    node_id,
)

TIMEOUT = timedelta(seconds=5)
POISON = RemoveJoinToken(token_id="x")
CREATE = CreateCluster(cluster=a_cluster(), node=a_node("m1", volume_drivers=(), features=()))
"""A command that even the oldest members support."""


async def test_l2_a_command_that_raises_is_answered_and_stops_nobody(
    engines: Engines, monkeypatch: pytest.MonkeyPatch
) -> None:
    real = apply.apply

    def defective(
        state: ClusterState, command: commands.Command
    ) -> tuple[ClusterState, commands.Outcome]:
        if command == POISON:
            raise ValueError("a defect")
        return real(state, command)

    monkeypatch.setattr(apply, "apply", defective)
    store = Store(engines.make())
    await store.start()
    await wait_lead(store)

    poisoned = await store.propose(POISON)
    after = await store.propose(CREATE)
    await store.stop()
    again = Store(engines.make())
    await again.start()
    await wait_lead(again)

    assert poisoned == Rejected(index=1, reason="InvalidInput", message="malformed command")
    assert after == Applied(index=2)
    assert again.state == store.state
    await again.stop()


async def test_a_command_that_a_member_does_not_know_is_refused_until_it_does(
    engines: Engines,
) -> None:
    first, second = engines.make(version=2), engines.make(2)
    await first.start(RecordingStateMachine())
    await wait_status(lambda: first.status().is_leader, first)
    await second.start(RecordingStateMachine())
    await first.add_member(LogMember(node_id=node_id(2), address=address(2)), TIMEOUT)

    with pytest.raises(FailedPrecondition, match="not all managers have been upgraded yet"):
        await first.propose(b"new", TIMEOUT, version=2)
    assert await first.propose(b"old", TIMEOUT) == b"1:old"
    await second.stop()
    await wait_status(lambda: len(first.status().reachable) == 1, first)
    second = engines.make(2, version=2)
    await second.start(RecordingStateMachine())
    await wait_status(lambda: len(first.status().reachable) == 2, first)
    await wait_status(lambda: first.status().is_leader, first)

    assert await first.propose(b"new", TIMEOUT, version=2) == b"2:new"
    await second.stop()
    await first.stop()


async def test_what_the_log_holds_is_known_to_a_member_that_was_not_met_yet(
    engines: Engines,
) -> None:
    """Covers the case in which one manager is down and the others were restarted."""
    members = [engines.make(number, version=2) for number in (1, 2, 3)]
    for member in members:
        await member.start(RecordingStateMachine())
    await wait_status(lambda: members[0].status().is_leader, members[0])
    for number in (2, 3):
        added = LogMember(node_id=node_id(number), address=address(number))
        await members[0].add_member(added, TIMEOUT)
    assert await members[0].propose(b"new", TIMEOUT, version=2) == b"1:new"
    await engines.stop_all()

    again = [engines.make(number, version=2) for number in (1, 2)]
    for member in again:
        await member.start(RecordingStateMachine())
    leader = await wait_elected(*again)

    assert await leader.propose(b"newer", TIMEOUT, version=2) == b"2:newer"


async def test_a_member_that_is_too_old_for_the_log_ends_with_one_line_and_keeps_its_data(
    engines: Engines,
) -> None:
    newer = engines.make(version=2)
    await newer.start(RecordingStateMachine())
    await wait_status(lambda: newer.status().is_leader, newer)
    await newer.propose(b"new", TIMEOUT, version=2)
    await newer.stop()
    # The etcd engine saves a snapshot when it stops, and would not read the log.
    (engines.directory / "n1" / local_copy.SNAPSHOT).unlink(missing_ok=True)
    failures: asyncio.Queue[str] = asyncio.Queue()
    loop = asyncio.get_running_loop()

    older = engines.make(on_failure=lambda why: loop.call_soon_threadsafe(failures.put_nowait, why))
    await older.start(RecordingStateMachine())
    async with asyncio.timeout(10):
        reason = await failures.get()
    await older.stop()

    assert reason == (
        "the log contains a command of version 2, but this manager supports version 1: upgrade it"
    )
    upgraded, keeper = engines.make(version=2), RecordingStateMachine()
    await upgraded.start(keeper)
    await keeper.wait([b"new"])
    await upgraded.stop()


async def test_a_member_that_is_too_old_for_its_snapshot_does_not_start(engines: Engines) -> None:
    newer = engines.make(version=2, limits=SnapshotLimits(snapshot_entries=2, tail_entries=0))
    await newer.start(RecordingStateMachine())
    await wait_status(lambda: newer.status().is_leader, newer)
    await write_until_trimmed(newer, lambda: newer.propose(b"new", TIMEOUT, version=2))
    await newer.stop()

    with pytest.raises(FailedPrecondition, match="this manager supports version 1: upgrade it"):
        await engines.make().start(RecordingStateMachine())


async def wait_lead(store: Store) -> None:
    """Waits until the store's member is the leader."""
    async with asyncio.timeout(10):
        count = store.changes.count
        while not store.status.is_leader:
            count = await store.changes.wait_newer(count)
