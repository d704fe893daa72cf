"""Tests that the leader stores the conditions that workers report and shows them to users."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace

from warren.api import convert, warren_pb2
from warren.client.readiness import node_readiness
from warren.manager.api.nodes import NodesApi
from warren.manager.authorization import ApiCaller
from warren.manager.workers.dispatcher import Dispatcher
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.reports import StatusBatcher
from warren.manager.workers.sessions import Sessions
from warren.model.conditions import NodeCondition
from warren.model.views import NodeView
from warren.testing.builders import a_condition, a_node, a_service, a_task, at

from tests.unit.manager.manager_kit import Kit, ScriptedWorker, a_cluster_state, a_kit, publishing

OK, STARTING = a_condition("mesh"), a_condition("mesh", "starting")
FAILING = a_condition("mesh", "failing", "no WireGuard")


class Leader:
    """A leader with one node, w1."""

    def __init__(self, kit: Kit) -> None:
        self.kit, self.sessions, self.reports = kit, Sessions(), StatusBatcher(kit.context)
        self._dispatcher = Dispatcher(kit.context, self.sessions, NodeLiveness(), self.reports)

    @property
    def stored(self) -> tuple[NodeCondition, ...]:
        return self.kit.state.nodes["w1"].conditions

    @asynccontextmanager
    async def session(self, *conditions: NodeCondition) -> AsyncIterator[ScriptedWorker]:
        worker = ScriptedWorker(self._dispatcher, "w1")
        description = convert.to_message(self.kit.state.nodes["w1"].description)
        messages = map(convert.to_message, conditions)
        worker.say(hello=warren_pb2.Hello(description=description, conditions=messages))
        async with publishing(self._dispatcher):
            await worker.hears_assignment()
            yield worker
            worker.leave()
            await worker.session

    async def wait_stored(self, *conditions: NodeCondition) -> None:
        async with asyncio.timeout(30):
            while self.stored != conditions:
                await self.kit.wait_newer_state(self.kit.state.index)

    async def problems(self) -> str:
        """Returns the problems that keep `site.yml` waiting."""
        api, caller = (
            NodesApi(self.kit.context, self.sessions),
            ApiCaller(name="", roles=frozenset()),
        )
        view = await api.get_node(warren_pb2.GetNodeRequest(name="w1"), caller)
        return node_readiness.condition_problems(convert.from_message(view, NodeView))


@asynccontextmanager
async def a_leader(*stored: NodeCondition, edge: bool = False) -> AsyncIterator[Leader]:
    node = replace(a_node("w1", edge=edge), conditions=stored)
    state = a_cluster_state(nodes=[node], services=[a_service()], tasks=[a_task(1, "w1")])
    async with a_kit(state) as kit:
        yield Leader(kit)


async def report(worker: ScriptedWorker, *messages: warren_pb2.NodeCondition) -> None:
    """Sends conditions, and waits until the leader has read them and acknowledged a heartbeat."""
    worker.say(conditions=warren_pb2.NodeConditions(conditions=messages))
    worker.say(heartbeat=warren_pb2.Heartbeat())
    while (await worker.hears()).WhichOneof("message") != "heard":
        pass


async def test_conditions_are_stored_with_the_hello_and_after_each_change() -> None:
    async with a_leader() as leader, leader.session(STARTING) as worker:
        first = leader.stored, await leader.problems()

        await report(worker, convert.to_message(OK))
        await leader.wait_stored(OK)

        assert first == ((STARTING,), "mesh is starting")
        assert await leader.problems() == ""


async def test_a_new_leader_writes_nothing_for_conditions_that_it_has() -> None:
    async with a_leader(FAILING) as leader:
        index = leader.kit.state.index

        async with leader.session(replace(FAILING, since=at(99))):
            assert await leader.problems() == "mesh is failing: no WireGuard"

        assert (leader.stored, leader.kit.state.index) == ((FAILING,), index)


async def test_an_old_success_does_not_pass_while_the_worker_is_not_connected() -> None:
    async with a_leader(OK) as leader:
        assert await leader.problems() == "its worker has not reported its current conditions"


async def test_an_edge_node_does_not_pass_before_it_reports_on_its_ingress() -> None:
    async with a_leader(edge=True) as leader, leader.session(OK):
        assert await leader.problems() == "its worker has not reported the ingress condition"


async def test_a_worker_of_an_older_release_has_no_conditions_and_passes() -> None:
    async with a_leader(FAILING, edge=True) as leader, leader.session():
        assert (leader.stored, await leader.problems()) == ((), "")


async def test_a_subsystem_of_a_newer_release_is_left_out() -> None:
    unknown = convert.to_message(FAILING)
    unknown.subsystem = 99
    async with a_leader() as leader, leader.session(STARTING) as worker:
        await report(worker, unknown, convert.to_message(OK))

        await leader.wait_stored(OK)


async def test_older_managers_delay_only_the_storing_of_conditions() -> None:
    async with a_leader() as leader:
        leader.kit.log.known_version = 5
        writing = asyncio.create_task(leader.reports.run())
        status = replace(leader.kit.state.tasks["web-1-r1"].status, message="news")
        task = warren_pb2.TaskReport(task_id="web-1-r1", status=convert.to_message(status))

        async with leader.session(STARTING) as worker:
            worker.say(status=warren_pb2.StatusReport(tasks=[task]))
            await report(worker, convert.to_message(FAILING))
            await leader.reports.wait_written()

            assert leader.kit.state.tasks["web-1-r1"].status == status
            assert (leader.stored, await leader.problems()) == ((), "mesh is failing: no WireGuard")
            leader.kit.log.known_version = 6
            await leader.wait_stored(FAILING)
        writing.cancel()
