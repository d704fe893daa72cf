"""Tests what only the Raft engine does: it needs a quorum of members, and their disks."""

import asyncio
import threading
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.model.errors import DeadlineExceeded, FailedPrecondition, Unavailable
from warren.store.log import LogStatus
from warren.store.raft import disks, elections
from warren.store.raft.compaction import SnapshotLimits
from warren.store.raft.engine import RaftLog
from warren.store.raft.messages import Message
from warren.store.raft.node import RaftNode
from warren.store.raft.pending import Done, Reply

from tests.contract.support.log_engines import Engines
from tests.contract.support.log_members import (
    TIMEOUT,
    ThreeMembers,
    wait_for,
    wait_lead,
    wait_status,
)
from tests.contract.support.raft_members import (
    RecordingStateMachine,
    a_config,
    address,
)


@pytest.fixture
def store_etcd() -> None:
    """Restricts the shared fixtures to the Raft engine."""


async def test_a_new_member_stores_the_snapshot_that_it_receives(engines: Engines) -> None:
    trio = ThreeMembers(engines, SnapshotLimits(snapshot_entries=20, tail_entries=0))
    await trio.start(1)
    await wait_lead(trio.logs[1])
    commands = [b"%d" % number for number in range(100)]
    for command in commands:
        await trio.logs[1].propose(command, TIMEOUT)

    await trio.grow(2)

    await trio.journals[2].wait(commands)
    assert list((engines.directory / "n2").glob("snapshot-*"))
    await trio.stop(2)
    await trio.stop(1)


async def test_the_first_member_alone_does_not_elect_itself_again(trio: ThreeMembers) -> None:
    """Checks that the first member does not fall back to its initial single-member
    configuration.
    """
    for number in (3, 2, 1):
        await trio.stop(number)

    await trio.start(1)

    members = (address(1), address(2), address(3))
    await wait_status(lambda: trio.logs[1].status().members == members, trio.logs[1])
    with pytest.raises(Unavailable):
        await trio.logs[1].propose(b"one", TIMEOUT)


async def test_a_leader_without_quorum_confirms_nothing(trio: ThreeMembers) -> None:
    for number in (3, 2):
        await trio.logs[number].stop()

    with pytest.raises((DeadlineExceeded, Unavailable)):
        await trio.logs[1].propose(b"lost", timedelta(seconds=2))

    assert trio.journals[1].commands == []


async def test_the_status_is_published_before_a_change_is_answered(
    trio: ThreeMembers, monkeypatch: pytest.MonkeyPatch
) -> None:
    leader, loop = trio.logs[1], asyncio.get_running_loop()
    publish = leader._publish

    def publish_late(status: LogStatus) -> None:
        # The Raft thread pauses here until the event loop has run everything that is ready.
        asyncio.run_coroutine_threadsafe(asyncio.sleep(0), loop).result(5)
        publish(status)

    await leader.remove_member("n3", TIMEOUT)
    monkeypatch.setattr(leader, "_publish", publish_late)

    await leader.remove_member("n2", TIMEOUT)

    assert leader.status().members == (address(1),)


async def test_a_new_leader_can_demote_its_predecessor_as_soon_as_it_is_connected(
    trio: ThreeMembers, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Relies on the status counting a connected manager as reachable before its first response."""
    receive, change = RaftNode.receive, RaftNode.change
    asked = threading.Event()

    def receive_late(node: RaftNode, sender: str, message: Message, now: float) -> None:
        if (node.raft.me, sender) != ("n2", "n3") or asked.is_set():
            receive(node, sender, message, now)

    def change_and_release(node: RaftNode, *arguments: Any) -> None:
        change(node, *arguments)
        asked.set()

    monkeypatch.setattr(RaftNode, "receive", receive_late)
    monkeypatch.setattr(RaftNode, "change", change_and_release)
    await trio.logs[1].transfer_leadership(TIMEOUT, "n2")
    leader = trio.logs[2]
    await wait_lead(leader)
    await wait_status(lambda: address(3) in leader.status().reachable, leader)
    async with asyncio.timeout(20):
        while not await _has_not_answered(leader, "n3"):
            await leader.read_barrier(TIMEOUT)

    await leader.demote_member("n1", TIMEOUT)

    assert [each.node_id for each in leader.status().roster if each.voter] == ["n2", "n3"]


async def _has_not_answered(leader: RaftLog, peer: str) -> bool:
    def check(node: RaftNode, now: float, reply: Reply) -> None:
        reply(Done(outcome=b"" if peer in elections.recently_active(node.raft, now) else b"absent"))

    return bool(await leader._request(check))


async def test_a_damaged_snapshot_is_refused(engines: Engines) -> None:
    first = engines.make(limits=SnapshotLimits(snapshot_entries=2, tail_entries=0))
    await first.start(RecordingStateMachine())
    await wait_lead(first)
    for number in range(10):
        await first.propose(b"%d" % number, TIMEOUT)
    await wait_for(lambda: bool(list((engines.directory / "n1").glob("snapshot-*"))))
    await first.stop()
    newest = max((engines.directory / "n1").glob("snapshot-*"))
    newest.write_bytes(newest.read_bytes()[:-3])

    with pytest.raises(FailedPrecondition, match=f"{newest.name} is corrupt, and this manager"):
        await engines.make().start(RecordingStateMachine())


async def test_a_full_disk_suspends_the_engine_until_there_is_room(
    engines: Engines, monkeypatch: pytest.MonkeyPatch
) -> None:
    log, keeper = engines.make(), RecordingStateMachine()
    await log.start(keeper)
    await wait_lead(log)
    await log.propose(b"one", TIMEOUT)

    def full(self: object, data: bytes) -> None:
        raise disks.DiskUnwritable("cannot write the log: No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr(disks._RealFile, "write", full)
        with pytest.raises((Unavailable, DeadlineExceeded)):
            await log.propose(b"lost", TIMEOUT)
        await wait_status(lambda: bool(log.status().trouble), log)
        trouble = log.status().trouble
        with pytest.raises(Unavailable, match="No space left on device"):
            await log.propose(b"lost", TIMEOUT)
    await wait_lead(log)
    await log.propose(b"two", TIMEOUT)

    assert trouble == "cannot write the log: No space left on device"
    assert keeper.commands == [b"one", b"two"]
    await log.stop()


async def test_another_clusters_directory_is_refused(engines: Engines) -> None:
    first = engines.make()
    await first.start(RecordingStateMachine())
    await first.stop()
    config = replace(a_config(engines.directory, 1, engines.pki), cluster_id="another")

    with pytest.raises(FailedPrecondition, match="this is another cluster's data directory"):
        await RaftLog(config, on_failure=pytest.fail).start(RecordingStateMachine())
