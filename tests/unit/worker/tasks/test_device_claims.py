"""Tests that a worker reports its devices, and never gives one to two tasks."""

from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from warren.api import convert
from warren.model.cdi import CdiSpecs
from warren.model.devices import GPU_KIND, NodeDevices
from warren.model.services import RestartPolicy
from warren.model.sidecars import Sidecar
from warren.model.tasks import Task, TaskState
from warren.testing.fake_runtime import FakeRuntime
from warren.worker.tasks import devices

from tests.unit.device_kit import generated, gpus
from tests.unit.worker.session.test_manager_session import a_manager
from tests.unit.worker.worker_kit import FakeManager, RunningWorker, a_task, an_assignment, stopped

IN_USE = "waiting for nvidia.com/gpu devices: other tasks still have them"


def a_gpu_task(slot: int) -> Task:
    task = a_task(slot, restart=RestartPolicy(delay=timedelta()))
    return replace(task, template=replace(task.template, resources=gpus(1)))


ONE, TWO, THREE = map(a_gpu_task, (1, 2, 3))


class Host:
    """A host whose runtime and disk outlast its workers."""

    def __init__(self, directory: Path, manager: FakeManager) -> None:
        self.directory, self.manager = directory, manager
        self.runtime = FakeRuntime(now=lambda: datetime.now(UTC))
        self.specs = generated(0, 1)
        self._index = 0

    def worker(self) -> RunningWorker:
        worker = RunningWorker(self.directory, self.manager.address, runtime=self.runtime)
        worker.config = replace(worker.config, allow_devices=(GPU_KIND,))
        worker.read_cdi_specs = lambda: self.specs
        return worker

    async def assign(self, *tasks: Task) -> None:
        self._index += 1
        managers = (self.manager.address,)
        await self.manager.assign(an_assignment(*tasks, index=self._index, managers=managers))

    async def start(self, *tasks: Task) -> None:
        """Assigns the tasks, and waits until the last one runs."""
        await self.assign(*tasks)
        await self.manager.wait_states({tasks[-1].id: TaskState.RUNNING})

    async def wait_message(self, task: Task, message: str) -> None:
        await self.manager.wait(
            lambda m: task.id in m.statuses and m.statuses[task.id].message == message
        )

    def starts(self) -> list[tuple[int, list[int]]]:
        """Returns the slot of each started container, with the minor numbers of its devices."""
        return [
            (order.task.slot, [node.minor for edits in order.device_edits for node in edits.nodes])
            for order in self.runtime.orders
        ]


@pytest.fixture
async def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Host]:
    monkeypatch.setattr(devices, "INTERVAL_SECONDS", 0.01)
    manager = await a_manager()
    yield Host(tmp_path, manager)
    await manager.stop()


async def test_devices_are_sent_in_hello_and_when_they_change(host: Host) -> None:
    def last_count(manager: FakeManager) -> int | None:
        sent = [m.devices for m in manager.received if m.HasField("devices")]
        return convert.from_message(sent[-1], NodeDevices).offered(GPU_KIND) if sent else None

    async with host.worker():
        await host.start(a_task())
        host.specs = generated(0, 1, 2)
        await host.manager.wait(lambda manager: last_count(manager) == 3)

    (group,) = host.manager.received[0].hello.description.devices.groups
    assert group.names == ["0", "1"]


async def test_a_task_waits_until_another_has_stopped(host: Host) -> None:
    async with host.worker():
        await host.start(ONE)
        await host.start(ONE, TWO)
        await host.assign(ONE, TWO, THREE)
        await host.wait_message(THREE, IN_USE)
        await host.start(ONE, stopped(TWO), THREE)

    assert host.starts() == [(1, [0]), (2, [1]), (3, [1])]


async def test_a_new_worker_knows_the_claims_even_if_the_spec_is_reordered(host: Host) -> None:
    async with host.worker():
        await host.start(ONE)
    host.specs = generated(0, 2, 1)

    async with host.worker():
        await host.start(ONE, TWO)

    assert host.starts() == [(1, [0]), (2, [2])]


async def test_a_restarted_process_gets_the_same_device(host: Host) -> None:
    async with host.worker():
        await host.start(ONE)
        await host.start(ONE, TWO)
        await host.assign(stopped(ONE), TWO)
        await host.manager.wait_states({ONE.id: TaskState.STOPPED})
        host.runtime.exit(TWO.id, 1)
        await host.manager.wait(lambda _: len(host.runtime.orders) == 3)

    assert host.starts() == [(1, [0]), (2, [1]), (2, [1])]


async def test_a_task_waits_for_a_spec_that_appears_late(host: Host) -> None:
    host.specs = CdiSpecs()
    async with host.worker():
        await host.assign(ONE)
        await host.wait_message(ONE, "waiting for nvidia.com/gpu devices: the node has 0 of 1")
        host.specs = generated(0)
        await host.manager.wait_states({ONE.id: TaskState.RUNNING})


async def test_no_device_is_given_out_while_a_running_task_has_no_record(host: Host) -> None:
    async with host.worker() as worker:
        await host.start(ONE)
    (worker.config.state_dir / "worker/devices.json").write_text("[")

    async with host.worker():
        await host.assign(ONE, TWO)
        await host.wait_message(TWO, "waiting for web.1 to stop: the record of its devices is lost")
        await host.start(stopped(ONE), TWO)


async def test_a_sidecar_gets_no_device(host: Host) -> None:
    sidecars = (Sidecar(name="tunnel", image="tunnel:1"),)

    async with host.worker():
        await host.start(replace(ONE, template=replace(ONE.template, sidecars=sidecars)))

    assert host.starts() == [(1, []), (1, [0])]
