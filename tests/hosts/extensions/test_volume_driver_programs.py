"""Tests driver programs on real hosts through installation, a move and a reboot."""

import json
import os
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from warren.client import volumes
from warren.client.client import Client
from warren.client.waits import wait_service
from warren.model.errors import WarrenError

from tests.harness.commands import changed_hosts, run
from tests.harness.shared import on_host
from tests.harness.waiting import wait_until
from tests.hosts.support import volume_drivers
from tests.hosts.support.tasks import run_in_task, wait_connected
from tests.hosts.support.volume_drivers import (
    DIRECTORY,
    LOCAL_DRIVER,
    MOUNT_TMPFS,
    WORKERS,
    apply_service,
    create,
    install,
    wait_available,
)
from tests.hosts.support.volumes import MINUTE, node_of, remove_service

Playbook = Callable[..., subprocess.CompletedProcess[str]]


@pytest.fixture(autouse=True)
def clean_up(client: Client) -> Iterator[None]:
    yield
    volume_drivers.remove_all(client)


@pytest.fixture
def attach_disk(tmp_path: Path) -> Iterator[Callable[[str], None]]:
    """Yields a function that mounts the same disk at /mnt/shared on a host."""
    run("mkfs.ext4", "-q", str(tmp_path / "disk"), "32M")
    device = run("losetup", "--find", "--show", str(tmp_path / "disk")).stdout.strip()
    number = Path(device).stat().st_rdev

    def attach(host: str) -> None:
        node = f"mknod /dev/shared b {os.major(number)} {os.minor(number)}"
        on_host(host, f"rm -f /dev/shared; {node}; mount -o X-mount.mkdir /dev/shared /mnt/shared")

    yield attach
    run("losetup", "--detach", device)


def test_site_installs_a_driver_whose_data_survives_a_move_and_a_reboot(
    client: Client,
    playbook: Playbook,
    fleet: Callable[..., str],
    attach_disk: Callable[[str], None],
    tmp_path: Path,
) -> None:
    def site(drivers: object, *options: str) -> subprocess.CompletedProcess[str]:
        variables = json.dumps({"warren_volume_drivers": drivers})
        only = ("--limit", ",".join(WORKERS), "--tags", "volume_drivers")
        return playbook("site.yml", *only, "-e", variables, *options)

    def changes(drivers: object, *options: str) -> dict[str, int]:
        done = site(drivers, *options)
        assert done.returncode == 0, done.stdout[-3000:] + done.stderr
        return {host: changed_hosts(done.stdout)[host] for host in WORKERS}

    def read() -> str:
        try:
            return run_in_task(client, "driven", "busybox cat /data/row")
        except WarrenError:
            return ""

    (tmp_path / "shared.sh").write_text(volume_drivers.documented_driver())
    drivers = {"shared": {"src": str(tmp_path / "shared.sh")}}
    for host in WORKERS:
        attach_disk(host)
    worker = on_host("w1", "systemctl show -P MainPID warren-worker")

    assert changes(drivers, "--check") == {"w1": 1, "w2": 1}
    assert on_host("w1", f"ls -A {DIRECTORY} 2> /dev/null || true") == ""
    assert changes(drivers) == {"w1": 1, "w2": 1}
    assert changes(drivers) == {"w1": 0, "w2": 0}
    wait_available(client, "shared", *WORKERS)
    assert on_host("w1", "systemctl show -P MainPID warren-worker") == worker
    checked = on_host("w1", f"warren volume check-driver {DIRECTORY}/shared 2>&1 || true")
    assert checked.endswith("10 passed, 0 failed\n"), checked

    create(client, "driven", "shared", "w1")
    wait_service(client, "driven", timeout=MINUTE)
    run_in_task(client, "driven", "echo kept > /data/row")
    apply_service(client, "driven", "w2", volume="driven")
    wait_service(client, "driven", timeout=MINUTE)
    wait_connected(client, "driven")
    assert (node_of(client, "driven"), read()) == ("w2", "kept")
    wait_until(lambda: "/drivers/shared/" not in on_host("w1", "cat /proc/mounts"), seconds=10)

    fleet("kill", "w2")
    fleet("start", "w2")
    attach_disk("w2")
    wait_until(lambda: read() == "kept", seconds=90)

    assert "w2 has mounted volumes of shared" in site({}).stdout
    remove_service(client, "driven")
    volumes.remove(client, "driven")
    assert on_host("w2", "ls /mnt/shared") == "lost+found\n"
    install("w2", "by-hand", LOCAL_DRIVER % MOUNT_TMPFS)
    assert changes({}) == {"w1": 0, "w2": 1}
    assert on_host("w2", f"ls -A {DIRECTORY}") == "by-hand\n"
