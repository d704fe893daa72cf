"""Tests that the size of `/dev/shm` is enforced in a real container with any kind of sandbox."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import pytest
from warren.drivers.host import commands
from warren.drivers.host.host_mounts import SystemMounts
from warren.drivers.volumes.protocols import MountDrivers
from warren.model.services import MountSpec
from warren.model.units import Bytes
from warren.model.volumes import MountKind
from warren.worker.tasks.volumes import VolumeManager

from tests.contract.drivers.runtime import test_reserve
from tests.contract.support import namespaces
from tests.contract.support.private_containerd import PrivateContainerd

SIZE = Bytes(3 * 2**20)
TMPFS = MountSpec(type=MountKind.TMPFS, target="/dev/shm")
FILL = (
    "busybox dd if=/dev/zero of=/dev/shm/full bs=1M count=4 2>/dev/null;"
    " busybox stat -c %s /dev/shm/full; busybox stat -c %a /dev/shm"
)


def volumes_of(containerd: PrivateContainerd, directory: Path) -> VolumeManager:
    """Returns a volume manager that mounts in containerd's mount namespace, which cleans up on
    exit.
    """
    (pid,) = namespaces.processes_with(f"{containerd.directory}/config.toml")

    async def run(command: Sequence[str]) -> tuple[int, str, str]:
        return await commands.run(("nsenter", "--mount", f"--target={pid}", *command))

    mounts = SystemMounts(run, systemd=False)
    drivers = MountDrivers(volumes={}, mounts=mounts, mounts_dir=directory / "mounts")
    return VolumeManager(drivers, "n1", directory / "volumes.json")


@pytest.mark.usefixtures("real_runtime")
@pytest.mark.parametrize("from_reserve", [False, True])
@pytest.mark.parametrize(
    ("template", "mode"),
    [
        ({"shm_size": SIZE}, "1777"),
        ({"mounts": (replace(TMPFS, size=SIZE),)}, "1777"),
        ({"mounts": (replace(TMPFS, mode="0770"),), "shm_size": SIZE}, "770"),
    ],
)
async def test_a_task_cannot_write_more_than_the_size(
    containerd: PrivateContainerd, tmp_path: Path, from_reserve: bool, template: dict, mode: str
) -> None:
    runtime = test_reserve.a_worker(containerd)
    reserve = await test_reserve.fill(runtime, containerd, size=int(from_reserve))
    order = test_reserve.order(tmp_path / "logs", **template)
    mounts = await volumes_of(containerd, tmp_path).place(order.task, 0)

    started = await runtime.start(replace(order, mounts=mounts))
    seen = await test_reserve.seen_inside(runtime, started, FILL)
    await runtime.close()

    assert (started.sandbox_id in reserve) == from_reserve
    assert seen.split() == [str(SIZE), mode]
