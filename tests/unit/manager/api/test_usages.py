"""Tests which nodes are queried for the resource usage of tasks, and what they return."""

import asyncio

import pytest
from warren.api import convert, warren_pb2
from warren.manager.api.usages import UsagesApi
from warren.manager.authorization import ROOT
from warren.manager.workers.sessions import Session, Sessions
from warren.model.errors import NotFound
from warren.model.tasks import TaskState
from warren.model.usages import NodeUsage, TaskUsage
from warren.testing.builders import a_node, a_service, a_task

from tests.unit.manager.manager_kit import a_cluster_state, a_kit, outgoing

STATE = a_cluster_state(
    nodes=[a_node("w1"), a_node("w2"), a_node("w3")],
    services=[a_service("web"), a_service("db")],
    tasks=[
        a_task(1, "w1", id="web-1"),
        a_task(2, "w2", id="web-2", state=TaskState.FAILED),
        a_task(1, "w3", id="db-1", service="db"),
    ],
)
WEB = TaskUsage(task_id="web-1", name="web.1", service="web")
DB = TaskUsage(task_id="db-1", name="db.1", service="db")


async def answers(session: Session, *tasks: TaskUsage) -> None:
    command = (await outgoing(session)).measure_usage
    usage = convert.to_message(NodeUsage(node="", tasks=tasks))
    answer = warren_pb2.UsageAnswer(request_id=command.request_id, usage=usage)
    await session.deliver(command.request_id, answer)


def connected(sessions: Sessions, node_id: str, *, measures_usage: bool = True) -> Session:
    session = Session(node_id, node_id)
    session.measures_usage = measures_usage
    sessions.add(session)
    return session


async def usage_by_node(api: UsagesApi, *services: str) -> dict[str, NodeUsage]:
    stream = api.measure_usage(warren_pb2.MeasureUsageRequest(services=services), ROOT)
    found = [convert.from_message(message, NodeUsage) async for message in stream]
    return {usage.node: usage for usage in found}


async def test_every_node_responds_or_reports_an_error() -> None:
    async with a_kit(STATE) as kit:
        sessions = Sessions()
        answering = asyncio.create_task(answers(connected(sessions, "w1"), WEB, DB))
        connected(sessions, "w2", measures_usage=False)

        found = await usage_by_node(UsagesApi(kit.context, sessions))
        await answering

    assert found == {
        "w1": NodeUsage(node="w1", tasks=(WEB, DB)),
        "w2": NodeUsage(
            node="w2", trouble="the node's agent is too old for this request; upgrade it"
        ),
        "w3": NodeUsage(node="w3", trouble="the node is not connected"),
    }


async def test_only_nodes_that_run_the_service_are_queried() -> None:
    async with a_kit(STATE) as kit:
        sessions = Sessions()
        answering = asyncio.create_task(answers(connected(sessions, "w1"), WEB, DB))

        found = await usage_by_node(UsagesApi(kit.context, sessions), "web")
        await answering

    assert found == {"w1": NodeUsage(node="w1", tasks=(WEB,))}


async def test_an_unknown_service_is_not_found() -> None:
    async with a_kit(STATE) as kit:
        with pytest.raises(NotFound, match=r"^service api not found$"):
            await usage_by_node(UsagesApi(kit.context, Sessions()), "web", "api")
