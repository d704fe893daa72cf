"""Tests what a worker samples, and that it responds to the leader's request for samples."""

from array import array
from collections.abc import Mapping, Sequence
from pathlib import Path

import pytest
from warren.api import warren_pb2
from warren.model.errors import DriverError
from warren.model.instances import Instance
from warren.model.proxy_stats import ProxyStats
from warren.model.usages import Usage
from warren.testing.fake_runtime import FakeRuntime
from warren.worker.metrics.history import HistoryContext, HistoryRecorder

from tests.unit.worker.worker_kit import FakeManager, RunningWorker, an_assignment


class BrokenRuntime(FakeRuntime):
    async def usages(self, instances: Sequence[Instance]) -> Mapping[str, Usage]:
        raise DriverError("containerd is not running")


async def no_proxies() -> Mapping[str, ProxyStats]:
    return {}


def write_proc(root: Path, interfaces: Sequence[str], count: int) -> None:
    (root / "proc/net").mkdir(parents=True, exist_ok=True)
    (root / "proc/stat").write_text(f"cpu {count} 0 0 5 5 0 0 0\ncpu0 1\n")
    (root / "proc/meminfo").write_text("MemTotal: 10 kB\nMemAvailable: 6 kB\n")
    rows = (f"{name:>6}: {count} 0 0 0 0 0 0 0 {2 * count} 0\n" for name in interfaces)
    (root / "proc/net/dev").write_text(f"Inter-| Receive\n face |bytes\n{''.join(rows)}")


@pytest.mark.parametrize("uplink", ["wlp3s0", "eth0", "host0"], ids=["device", "lxc", "nspawn"])
async def test_the_host_is_sampled_by_its_uplink_while_the_runtime_is_down(
    tmp_path: Path, uplink: str
) -> None:
    (tmp_path / "sys/class/net/wlp3s0/device").mkdir(parents=True)
    now = 1000.0
    recorder = HistoryRecorder(
        HistoryContext(
            runtime=BrokenRuntime(),
            ingress=None,
            assignment=lambda: None,
            running=tuple,
            proxy_stats=no_proxies,
            monotonic=lambda: now,
            root=tmp_path,
        )
    )

    for count in (70_000, 73_000):
        write_proc(tmp_path, ("lo", uplink, "wg0", "veth1"), count)
        await recorder.sample()
        now += 30

    samples = recorder.samples(["host"])
    assert samples.uptime.total_seconds() == 60
    assert {metric: array("f", data)[-1] for metric, data in samples.series.items()} == {
        "cpus": 1,
        "memory_bytes": 4096,
        "received_bytes_per_second": 100,
        "sent_bytes_per_second": 200,
    }


async def test_a_worker_responds_with_its_samples(tmp_path: Path) -> None:
    manager = FakeManager()
    await manager.start()
    manager.assignment = an_assignment(managers=(manager.address,))
    command = warren_pb2.SamplesCommand(request_id=7, keys=["host"])

    async with RunningWorker(tmp_path, manager.address):
        await manager.wait(lambda _: any(each.HasField("carried") for each in manager.received))
        await manager.send(warren_pb2.ManagerMessage(read_samples=command))
        await manager.wait(lambda _: any(each.HasField("samples") for each in manager.received))
    await manager.stop()

    (answer,) = (each.samples for each in manager.received if each.HasField("samples"))
    assert manager.received[0].hello.keeps_usage_history
    assert (answer.request_id, answer.error, answer.samples.HasField("age")) == (7, "", True)
