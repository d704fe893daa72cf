"""Tests driver programs that hang or are broken, on real hosts."""

import json
import time
from collections.abc import Iterator

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service
from warren.model.tasks import TaskState, TaskStatus

from tests.harness.commands import run
from tests.harness.shared import FLEET, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support import volume_drivers
from tests.hosts.support.volume_drivers import (
    DIRECTORY,
    LOCAL_DRIVER,
    MOUNT_TMPFS,
    apply_service,
    create,
    install,
    wait_available,
)
from tests.hosts.support.volumes import MINUTE


@pytest.fixture(autouse=True)
def clean_up(client: Client) -> Iterator[None]:
    yield
    volume_drivers.remove_all(client)


def status_of(client: Client, name: str) -> TaskStatus | None:
    return next((task.status for task in client.get_service(name).tasks), None)


def shows(client: Client, name: str, text: str) -> bool:
    return any(text in task.status.message for task in client.get_service(name).tasks)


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
