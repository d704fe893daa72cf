"""Tests the `ReplicatedLog` contract against the Raft engine, the etcd engine and the fake.

Further tests need a real engine: members stop, restart and converge. The engines run in one
process on loopback addresses, and the tests use deadlines instead of fixed sleeps.
"""

import asyncio
import random
from collections.abc import AsyncIterator, Callable
from pathlib import Path

import pytest
from warren.model.errors import FailedPrecondition, Unavailable
from warren.store.log import COMMAND_BYTES_MAX, ReplicatedLog
from warren.store.raft.compaction import SnapshotLimits
from warren.testing.fake_log import FakeLog

from tests.contract.support.etcd_servers import EtcdCluster
from tests.contract.support.log_engines import Engines, new_log
from tests.contract.support.log_members import (
    TIMEOUT,
    ThreeMembers,
    member,
    wait_lead,
    wait_status,
    write_until_trimmed,
)
from tests.contract.support.raft_members import (
    RecordingStateMachine,
    address,
)


@pytest.fixture(params=["fake", "raft", "etcd"])
async def make(
    request: pytest.FixtureRequest, tmp_path: Path, etcd: EtcdCluster
) -> AsyncIterator[Callable[[], ReplicatedLog]]:
    """Provides a factory for a single-member log. Each new log has the data of the previous one."""
    kept: list[FakeLog] = []

    def fake() -> FakeLog:
        kept.append(FakeLog(address(1), tuple(kept[-1].entries) if kept else (), node_id="n1"))
        return kept[-1]

    async with new_log(tmp_path, etcd if request.param == "etcd" else None) as engines:
        yield fake if request.param == "fake" else engines.make


@pytest.fixture
async def log(
    make: Callable[[], ReplicatedLog],
) -> AsyncIterator[tuple[ReplicatedLog, RecordingStateMachine]]:
    """Provides a single-member log that is the leader."""
    made, journal = make(), RecordingStateMachine()
    await made.start(journal)
    await wait_lead(made)
    yield made, journal
    await made.stop()


async def test_answers_a_proposal_with_its_outcome(
    log: tuple[ReplicatedLog, RecordingStateMachine],
) -> None:
    outcome = await log[0].propose(b"one", TIMEOUT)

    assert outcome == b"1:one"


async def test_applies_in_the_order_of_proposals(
    log: tuple[ReplicatedLog, RecordingStateMachine],
) -> None:
    commands = [b"%d" % number for number in range(100)]

    await asyncio.gather(*(log[0].propose(command, TIMEOUT) for command in commands))

    assert log[1].commands == commands


async def test_a_barrier_changes_nothing(log: tuple[ReplicatedLog, RecordingStateMachine]) -> None:
    await log[0].propose(b"one", TIMEOUT)

    await asyncio.gather(*(log[0].read_barrier(TIMEOUT) for _ in range(20)))

    assert log[1].commands == [b"one"]


async def test_a_single_member_reports_itself_as_leader(
    log: tuple[ReplicatedLog, RecordingStateMachine],
) -> None:
    status = log[0].status()

    assert (status.leader, status.members) == (address(1), (address(1),))
    assert status.is_leader
    assert status.reachable == {address(1)}
    assert status.term > 0


async def test_a_status_change_notifies_listeners(make: Callable[[], ReplicatedLog]) -> None:
    made = make()
    told: list[bool] = []
    made.on_change(lambda: told.append(made.status().is_leader))

    await made.start(RecordingStateMachine())
    await wait_lead(made)
    await made.stop()

    assert True in told


async def test_adding_an_existing_member_does_nothing(
    log: tuple[ReplicatedLog, RecordingStateMachine],
) -> None:
    await log[0].add_member(member(1), TIMEOUT)
    await log[0].remove_member("n9", TIMEOUT)

    assert log[0].status().members == (address(1),)


async def test_committed_entries_survive_a_restart(
    make: Callable[[], ReplicatedLog],
) -> None:
    first = make()
    await first.start(RecordingStateMachine())
    await wait_lead(first)
    await first.propose(b"one", TIMEOUT)
    await first.propose(b"two", TIMEOUT)
    await first.stop()
    second, journal = make(), RecordingStateMachine()

    await second.start(journal)
    await wait_lead(second)
    await second.stop()

    assert journal.commands == [b"one", b"two"]


async def test_only_the_leader_accepts_proposals(make: Callable[[], ReplicatedLog]) -> None:
    made = make()
    await made.start(RecordingStateMachine())
    await wait_lead(made)
    await made.stop()

    with pytest.raises(Unavailable):
        await made.propose(b"one", TIMEOUT)
    with pytest.raises(Unavailable):
        await made.read_barrier(TIMEOUT)


async def test_a_new_member_gets_the_whole_log(engines: Engines) -> None:
    trio = ThreeMembers(engines)
    await trio.start(1)
    await wait_lead(trio.logs[1])
    await trio.logs[1].propose(b"one", TIMEOUT)
    await trio.grow(2)
    await trio.logs[1].propose(b"two", TIMEOUT)

    await trio.journals[2].wait([b"one", b"two"])

    await trio.stop(2)
    await trio.stop(1)


async def test_a_new_member_gets_the_snapshot_of_a_compacted_log(engines: Engines) -> None:
    limits = SnapshotLimits(snapshot_entries=20, snapshot_entries_max=20, tail_entries=0)
    trio = ThreeMembers(engines, limits)
    await trio.start(1)
    await wait_lead(trio.logs[1])
    commands: list[bytes] = []

    async def write() -> None:
        commands.append(b"%d" % len(commands))
        await trio.logs[1].propose(commands[-1], TIMEOUT)

    await write_until_trimmed(trio.logs[1], write)

    await trio.grow(2)

    await trio.journals[2].wait(commands)
    assert trio.journals[2].restored >= 20


@pytest.mark.alone
async def test_the_largest_command_is_replicated_and_a_larger_one_is_refused(
    trio: ThreeMembers,
) -> None:
    largest = random.Random(1).randbytes(COMMAND_BYTES_MAX)

    await trio.logs[1].propose(largest, TIMEOUT)

    await trio.journals[3].wait([largest])
    with pytest.raises(FailedPrecondition, match="the change is larger than 4 MiB"):
        await trio.logs[1].propose(largest + b"!", TIMEOUT)


async def test_members_know_each_other(trio: ThreeMembers) -> None:
    everyone = (address(1), address(2), address(3))

    logs = trio.logs.values()
    await wait_status(lambda: all(log.status().reachable == set(everyone) for log in logs), *logs)

    assert [log.status().members for log in trio.logs.values()] == [everyone] * 3


async def test_the_others_continue_when_the_leader_stops(trio: ThreeMembers) -> None:
    await trio.logs[1].propose(b"one", TIMEOUT)
    await trio.stop(1)

    leader = await trio.wait_leader()
    await leader.propose(b"two", TIMEOUT)

    await trio.journals[2].wait([b"one", b"two"])
    await trio.journals[3].wait([b"one", b"two"])


async def test_a_restarted_member_catches_up(trio: ThreeMembers) -> None:
    await trio.stop(3)
    await trio.logs[1].propose(b"one", TIMEOUT)

    await trio.start(3)

    await trio.journals[3].wait([b"one"])


async def test_membership_and_log_survive_a_full_restart(trio: ThreeMembers) -> None:
    await trio.logs[1].propose(b"one", TIMEOUT)
    for number in (3, 2, 1):
        await trio.stop(number)

    for number in (1, 2, 3):
        await trio.start(number)
    leader = await trio.wait_leader()
    await leader.propose(b"two", TIMEOUT)

    for number in (1, 2, 3):
        await trio.journals[number].wait([b"one", b"two"])


async def test_a_removed_member_does_not_count_toward_quorum(trio: ThreeMembers) -> None:
    await trio.stop(3)

    await trio.logs[1].remove_member("n3", TIMEOUT)

    assert trio.logs[1].status().members == (address(1), address(2))


async def test_a_membership_change_waits_for_the_previous_one(trio: ThreeMembers) -> None:
    leader = trio.logs[1]

    await asyncio.gather(leader.remove_member("n3", TIMEOUT), leader.remove_member("n2", TIMEOUT))

    assert leader.status().members == (address(1),)


async def test_an_address_in_use_is_refused(
    engines: Engines, store_etcd: EtcdCluster | None
) -> None:
    first, second = engines.make(), new_log(engines.directory / "other", store_etcd).make()
    await first.start(RecordingStateMachine())

    with pytest.raises(Unavailable, match=r"cannot listen on 127\.0\.0\.1:21545"):
        await second.start(RecordingStateMachine())

    await first.stop()


async def test_a_directory_in_use_is_refused(engines: Engines) -> None:
    first = engines.make()
    await first.start(RecordingStateMachine())

    with pytest.raises(Unavailable, match="another process is already using the log directory"):
        await engines.make().start(RecordingStateMachine())

    await first.stop()


async def test_a_key_deduplicates_a_repeated_proposal(
    log: tuple[ReplicatedLog, RecordingStateMachine],
) -> None:
    first = await log[0].propose(b"one", TIMEOUT, key="k1")
    again = await log[0].propose(b"one", TIMEOUT, key="k1")
    other = await log[0].propose(b"one", TIMEOUT, key="k2")

    assert (first, again, other) == (b"1:one", b"1:one", b"2:one")
    assert log[1].commands == [b"one", b"one"]


async def test_a_key_is_remembered_by_the_next_leader(trio: ThreeMembers) -> None:
    first = await trio.logs[1].propose(b"one", TIMEOUT, key="k1")
    await trio.stop(1)
    leader = await trio.wait_leader()

    assert await leader.propose(b"one", TIMEOUT, key="k1") == first


async def test_a_snapshot_holds_the_state(log: tuple[ReplicatedLog, RecordingStateMachine]) -> None:
    await log[0].propose(b"one", TIMEOUT)

    assert (await log[0].snapshot(TIMEOUT)).endswith(b"one")


async def test_leadership_is_transferred_on_request(trio: ThreeMembers) -> None:
    await trio.logs[1].transfer_leadership(TIMEOUT, to="n3")

    await wait_lead(trio.logs[3])


async def test_a_demoted_member_keeps_replicating(trio: ThreeMembers) -> None:
    await trio.logs[1].demote_member("n3", TIMEOUT)

    voters = [m.node_id for m in trio.logs[1].status().roster if m.voter]
    assert voters == ["n1", "n2"]
    await trio.logs[1].propose(b"one", TIMEOUT)
    await trio.journals[3].wait([b"one"])
    status = trio.logs[1].status()
    assert status.learning == {m.address for m in status.roster if m.node_id == "n3"}
    assert not status.learning & status.reachable


async def test_metrics_cover_each_member(trio: ThreeMembers) -> None:
    await trio.logs[1].propose(b"one", TIMEOUT)

    metrics = await trio.logs[1].metrics()

    assert metrics.node_id == "n1"
    assert [m.node_id for m in metrics.members] == ["n1", "n2", "n3"]
    assert metrics.applied_index == metrics.commit_index == metrics.last_index
    assert metrics.journal_bytes > 0
