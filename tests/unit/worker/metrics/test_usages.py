"""Tests the host and task resource usage that a worker reports to managers and scrapers."""

from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import pytest
from warren.api import convert, warren_pb2
from warren.drivers.edge.protocols import IngressStats, RouteStats
from warren.model.services import Bytes, ResourceLimits, Resources, TaskTemplate
from warren.model.usages import HostUsage, NodeUsage, TaskUsage, Usage
from warren.telemetry import exposition
from warren.testing.builders import NOON
from warren.testing.fake_edge import FakeIngress
from warren.testing.fake_runtime import FakeRuntime
from warren.worker.metrics import task_metrics, usages

from tests.unit.worker.worker_kit import FakeManager, RunningWorker, a_task, an_assignment

USED = Usage(
    cpu_seconds=1.5, memory_bytes=4096, received_bytes=70, sent_bytes=7, processes=3, oom_kills=1
)
WEB_1 = TaskUsage(
    task_id="web-1-abcde",
    name="web.1",
    service="web",
    memory_limit_bytes=8192,
    restarts=2,
    usage=USED,
)


@pytest.fixture
async def manager() -> AsyncIterator[FakeManager]:
    manager = FakeManager()
    await manager.start()
    yield manager
    await manager.stop()


def test_host_cpu_time_excludes_idle_and_iowait() -> None:
    """Guest time is already included in `user`."""
    stat = "cpu  100 20 30 5000 700 6 4 40 90 0\ncpu0 1 2 3\ncpu1 1 2 3\nintr 5\n"
    meminfo = "MemTotal:  1000 kB\nMemFree:  10 kB\nMemAvailable:  400 kB\nHugePages_Total:  0\n"

    assert usages.of_host(stat, meminfo, ticks=100) == HostUsage(
        cpus=2, cpu_seconds=2.0, memory_bytes=600 * 1024, memory_total_bytes=1000 * 1024
    )


def test_tasks_are_labeled_by_name_and_the_newer_of_two_is_used() -> None:
    task = a_task(1)
    old = replace(WEB_1, task_id="web-1-older", restarts=9)

    lines = exposition.render(task_metrics.of_tasks((old, WEB_1), (task,))).splitlines()

    assert [line for line in lines if not line.startswith("#")] == [
        'warren_task_cpu_seconds_total{service="web",task="web.1"} 1.5',
        'warren_task_cpu_throttled_seconds_total{service="web",task="web.1"} 0.0',
        'warren_task_memory_working_set_bytes{service="web",task="web.1"} 4096.0',
        'warren_task_memory_limit_bytes{service="web",task="web.1"} 8192.0',
        'warren_task_network_receive_bytes_total{service="web",task="web.1"} 70.0',
        'warren_task_network_transmit_bytes_total{service="web",task="web.1"} 7.0',
        'warren_task_processes{service="web",task="web.1"} 3.0',
        'warren_task_oom_kills_total{service="web",task="web.1"} 1.0',
        'warren_task_restarts_total{service="web",task="web.1"} 2.0',
        'warren_task_info{id="web-1-abcde",image="example:1",revision="1",service="web",'
        'task="web.1"} 1.0',
    ]


async def test_a_worker_measures_usage_on_request(manager: FakeManager, tmp_path: Path) -> None:
    runtime = FakeRuntime()
    runtime.used["web-1-abcde"] = USED
    limits = Resources(limits=ResourceLimits(memory=Bytes(8192)))
    task = replace(a_task(1), template=TaskTemplate(image="web:1", resources=limits))
    manager.assignment = an_assignment(task, managers=(manager.address,))

    def answers() -> list[warren_pb2.UsageAnswer]:
        return [message.usage for message in manager.received if message.HasField("usage")]

    async with RunningWorker(tmp_path, manager.address, runtime=runtime):
        await manager.wait(lambda m: "running" in {s.state.value for s in m.statuses.values()})
        command = warren_pb2.UsageCommand(request_id=7)
        await manager.send(warren_pb2.ManagerMessage(measure_usage=command))
        await manager.wait(lambda _: bool(answers()))

    (answer,) = answers()
    found = convert.from_message(answer.usage, NodeUsage)
    assert manager.received[0].hello.measures_usage
    assert (answer.request_id, answer.error) == (7, "")
    assert found.tasks == (replace(WEB_1, restarts=0),)
    assert found.measured_at is not None
    assert 0 < found.host.memory_bytes < found.host.memory_total_bytes


async def test_the_autoscaler_gets_only_the_routes_that_it_asks_for_and_that_are_served() -> None:
    class BusyIngress(FakeIngress):
        async def figures(self) -> IngressStats:
            return IngressStats(routes={"a": RouteStats(requests=7), "b": RouteStats(requests=9)})

    collector = usages.UsageCollector(
        FakeRuntime(), running=tuple, tasks=tuple, now=lambda: NOON, ingress=BusyIngress()
    )

    assert await collector.measure(routes=("a", "c")) == NodeUsage(
        node="", measured_at=NOON, requests={"a": 7}
    )
