"""Tests which nodes are asked for the service graph, and what happens if one does not respond."""

import asyncio
from datetime import timedelta

import pytest
from warren.api import convert, warren_pb2
from warren.manager.api import service_graph
from warren.manager.authorization import ROOT
from warren.manager.workers.sessions import Session, Sessions
from warren.model.proxies import ProxySettings
from warren.model.service_graph import NodeCalls, ServiceGraph
from warren.model.services import Port
from warren.testing.builders import a_node, a_service, a_task

from tests.modules.calls import WEB_TO_API
from tests.unit.manager.gateway.gateway_kit import a_site
from tests.unit.manager.manager_kit import a_cluster_state, a_kit, outgoing

WEB = a_service("web", proxy=ProxySettings())
API = a_service("api", proxy=ProxySettings(), ports=(Port(target=8080),), allow_from=("web",))
OTHER = a_service("other", proxy=ProxySettings())
STATE = a_cluster_state(
    nodes=[a_node(f"w{number}") for number in (1, 2, 3, 5, 6)] + [a_node("w4", features=())],
    services=[WEB, API, OTHER, a_service("db")],
    tasks=[
        *(a_task(slot, f"w{slot}", spec=WEB.spec) for slot in (1, 2, 3, 4)),
        a_task(1, "w5", service="db"),
        a_task(1, "w6", service="other", spec=OTHER.spec),
    ],
)


async def answer(session: Session) -> None:
    command = (await outgoing(session)).measure_calls
    calls = convert.to_message(NodeCalls(task_ids=("web-1-r1",), pairs=(WEB_TO_API,)))
    await session.deliver(command.request_id, warren_pb2.CallsAnswer(calls=calls))


async def test_nodes_that_do_not_respond_are_named_and_hide_nothing(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(service_graph, "NODE_TIMEOUT", timedelta())
    sessions, first = Sessions(), Session("w1", "w1")
    for session in (first, Session("w2", "w2"), Session("w4", "w4")):
        sessions.add(session)
    request = warren_pb2.MeasureTrafficRequest(services=["api"])
    request.window.FromMilliseconds(300)

    async with a_kit(STATE) as kit:
        api = service_graph.ServiceGraphApi(kit.context, sessions)
        response, _ = await asyncio.gather(api.measure_traffic(request, ROOT), answer(first))

    graph = convert.from_message(response, ServiceGraph)
    assert graph.problems == (
        "w2: w2 did not respond in time",
        "w3: the node is not connected",
        "w4: the node's agent does not support proxies; upgrade it",
    )
    (pair,) = graph.pairs
    assert pair.stats is not None
    assert (pair.stats.calls_per_second, pair.message) == (150, "measured at 1 of 4 tasks of web")


async def test_a_viewer_reads_the_graph_over_rest() -> None:
    async with a_site() as site:
        viewer = await site.token("vera")

        found = await site.ask("GET", "/traffic?window=5s", authorization=viewer)
        wrong = await site.ask("GET", "/traffic?window=2h", authorization=viewer)

    assert found.body == {"window_seconds": 5, "pairs": [], "problems": []}
    assert (wrong.status, wrong.body["path"]) == (400, "window")
