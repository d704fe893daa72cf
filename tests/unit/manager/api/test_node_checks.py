"""Tests the node check with workers that are absent, old or wrong."""

import asyncio

from warren.api import convert, warren_pb2
from warren.manager.api.node_checks import NodeChecksApi
from warren.manager.authorization import ROOT
from warren.manager.workers.sessions import Session, Sessions
from warren.model.node_checks import (
    NodeCheck,
    NodeCheckAction,
    NodeCheckReport,
    NodeCheckResult,
    NodeCheckStep,
)
from warren.testing.builders import a_node

from tests.unit.manager.manager_kit import M1, a_cluster_state, a_kit

W1, W2 = a_node("w1"), a_node("w2")


class Workers:
    """m1 is current, w1 is too old unless told otherwise, and w2 is not connected."""

    def __init__(self, *, address="", current=(M1,)):
        self.sessions, self.orders = Sessions(), []
        self.connecting = asyncio.Event()
        self._address = address or M1.mesh.subnet.replace("0/24", "2")
        for node in M1, W1:
            session = Session(node.id, node.id)
            session.checks_node, session.check = node in current, self._check
            self.sessions.add(session)

    async def _check(self, order):
        self.orders.append((order.action, order.passed))
        if order.action is NodeCheckAction.CONNECT:
            self.connecting.set()
            await asyncio.Event().wait()
        passed = NodeCheckResult(step=NodeCheckStep.START)
        return NodeCheckReport(results=(passed,), address=self._address, port=65535)

    async def check(self, *nodes):
        async with a_kit(a_cluster_state(nodes=[M1, W1, W2])) as kit:
            request = warren_pb2.CheckNodesRequest(nodes=nodes)
            found = NodeChecksApi(kit.context, self.sessions).check_nodes(request, ROOT)
            checks = [convert.from_message(each, NodeCheck) async for each in found]
        return {each.node: (each.outcome.value, each.message.partition(".")[0]) for each in checks}


async def test_nodes_that_cannot_take_part_are_reported_and_the_pass_is_not_remembered():
    workers = Workers()

    assert await workers.check() == {
        "m1": ("passed", "no other node could try to reach the task"),
        "w1": ("unsupported", "its agent is too old for the check; run upgrade"),
        "w2": ("failed", "its worker is not connected"),
    }
    assert workers.orders == [(NodeCheckAction.START, False), (NodeCheckAction.END, False)]


async def test_a_node_cannot_make_another_connect_to_a_foreign_address():
    workers = Workers(address="192.0.2.7", current=(M1, W1))

    assert (await workers.check("m1"))["m1"][0] == "failed"
    assert not workers.connecting.is_set()


async def test_the_task_is_removed_when_the_caller_leaves():
    workers = Workers(current=(M1, W1))
    check = asyncio.create_task(workers.check("m1"))
    await workers.connecting.wait()

    check.cancel()
    await asyncio.wait([check])

    assert workers.orders[-1] == (NodeCheckAction.END, False)
