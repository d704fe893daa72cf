"""Tests what a worker reports about its proxies, to scrapers and to managers."""

from collections.abc import AsyncIterator, Mapping
from datetime import timedelta
from pathlib import Path

import pytest
from warren.api import warren_pb2
from warren.model.proxies import ProxySettings
from warren.model.proxy_stats import CallCounts, OutboundStats, ProxyStats
from warren.telemetry import exposition
from warren.testing.builders import NOON, a_spec, a_task
from warren.worker.metrics import proxy_metrics
from warren.worker.metrics.calls import CallCollector

from tests.unit.worker.worker_kit import FakeManager, RunningWorker, an_assignment

WEB = a_spec("web", proxy=ProxySettings())
FIRST, SECOND = a_task(1, "w1", spec=WEB), a_task(2, "w1", spec=WEB)


@pytest.fixture
async def manager() -> AsyncIterator[FakeManager]:
    manager = FakeManager()
    await manager.start()
    yield manager
    await manager.stop()


def stats(calls: int) -> ProxyStats:
    counts = CallCounts(calls=calls, latency_buckets=(1, calls - 1, *[0] * 11), latency_sum_ms=1500)
    tcp = OutboundStats(callee="db", port=5432)
    return ProxyStats(outbound=(OutboundStats(callee="api", port=80, counts=counts), tcp))


def test_a_node_without_proxies_has_no_metrics_for_them() -> None:
    assert proxy_metrics.of_proxies({}, [a_task(1, "w1")]) == ()


def test_each_task_name_has_one_series_for_each_called_port() -> None:
    old = a_task(1, "w1", spec=WEB, id="old", created_at=NOON - timedelta(hours=1))

    found = proxy_metrics.of_proxies({FIRST.id: stats(7), "old": stats(99)}, [FIRST, SECOND, old])

    lines = exposition.render(found).splitlines()
    labels = 'port="80",service="web",task="web.1"'
    assert {
        'warren_proxy_up{service="web",task="web.1"} 1.0',
        'warren_proxy_up{service="web",task="web.2"} 0.0',
        f'warren_proxy_calls_total{{callee="api",{labels}}} 7.0',
        f'warren_proxy_request_duration_seconds_bucket{{callee="api",le="0.002",{labels}}} 7.0',
        f'warren_proxy_request_duration_seconds_sum{{callee="api",{labels}}} 1.5',
    } <= set(lines)
    assert len({line.rpartition(" ")[0] for line in lines if line[0] != "#"}) == 4 + 2 * 7 + 15
    assert not [line for line in lines if line.endswith(" 99.0")]


async def test_the_collector_reports_the_calls_between_two_readings() -> None:
    readings = [{FIRST.id: stats(10)}, {FIRST.id: stats(25)}]

    async def read() -> Mapping[str, ProxyStats]:
        return readings.pop(0)

    collector = CallCollector(read, lambda: [FIRST, SECOND])
    found = await collector.measure({"web"}, timedelta(milliseconds=1))

    assert found.task_ids == (FIRST.id,)
    assert found.pairs[0].recent == CallCounts(calls=15, latency_buckets=(0, 15, *[0] * 11))


async def test_a_worker_responds_to_the_command(manager: FakeManager, tmp_path: Path) -> None:
    manager.assignment = an_assignment(managers=(manager.address,))

    def answers() -> list[warren_pb2.CallsAnswer]:
        return [message.calls for message in manager.received if message.HasField("calls")]

    async with RunningWorker(tmp_path, manager.address):
        await manager.wait(lambda _: bool(manager.received))
        command = warren_pb2.CallsCommand(request_id=7, services=["web"])
        await manager.send(warren_pb2.ManagerMessage(measure_calls=command))
        await manager.wait(lambda _: bool(answers()))

    assert answers() == [warren_pb2.CallsAnswer(request_id=7, calls=warren_pb2.NodeCalls())]
