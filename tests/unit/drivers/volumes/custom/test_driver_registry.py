"""Tests how a worker finds custom drivers, and that a bad one affects only its own volumes."""

import asyncio
import sys
import threading
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import timedelta
from importlib.metadata import EntryPoint
from pathlib import Path

import pytest
from warren.drivers.volumes.custom import registry
from warren.drivers.volumes.custom.entry_points import GROUP
from warren.model.errors import DriverError
from warren.model.volume_drivers import DriverStatus, DriverTraits, NodeVolumeDrivers
from warren.model.volumes import Volume
from warren.testing.builders import a_mount, a_volume
from warren.testing.fake_volumes import FakeVolumes, fake_mount_drivers
from warren.worker.tasks.volumes import VolumeManager

from tests.unit.drivers.volumes.custom.driver_kit import (
    MOUNT,
    TRAITS,
    a_driven_volume,
    a_host,
    a_program,
)
from tests.unit.worker.tasks.test_volumes import a_task_with

TASK = a_task_with(a_mount())
RELEASED = threading.Event()


class Blocking(FakeVolumes):
    async def mount(self, volume: Volume) -> Path:
        RELEASED.wait(20)
        return await super().mount(volume)


def exiting(_: Path) -> None:
    sys.exit(2)


@pytest.fixture(autouse=True)
def poll_quickly(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(registry, "POLL_INTERVAL", timedelta(milliseconds=10))


@asynccontextmanager
async def a_worker(directory: Path, **points: str) -> AsyncIterator[VolumeManager]:
    custom = registry.DriverRegistry(
        directory / "drivers",
        a_host(directory),
        [EntryPoint(name, value, GROUP) for name, value in points.items()],
    )
    drivers = replace(fake_mount_drivers(directory), custom=custom)
    volumes = VolumeManager(drivers, "w1", directory / "holds.json")
    running = asyncio.create_task(volumes.run())
    try:
        yield volumes
    finally:
        running.cancel()
        await asyncio.wait([running])


async def wait_report(
    volumes: VolumeManager, accepts: Callable[[NodeVolumeDrivers], object] = lambda _: True
) -> NodeVolumeDrivers:
    async with asyncio.timeout(20):
        while True:
            report = await volumes.driver_updates.wait_update()
            if not any(each.pending for each in report.custom) and accepts(report):
                return report


async def test_a_program_is_found_repaired_and_removed_without_a_restart(tmp_path: Path) -> None:
    async with a_worker(tmp_path) as volumes:
        program = a_program(tmp_path / "drivers/lvm", describe="echo no pool >&2; exit 1")
        broken = await wait_report(volumes)
        a_program(tmp_path / "drivers/.new").rename(program)
        repaired = await wait_report(volumes)
        program.unlink()
        removed = await wait_report(volumes)

    problem = DriverStatus(name="lvm", problem="describe failed: no pool")
    assert broken == NodeVolumeDrivers(names=("local",), custom=(problem,))
    assert repaired == NodeVolumeDrivers(
        names=("local", "lvm"), custom=(DriverStatus(name="lvm", traits=TRAITS),)
    )
    assert removed == NodeVolumeDrivers(names=("local",))


async def test_a_restarted_worker_has_its_drivers_before_they_have_responded(
    tmp_path: Path,
) -> None:
    a_program(tmp_path / "drivers/lvm")
    a_program(tmp_path / "drivers/slow", describe="sleep 600")

    async with a_worker(tmp_path) as volumes:
        assert volumes.drivers == ("local", "lvm", "slow")
        volumes.learn([a_driven_volume()])
        assert await volumes.place(TASK, 0)


@pytest.mark.parametrize("name", ["local", "nfs", "lvm.sh", "LVM"])
async def test_a_program_with_a_bad_name_is_not_used(tmp_path: Path, name: str) -> None:
    a_program(tmp_path / "drivers" / name)

    async with a_worker(tmp_path) as volumes:
        report = await wait_report(volumes)

    assert report.names == ("local",)
    assert report.custom[0].problem.startswith(f"rename {tmp_path}/drivers/{name}: ")


@pytest.mark.parametrize("traits", [None, DriverTraits(local=False)])
async def test_a_local_driver_is_not_called_for_a_volume_that_is_not_local(
    tmp_path: Path, traits: DriverTraits | None
) -> None:
    """Each node would give the volume's tasks an empty one of its own."""
    a_program(tmp_path / "drivers/lvm")

    async with a_worker(tmp_path) as volumes:
        volumes.learn([replace(a_driven_volume(), traits=traits)])
        with pytest.raises(DriverError, match='"local": true, but volume data was created for'):
            await volumes.place(TASK, 0)


async def test_a_volume_in_use_is_mounted_again_with_its_new_size(tmp_path: Path) -> None:
    a_program(
        tmp_path / "drivers/lvm", mount=f"echo $WARREN_VOLUME_SIZE >> {tmp_path}/log; {MOUNT}"
    )
    traits = DriverTraits(local=True, resizable=True)

    async with a_worker(tmp_path) as volumes:
        for size in ("1", "2"):
            volumes.learn([a_driven_volume(traits=traits, options={"size": size})])
        await volumes.remove(TASK.id)
        await volumes.wait(TASK)
        await volumes.place(TASK, 0)
        before = (tmp_path / "log").read_text()
        volumes.learn([replace(a_driven_volume(traits=traits, options={"size": "3"}), version=2)])
        await volumes.remove(TASK.id)  # Its unmount is queued behind the resize.

    assert (tmp_path / "log").read_text() == f"{before}3\n"


async def test_entry_points_that_cannot_be_loaded_say_why(tmp_path: Path) -> None:
    points = {"missing": "no_such_module:Driver", "exits": f"{__name__}:exiting"}

    async with a_worker(tmp_path, good=f"{__name__}:FakeVolumes", **points) as volumes:
        report = await wait_report(volumes)

    assert report.names == ("good", "local")
    assert "called sys.exit(2)" in report.custom[0].problem
    assert "No module named 'no_such_module'" in report.custom[2].problem


async def test_an_entry_point_that_blocks_delays_only_its_own_volumes(tmp_path: Path) -> None:
    points = {"blocking": f"{__name__}:Blocking", "good": f"{__name__}:FakeVolumes"}

    async with a_worker(tmp_path, **points) as volumes:
        volumes.learn([a_volume(driver="blocking"), a_volume("logs", driver="good")])
        await wait_report(volumes)
        blocked = asyncio.create_task(volumes.place(TASK, 0))
        await volumes.place(a_task_with(a_mount("logs")), 0)
        was_blocked = not blocked.done()
        RELEASED.set()
        await blocked

    assert was_blocked
