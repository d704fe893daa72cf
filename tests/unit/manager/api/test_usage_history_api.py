"""Tests which nodes are asked for a usage history, and how often."""

import asyncio
from collections.abc import Sequence
from datetime import timedelta

import pytest
from warren.api import convert, warren_pb2
from warren.manager.api import usage_history
from warren.manager.api.usage_history import UsageHistoryApi
from warren.manager.authorization import ROOT
from warren.manager.workers.sessions import Session, Sessions
from warren.model.errors import DeadlineExceeded, NotFound
from warren.model.usage_history import NodeLoad, UsageHistory
from warren.testing.builders import a_node, a_service, a_task

from tests.modules.samples import some_samples
from tests.unit.manager.gateway.gateway_kit import a_site
from tests.unit.manager.manager_kit import a_cluster_state, a_kit

STATE = a_cluster_state(
    nodes=[a_node(f"w{number}") for number in range(1, 5)],
    services=[a_service("web")],
    tasks=[a_task(1, "w1", id="web-1")],
)


class SampledSession(Session):
    """A session whose node has these CPU samples for every key, or never responds."""

    def __init__(self, name: str, cpus: Sequence[float] | None, asked: list[str]) -> None:
        super().__init__(name, name)
        self.keeps_usage_history = True
        self._cpus, self._asked = cpus, asked

    async def read_samples(self, keys: Sequence[str], timeout: timedelta) -> warren_pb2.NodeSamples:
        self._asked.append(self.node_name)
        if self._cpus is None:
            raise DeadlineExceeded(f"{self.node_name} did not respond in time")
        samples = some_samples(cpus=self._cpus) if self._cpus else some_samples()
        message: warren_pb2.NodeSamples = convert.to_message(samples)
        return message


def sessions_of(asked: list[str], **cpus: Sequence[float] | None) -> Sessions:
    sessions = Sessions()
    for name, values in cpus.items():
        sessions.add(SampledSession(name, values, asked))
    return sessions


async def history(api: UsageHistoryApi, **fields: object) -> UsageHistory:
    request = warren_pb2.GetUsageHistoryRequest(**fields)  # type: ignore[arg-type]
    return convert.from_message(await api.get_usage_history(request, ROOT), UsageHistory)


async def test_nodes_without_samples_are_named_and_hide_nothing() -> None:
    sessions = sessions_of([], w1=[0.5], w2=None)
    sessions.add(Session("w3", "w3"))

    async with a_kit(STATE) as kit:
        api = UsageHistoryApi(kit.context, sessions)
        found, plain = await history(api, per_node=True), await history(api)

    assert [point.cpus for point in found.points[-2:]] == [None, 0.5]
    assert (found.nodes, plain.nodes) == ((NodeLoad(node="w1", cpus=0.5),), ())
    assert found.problems == (
        "No samples from w3: the agent is too old to keep a history; upgrade it.",
        "No samples from w2: the node did not respond in time.",
        "No samples from w4: the node is not connected.",
    )


async def test_callers_share_a_query_and_later_ones_ask_only_the_nodes_with_samples() -> None:
    asked: list[str] = []
    # The service's task on w2 is no longer in the state.
    sessions = sessions_of(asked, w1=[1, 1], w2=[2, 0], w3=[])

    async with a_kit(STATE) as kit:
        api = UsageHistoryApi(kit.context, sessions)
        found = await asyncio.gather(*(history(api, service="web") for _ in range(5)))
        kit.clock.advance(timedelta(seconds=30))
        later = await history(api, service="web")
        kit.clock.advance(usage_history.HOLDERS_TIME)
        await history(api, service="web")

    assert asked == ["w1", "w2", "w3", "w1", "w2", "w1", "w2", "w3"]
    assert [point.cpus for point in later.points[-2:]] == [3, 1]
    assert (len(set(found)), later.problems) == (1, ())


async def test_a_task_is_found_by_name_and_only_its_node_is_asked() -> None:
    asked: list[str] = []

    async with a_kit(STATE) as kit:
        api = UsageHistoryApi(kit.context, sessions_of(asked, w1=[1], w2=[2]))
        await history(api, task="web.1")
        with pytest.raises(NotFound):
            await history(api, task="web.2")

    assert asked == ["w1"]


async def test_a_viewer_reads_the_history_over_rest() -> None:
    async with a_site() as site:
        viewer = await site.token("vera")

        found = await site.ask("GET", "/usage/history", authorization=viewer)
        two = await site.ask("GET", "/usage/history?node=m1&service=web", authorization=viewer)
        unknown = await site.ask("GET", "/usage/history?route=www", authorization=viewer)

    assert (found.body["step_seconds"], found.body["series"]["cpus"]) == (30, [None] * 120)
    assert (two.status, two.body["path"], unknown.status) == (400, "service", 404)
