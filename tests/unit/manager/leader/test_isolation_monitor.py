"""Tests when a leader that can reach only etcd transfers leadership."""

import pytest
from warren.manager.api.members import query_unavailable
from warren.manager.leader.isolation_monitor import IsolationMonitor
from warren.manager.workers.liveness import NodeLiveness
from warren.model.views import MemberView
from warren.store.log import LogMember
from warren.testing.builders import a_node

from tests.unit.manager.manager_kit import BOTH, M1, RAFT, a_cluster_state, a_kit


async def answer(manager):
    return MemberView(node_id=manager.node_id, answered=True)


async def still_leads(
    *, seconds=3.0, heard="m1", workers=("w1",), away=(), query=query_unavailable
):
    nodes = [M1, a_node("m2", roles=BOTH), *map(a_node, workers)]
    clock = [0.0]
    liveness = NodeLiveness(lambda: clock[0])
    liveness.reset(node.id for node in nodes)
    clock[0] = seconds
    liveness.record_heartbeat(heard, notify=False)
    async with a_kit(a_cluster_state(nodes=nodes)) as kit:
        other = LogMember(node_id="m2", address="10.86.0.2:7445")
        kit.log.set_members(LogMember(node_id="m1", address=RAFT), other, away=away)
        await IsolationMonitor(kit.context, liveness, query).check()
        return kit.context.is_leader()


async def test_a_leader_that_hears_only_its_own_worker_transfers_leadership():
    assert not await still_leads()


@pytest.mark.parametrize(
    "difference",
    [
        pytest.param({"seconds": 2.0}, id="the silence is short"),
        pytest.param({"heard": "w1"}, id="a worker is heard"),
        pytest.param({"query": answer}, id="a manager answers"),
        pytest.param({"away": ("m2",)}, id="no other manager is running"),
        pytest.param({"workers": ()}, id="the other side is no larger"),
    ],
)
async def test_the_leader_stays_without_evidence_of_isolation(difference):
    assert await still_leads(**difference)
