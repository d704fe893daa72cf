"""Changes of membership and leadership: the same tests for both engines and for the fake log."""

import asyncio
from collections.abc import AsyncIterator
from datetime import timedelta
from pathlib import Path

import pytest
from warren.model.errors import FailedPrecondition, Unavailable
from warren.store.log import ReplicatedLog
from warren.testing.fake_log import FakeLog

from tests.contract.support.etcd_servers import EtcdCluster
from tests.contract.support.log_engines import new_log
from tests.contract.support.log_members import (
    TIMEOUT,
    ThreeMembers,
    member,
    wait_leader,
)
from tests.contract.support.raft_members import RecordingStateMachine, address


@pytest.fixture(params=["fake", "raft", "etcd"])
async def leader(
    request: pytest.FixtureRequest, tmp_path: Path, etcd: EtcdCluster
) -> AsyncIterator[ReplicatedLog]:
    """Provides the leader n1 after it has added n2 and n3."""
    if request.param == "fake":
        fake = FakeLog(address(1), node_id="n1")
        await fake.start(RecordingStateMachine())
        for number in (2, 3):
            await fake.add_member(member(number), TIMEOUT)
        yield fake
        return
    async with new_log(tmp_path, etcd if request.param == "etcd" else None) as engines:
        yield (await ThreeMembers(engines).form()).logs[1]


def voters(log: ReplicatedLog) -> dict[str, bool]:
    return {each.node_id: each.voter for each in log.status().roster}


async def test_a_member_must_be_demoted_before_removal(leader: ReplicatedLog) -> None:
    with pytest.raises(FailedPrecondition, match="n3 is a voter: demote it first"):
        await leader.dismiss_member("n3", TIMEOUT)
    await leader.demote_member("n3", TIMEOUT)
    demoted = voters(leader)
    await leader.dismiss_member("n3", TIMEOUT)

    assert demoted == {"n1": True, "n2": True, "n3": False}
    assert voters(leader) == {"n1": True, "n2": True}


async def test_neither_a_removed_member_returns_nor_the_last_one_leaves(
    leader: ReplicatedLog,
) -> None:
    for name in ("n3", "n2"):
        await leader.remove_member(name, TIMEOUT)

    with pytest.raises(FailedPrecondition, match="n3 was removed"):
        await leader.add_member(member(3), TIMEOUT)
    for change in (leader.demote_member, leader.remove_member):
        with pytest.raises(FailedPrecondition, match="the last voting manager"):
            await change("n1", TIMEOUT)
    with pytest.raises(Unavailable):
        await leader.transfer_leadership(TIMEOUT)
    assert voters(leader) == {"n1": True}


async def test_a_former_leader_refuses_changes(leader: ReplicatedLog) -> None:
    await leader.transfer_leadership(TIMEOUT, to="n3")
    await wait_leader(leader, address(3))

    with pytest.raises(Unavailable):
        await leader.propose(b"one", TIMEOUT)
    with pytest.raises(Unavailable):
        await leader.remove_member("n2", TIMEOUT)


async def test_a_change_waits_for_a_member_that_is_reconnecting(tmp_path: Path) -> None:
    async with new_log(tmp_path, None) as engines:
        three = await ThreeMembers(engines).form()
        await three.stop(3)
        await three.logs[1].transfer_leadership(TIMEOUT, "n2")
        leader = await three.wait_leader()
        await leader.read_barrier(TIMEOUT)
        with pytest.raises(FailedPrecondition, match="quorum would be lost"):
            await leader.demote_member("n1", timedelta(milliseconds=100))

        demotion = asyncio.create_task(leader.demote_member("n1", TIMEOUT))
        await leader.read_barrier(TIMEOUT)  # The first attempt has been made.
        await three.start(3)
        await demotion

        assert voters(leader) == {"n1": False, "n2": True, "n3": True}
