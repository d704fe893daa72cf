"""A volume that hangs delays only the tasks that use it, and their status says so."""

import asyncio
import os
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest
from warren.drivers.volumes.builtin import NfsVolumes
from warren.model.errors import DriverError
from warren.model.tasks import TaskState
from warren.model.volumes import MountKind, MountSpec, Volume, VolumeUsage
from warren.testing.builders import a_mount, a_volume
from warren.testing.fake_runtime import FakeRuntime
from warren.testing.fake_volumes import FakeVolumes, fake_mount_drivers
from warren.worker.tasks import start_limiter

from tests.unit.worker.executor_kit import an_agent
from tests.unit.worker.tasks.test_volumes import DATA, a_task_with, volumes_of
from tests.unit.worker.virtual_time import in_virtual_time, now
from tests.unit.worker.worker_kit import a_task, stopped


class Gate:
    """Counts the calls of FakeVolumes, and blocks the chosen ones until `opened` is set."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, blocked: str, only: str = "") -> None:
        self.opened = asyncio.Event()
        self.calls = Counter[str]()
        for name in ("mount", "unmount", "delete", "measure"):
            monkeypatch.setattr(FakeVolumes, name, self._wrapped(name, blocked, only))

    def _wrapped(self, name: str, blocked: str, only: str) -> object:
        method = getattr(FakeVolumes, name)

        async def call(driver: FakeVolumes, volume: Volume) -> Path | VolumeUsage | None:
            self.calls[name] += 1
            if name == blocked and only in ("", volume.spec.name):
                await self.opened.wait()
            result: Path | VolumeUsage | None = await method(driver, volume)
            return result

        return call


@in_virtual_time
async def test_hanging_mounts_do_not_block_other_starts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    Gate(monkeypatch, "mount")
    slots = range(1, start_limiter.MAX_CONCURRENT_STARTS + 2)
    volumes = [a_volume(f"data{slot}") for slot in slots]
    blocked = [a_task_with(a_mount(f"data{slot}"), slot=slot) for slot in slots]
    plain = a_task(service="plain")

    async with an_agent(tmp_path, FakeRuntime(now=now), blocked, volumes=volumes) as agent:
        agent.executor.assign([*blocked, plain])
        await asyncio.sleep(2)

    assert agent.status(plain).state is TaskState.RUNNING
    assert [agent.status(task).message for task in blocked] == [
        f"waiting for the mount of volume data{slot}" for slot in slots
    ]


@in_virtual_time
async def test_a_hanging_mount_fails_the_attempt_and_is_not_called_twice(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    gate = Gate(monkeypatch, "mount")
    tasks = [a_task_with(a_mount(), slot=slot) for slot in (1, 2)]
    shared = a_volume(shared=True)

    async with an_agent(tmp_path, FakeRuntime(now=now), tasks, volumes=[shared]) as agent:
        await asyncio.sleep(60.01)
        failed = agent.status(tasks[0])
        await asyncio.sleep(600)
        calls = dict(gate.calls)
        gate.opened.set()
        await asyncio.sleep(600)

    assert failed.message.startswith("the mount of volume data did not finish within 1m")
    assert (failed.failures, calls) == (1, {"mount": 1})
    assert set(agent.states().values()) == {TaskState.RUNNING}


@in_virtual_time
async def test_a_task_stops_during_its_mount_and_the_unmount_follows_the_mount(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    gate, task = Gate(monkeypatch, "mount"), a_task_with(a_mount())

    async with an_agent(tmp_path, FakeRuntime(now=now), [task], volumes=[DATA]) as agent:
        agent.executor.assign([stopped(task)])
        await asyncio.sleep(0.1)
        state = agent.status(task).state
        await asyncio.sleep(600)
        calls = dict(gate.calls)
        gate.opened.set()
        await asyncio.sleep(1)

    assert (state, calls) == (TaskState.STOPPED, {"mount": 1})
    assert gate.calls == {"mount": 1, "unmount": 1}


@in_virtual_time
async def test_a_queued_unmount_is_skipped_when_another_task_holds_the_volume(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    gate = Gate(monkeypatch, "mount")
    old, new = (a_task_with(a_mount(), slot=slot) for slot in (1, 2))

    async with an_agent(tmp_path, FakeRuntime(now=now), [old], volumes=[DATA]) as agent:
        agent.executor.assign([new])
        await asyncio.sleep(10)
        gate.opened.set()
        await asyncio.sleep(1)

    assert (agent.status(new).state, gate.calls["unmount"]) == (TaskState.RUNNING, 0)


@in_virtual_time
async def test_a_hanging_unmount_keeps_neither_the_container_nor_another_volume(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    gate, runtime = Gate(monkeypatch, "unmount", only="data"), FakeRuntime(now=now)
    task = a_task_with(a_mount(), a_mount("logs", "/logs"))

    async with an_agent(tmp_path, runtime, [task], volumes=[DATA, a_volume("logs")]) as agent:
        agent.executor.assign([])
        await asyncio.sleep(10)

    assert (await runtime.instances(), gate.calls["unmount"]) == ((), 2)


@in_virtual_time
async def test_a_hanging_deletion_is_reported_and_not_called_twice(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    gate, volumes = Gate(monkeypatch, "delete"), volumes_of(tmp_path, fake_mount_drivers(tmp_path))

    for _ in range(2):
        with pytest.raises(DriverError, match="the deletion of volume data did not finish within"):
            await volumes.delete(DATA)

    assert gate.calls == {"delete": 1}


@in_virtual_time
async def test_a_hanging_measurement_does_not_block_the_others(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    Gate(monkeypatch, "measure", only="data")
    logs = replace(a_volume("logs", node="node-1"), id="v2")
    volumes = volumes_of(tmp_path, fake_mount_drivers(tmp_path), DATA, logs)
    await volumes.place(a_task_with(a_mount("logs")), 0)

    running = asyncio.create_task(volumes.run())
    await asyncio.sleep(61)
    running.cancel()

    assert [usage.name for usage in volumes.usages()] == ["logs"]


@in_virtual_time
async def test_a_bug_in_a_driver_is_reported_with_the_name_of_the_driver(tmp_path: Path) -> None:
    class Broken(FakeVolumes):
        async def mount(self, volume: Volume) -> Path:
            raise KeyError("pool")

    drivers = replace(fake_mount_drivers(tmp_path), volumes={"ceph": Broken(tmp_path)})
    volumes = volumes_of(tmp_path, drivers, a_volume(driver="ceph"))

    with pytest.raises(DriverError, match="volume driver ceph failed unexpectedly: KeyError"):
        await volumes.place(a_task_with(a_mount()), 0)


async def test_a_host_path_is_checked_outside_of_the_event_loop(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The path may be on a network file system whose server is not responding."""
    volumes = volumes_of(tmp_path, fake_mount_drivers(tmp_path, bind_paths=(str(tmp_path),)))
    task = a_task_with(MountSpec(type=MountKind.BIND, source=str(tmp_path), target="/host"))
    threads, realpath = set(), os.path.realpath

    def note_thread(path: str) -> str:
        threads.add(threading.current_thread())
        return realpath(path)

    with monkeypatch.context() as patch:
        patch.setattr(os.path, "realpath", note_thread)
        await volumes.place(task, 0)

    assert threads
    assert threading.current_thread() not in threads


async def test_a_hold_that_cannot_be_saved_is_not_taken(tmp_path: Path) -> None:
    volumes = volumes_of(tmp_path, fake_mount_drivers(tmp_path))
    (tmp_path / "volumes.json").mkdir()

    for _ in range(2):
        with pytest.raises(DriverError, match="cannot write"):
            await volumes.wait(a_task_with(a_mount()))


async def test_a_volume_is_unmounted_although_the_holds_cannot_be_saved(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    gate, volumes = Gate(monkeypatch, ""), volumes_of(tmp_path, fake_mount_drivers(tmp_path))
    task = a_task_with(a_mount())
    await volumes.wait(task)
    (tmp_path / "volumes.json").unlink()
    (tmp_path / "volumes.json").mkdir()

    await volumes.remove(task.id)

    assert gate.calls == {"unmount": 1}


@pytest.mark.parametrize("kind", ["nfs", "bind"])
async def test_a_hanging_file_system_takes_no_thread_from_the_shared_pool(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    """The process also waits for the threads of that pool before it exits."""
    loop, entered, released = asyncio.get_running_loop(), asyncio.Event(), threading.Event()
    loop.set_default_executor(ThreadPoolExecutor(1))

    def hang(_: object) -> None:
        loop.call_soon_threadsafe(entered.set)
        released.wait()

    monkeypatch.setattr(os, "statvfs", hang)
    drivers = fake_mount_drivers(tmp_path, bind_paths=(str(tmp_path),))
    drivers = replace(drivers, volumes={"nfs": NfsVolumes(tmp_path, drivers.mounts)})
    export = a_volume(driver="nfs", options={"server": "files", "path": "/data"})
    bind = MountSpec(type=MountKind.BIND, source=str(tmp_path), target="/host")
    task = a_task_with(a_mount() if kind == "nfs" else bind)
    placing = asyncio.create_task(volumes_of(tmp_path, drivers, export).place(task, 0))
    await entered.wait()

    try:
        assert await asyncio.wait_for(asyncio.to_thread(int, "1"), 5) == 1
    finally:
        released.set()
        await placing
