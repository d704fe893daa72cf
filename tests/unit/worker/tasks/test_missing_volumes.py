"""Tests that a node never creates a volume again that has held data."""

import asyncio
import shutil
from dataclasses import replace
from pathlib import Path

import pytest
from warren.bootstrap import volume_transfers
from warren.config import Config
from warren.drivers.volumes.builtin import LocalVolumes
from warren.model.errors import FailedPrecondition, NotFound
from warren.model.tasks import TaskState
from warren.model.volume_drivers import DriverTraits
from warren.model.volumes import DataState, Volume, VolumeReport
from warren.testing.builders import a_mount, a_task, a_volume
from warren.testing.fake_runtime import FakeRuntime
from warren.testing.fake_volumes import FakeVolumes, fake_mount_drivers
from warren.worker.tasks.volumes import VolumeManager

from tests.unit.worker.executor_kit import an_agent
from tests.unit.worker.tasks.test_volumes import a_task_with
from tests.unit.worker.virtual_time import in_virtual_time, now

DATA = a_volume(node="w1")


def a_manager(host: Path, *known: Volume) -> VolumeManager:
    """Creates a volume manager as a newly started agent would."""
    programs = FakeVolumes(host / "volumes" / "drivers" / "mine")
    drivers = {"local": LocalVolumes(host / "volumes"), "mine": programs}
    volumes = VolumeManager(
        replace(fake_mount_drivers(host), volumes=drivers), "w1", host / "worker" / "volumes.json"
    )
    volumes.learn(known)
    return volumes


async def mount(volumes: VolumeManager, volume: Volume = DATA) -> Path:
    async with volumes.mounted(volume) as directory:
        return directory


@in_virtual_time
async def test_a_task_waits_for_its_disk_without_using_up_attempts(tmp_path: Path) -> None:
    runtime, task = FakeRuntime(now=now), a_task_with(a_mount(from_image=True))
    disk, away = tmp_path / "host" / "volumes", tmp_path / "away"
    async with an_agent(tmp_path, FakeRuntime(now=now), [task], volumes=[DATA]):
        (disk / "data.v1" / "rows").write_text("400")
    disk.rename(away)
    task = a_task_with(a_mount(from_image=True), slot=2)

    async with an_agent(tmp_path, runtime, [task], volumes=[DATA]) as agent:
        await asyncio.sleep(120)
        waiting = agent.status(task)
        assert not disk.exists()
        away.rename(disk)
        await asyncio.sleep(3)
        started = agent.status(task)

    assert waiting.message.startswith("the data of volume data is missing on w1 (data.v1): mount")
    assert (started.state, started.failures, started.message) == (TaskState.RUNNING, 0, "")
    assert len(runtime.orders) == 1


@pytest.mark.parametrize("data", [DataState.PRESUMED, DataState.PRESENT, DataState.MISSING])
async def test_a_new_host_does_not_create_a_used_volume(tmp_path: Path, data: DataState) -> None:
    with pytest.raises(FailedPrecondition, match="is missing on w1"):
        await mount(a_manager(tmp_path), replace(DATA, data=data))

    assert not (tmp_path / "volumes").exists()


async def test_the_first_boot_after_an_upgrade_protects_what_tasks_have_used(
    tmp_path: Path,
) -> None:
    unused = a_volume("unused", node="w1")
    unused = replace(unused, spec=replace(unused.spec, node="w1"))
    volumes = a_manager(tmp_path, DATA, unused)
    running = a_task(1, "w1")

    volumes.presume([replace(running, template=replace(running.template, mounts=(a_mount(),)))])

    assert (await mount(volumes, unused)).is_dir()
    with pytest.raises(FailedPrecondition, match="is missing on w1"):
        await mount(a_manager(tmp_path, DATA))


async def test_a_mount_point_without_its_disk_is_not_an_emptied_volume(tmp_path: Path) -> None:
    directory, config = await mount(a_manager(tmp_path)), Config(state_dir=tmp_path)
    assert await mount(a_manager(tmp_path)) == directory
    volume_transfers.require_data(config, directory)

    directory.rmdir()
    directory.mkdir()

    with pytest.raises(FailedPrecondition, match="is missing on w1"):
        await mount(a_manager(tmp_path))
    with pytest.raises(NotFound, match="is its disk mounted"):
        volume_transfers.require_data(config, directory)
    (directory / "rows").write_text("copied by hand")
    assert await mount(a_manager(tmp_path)) == directory


async def test_a_driver_program_is_not_asked_to_create_its_files_again(tmp_path: Path) -> None:
    volume = replace(a_volume(node="w1", driver="mine"), traits=DriverTraits(local=True))
    (await mount(a_manager(tmp_path), volume)).rmdir()

    with pytest.raises(FailedPrecondition, match="is missing on w1"):
        await mount(a_manager(tmp_path), volume)


async def test_the_report_has_the_volumes_of_stopped_services_and_all_copies(
    tmp_path: Path,
) -> None:
    for name in ("data.v0", "here.v1", ".moved.v1.incoming", ".data.v1.restored", "lost+found"):
        (tmp_path / "volumes" / name).mkdir(parents=True)
    used = (
        replace(a_volume(n, node="w1"), data=DataState.PRESENT) for n in ("data", "here", "moved")
    )
    volumes = a_manager(tmp_path, *used, a_volume("new", node="w1"))

    running = asyncio.create_task(volumes.run())
    report = await volumes.reports.wait_update()
    running.cancel()
    await asyncio.wait([running])

    assert report == VolumeReport(found=("data.v0", "here.v1", "moved.v1"), missing=("data.v1",))


async def test_a_node_reports_the_network_volumes_that_a_program_has_mounted(
    tmp_path: Path,
) -> None:
    used, new = (replace(a_volume(n, driver="mine"), traits=DriverTraits()) for n in ("a", "b"))
    await mount(a_manager(tmp_path, used, new), used)
    shutil.rmtree(tmp_path / "volumes")
    volumes = a_manager(tmp_path, used, new)

    running = asyncio.create_task(volumes.run())
    report = await volumes.reports.wait_update()
    running.cancel()
    await asyncio.wait([running])

    assert report == VolumeReport(mounted=("a.v1",))
