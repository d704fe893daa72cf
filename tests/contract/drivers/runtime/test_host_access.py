"""Tests host networking, extra groups and device directories in real containers."""

import os
import socket
import stat
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from warren.drivers.runtime.containerd import Containerd
from warren.drivers.runtime.protocols import Runtime
from warren.model.errors import DriverError
from warren.model.security import Device, Security
from warren.model.services import NetworkMode

from tests.contract.drivers.runtime.test_security import words
from tests.contract.support.start_requests import a_start_request

MESH = "10.86.0.7"


def own_namespace() -> str:
    return str(Path("/proc/thread-self/ns/net").readlink())


@pytest.fixture
def device_directory() -> Iterator[Path]:
    """Provides a directory like /dev/dri: two devices, and a directory with a link to one."""
    with tempfile.TemporaryDirectory(dir="/dev") as name:
        directory = Path(name)
        for device in ("card0", "renderD128"):
            os.mknod(directory / device, stat.S_IFCHR | 0o660, Path("/dev/zero").stat().st_rdev)
        (directory / "by-path").mkdir()
        (directory / "by-path/pci-card").symlink_to("../card0")
        yield directory


async def test_a_task_gets_all_devices_of_a_directory(
    real_runtime: Containerd, log_dir: Path, device_directory: Path
) -> None:
    devices = (Device(path=str(device_directory), target="/dev/dri"),)

    started = await real_runtime.start(a_start_request(log_dir, security=Security(devices=devices)))

    script = "ls /dev/dri; head -c 3 /dev/dri/renderD128 | wc -c"
    assert await words(real_runtime, started, script) == ["card0", "renderD128", "3"]


@pytest.mark.usefixtures("each_oci_runtime")
async def test_a_task_has_its_extra_groups(real_runtime: Containerd, log_dir: Path) -> None:
    security = Security(groups=("staff", "993"))

    started = await real_runtime.start(a_start_request(log_dir, user="app", security=security))

    main = await words(real_runtime, started, "grep Groups: /proc/1/status")
    assert {"50", "993"} <= set(main)
    assert set(await words(real_runtime, started, "id -G")) == {"1234", "50", "993"}


async def test_a_group_that_the_image_lacks_is_named(runtime: Runtime, log_dir: Path) -> None:
    request = a_start_request(log_dir, security=Security(groups=("44", "video")))

    with pytest.raises(DriverError, match="group video is not in the image's /etc/group"):
        await runtime.start(request)

    assert await runtime.instances() == ()


async def test_a_task_in_the_host_network_has_the_nodes_address(
    runtime: Runtime, log_dir: Path
) -> None:
    request = replace(a_start_request(log_dir, network_mode=NetworkMode.HOST), node_address=MESH)

    started = await runtime.start(request)

    assert [started.address, *(each.address for each in await runtime.instances())] == [MESH] * 2


@pytest.mark.usefixtures("each_oci_runtime")
async def test_a_task_in_the_host_network_shares_its_namespace_but_not_its_resolver(
    real_runtime: Containerd, log_dir: Path
) -> None:
    request = replace(
        a_start_request(log_dir, network_mode=NetworkMode.HOST),
        node_address=MESH,
        dns_servers=("10.88.1.1",),
        dns_domain="warren.internal",
    )

    started = await real_runtime.start(request)

    script = "readlink /proc/self/ns/net; hostname; hostname -i; grep nameserver /etc/resolv.conf"
    expected = [own_namespace(), socket.gethostname(), MESH, "nameserver", "10.88.1.1"]
    assert await words(real_runtime, started, script) == expected
