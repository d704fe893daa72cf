"""Tests driver programs on real hosts: installation, moves, reboots, hangs and broken drivers."""

import json
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from conftest import FLEET, changed_hosts, on_host, run, run_in_task, wait_connected, wait_until
from support import volume_drivers
from support.volume_drivers import DIRECTORY, apply_service, install, wait_available
from support.volumes import MINUTE, remove_service
from warren.client import volumes
from warren.client.client import Client
from warren.client.waits import wait_service
from warren.model.errors import WarrenError
from warren.model.tasks import TaskState, TaskStatus
from warren.model.volumes import VolumeSpec

Playbook = Callable[..., subprocess.CompletedProcess[str]]
WORKERS = ("w1", "w2")
LOCAL_DRIVER = """#!/bin/sh
case $1 in
    describe) echo '{"protocol": 1, "local": true}' ;;
    mount) %s; echo "{\\"path\\": \\"$WARREN_VOLUME_DIRECTORY\\"}" ;;
    unmount) umount "$WARREN_VOLUME_DIRECTORY" || true ;;
esac
"""
MOUNT_TMPFS = 'mount -t tmpfs tmpfs "$WARREN_VOLUME_DIRECTORY"'


@pytest.fixture(autouse=True)
def clean_up(client: Client) -> Iterator[None]:
    yield
    on_host("w1", "rm -f /run/storage-is-down")
    for view in client.list_services():
        if view.service.spec.name.startswith("driven"):
            client.delete_service(view.service.spec.name)
    for volume in client.list_volumes():
        if (name := volume.volume.spec.name).startswith("driven"):
            remove_service(client, name)
            volumes.remove(client, name)
    for host in WORKERS:
        on_host(host, f"rm -rf {DIRECTORY}; umount /mnt/shared || true")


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


def status_of(client: Client, name: str) -> TaskStatus | None:
    return next((task.status for task in client.get_service(name).tasks), None)


def shows(client: Client, name: str, text: str) -> bool:
    return any(text in task.status.message for task in client.get_service(name).tasks)


def create(client: Client, name: str, driver: str, node: str) -> None:
    client.apply_volume(VolumeSpec(name=name, driver=driver), ("driver",))
    apply_service(client, name, node, volume=name)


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

    assert changes(drivers, "--check") == {"w1": 2, "w2": 2}
    assert on_host("w1", f"ls -A {DIRECTORY} 2> /dev/null || true") == ""
    assert changes(drivers) == {"w1": 2, "w2": 2}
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
    assert (client.get_service("driven").node_names, read()) == (("w2",), "kept")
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


def test_hanging_mounts_delay_only_their_tasks_and_are_repeated(client: Client) -> None:
    def start_plain(name: str) -> float:
        begin = time.monotonic()
        apply_service(client, name, "w1")
        wait_service(client, name, timeout=MINUTE)
        return time.monotonic() - begin

    hang = f"[ ! -e /run/storage-is-down ] || sleep 3607; {MOUNT_TMPFS}"
    install("w1", "hanging", LOCAL_DRIVER % hang)
    on_host("w1", "touch /run/storage-is-down")
    wait_available(client, "hanging", "w1")
    start_plain("driven-warm")
    before = start_plain("driven-before")
    names = [f"driven-{number}" for number in range(10)]
    for name in names:
        create(client, name, "hanging", "w1")
    wait_until(
        lambda: all(shows(client, n, f"waiting for the mount of volume {n}") for n in names),
        seconds=30,
    )

    during = start_plain("driven-during")
    print(f"a task starts in {before:.2f} s, and in {during:.2f} s while 10 mounts hang")
    assert all(shows(client, name, "waiting for the mount") for name in names)
    on_host("w1", "rm /run/storage-is-down")

    for name in names:
        wait_service(client, name, timeout=2 * MINUTE)
    found = {(s.state, s.failures) for name in names if (s := status_of(client, name))}
    assert found == {(TaskState.RUNNING, 0)}
    assert "sleep 3607" not in on_host("w1", "cat /proc/[0-9]*/cmdline | tr '\\0' ' '")


def test_broken_drivers_say_why_and_start_no_task(client: Client) -> None:
    working = LOCAL_DRIVER % MOUNT_TMPFS
    install("w1", "windows", working.replace("\n", "\r\n"))
    install("w1", "unexecutable", working, mode="0644")
    install("w1", "local", working)
    install("w1", "chatty", "#!/bin/sh\necho hello\n")
    install("w1", "silent", LOCAL_DRIVER % "true")
    install("w1", "forking", LOCAL_DRIVER % f"(trap '' TERM; sleep 3607) & {MOUNT_TMPFS}")
    for name in ("silent", "forking"):
        wait_available(client, name, "w1")
        create(client, f"driven-{name}", name, "w1")

    wait_service(client, "driven-forking", timeout=MINUTE)
    wait_until(lambda: shows(client, "driven-silent", "but nothing is mounted at"), seconds=30)
    node = json.loads(
        run("warren", "node", "inspect", "w1", "--context", FLEET, "-o", "json").stdout
    )

    statuses = node["description"]["custom_volume_drivers"]
    assert {each["name"]: each["problem"] for each in statuses if each.get("problem")} == {
        "chatty": "describe failed: its output is not a JSON object: hello",
        "local": f"rename {DIRECTORY}/local: local is the name of a built-in driver",
        "unexecutable": f"{DIRECTORY}/unexecutable is not executable: run chmod +x",
        "windows": f"{DIRECTORY}/windows has Windows line endings: convert it with dos2unix",
    }
