"""Tests volumes on real hosts: persistence, task placement and removal."""

import uuid
from collections.abc import Iterator
from datetime import timedelta

import pytest
from warren.client import volumes
from warren.client.client import Client
from warren.client.waits import wait_service
from warren.model.errors import FailedPrecondition
from warren.model.services import MountSpec, ServiceSpec
from warren.model.tasks import TaskState
from warren.model.units import Bytes
from warren.model.volumes import MountKind, VolumeSpec

from tests.harness.shared import on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.tasks import run_in_task
from tests.hosts.support.volumes import (
    FIELDS,
    IMAGE,
    LOG_LIFECYCLE,
    a_spec,
    deploy,
    lifecycle_log,
    messages,
    node_of,
    remove_service,
)

MINUTE = timedelta(minutes=1)


@pytest.fixture
def name(client: Client) -> Iterator[str]:
    """Yields a name for a service and a volume, and removes both afterwards."""
    name = f"scratch-{uuid.uuid4().hex[:6]}"
    yield name
    remove_service(client, name)
    volumes.remove(client, name, timeout=MINUTE)


def test_an_update_never_has_two_writers(client: Client, name: str) -> None:
    """Each task logs its start and exit in the volume, so an overlap would be visible."""
    client.apply_volume(VolumeSpec(name=name), ())
    spec = a_spec(name, command=LOG_LIFECYCLE)
    for revision in ("1", "2", "3"):
        client.apply_service(
            ServiceSpec(
                name=name,
                image=IMAGE,
                mounts=spec.mounts,
                command=spec.command,
                env={"ME": revision},
            ),
            (*FIELDS, "command"),
        )
        wait_service(client, name, timeout=2 * MINUTE)

    assert lifecycle_log(client, name) == ["begin 1", "end 1", "begin 2", "end 2", "begin 3"]


def test_a_path_that_no_node_allows_is_not_mounted(client: Client, name: str) -> None:
    client.apply_volume(VolumeSpec(name=name), ())
    bind = MountSpec(type=MountKind.BIND, source="/etc", target="/of-host")
    client.apply_service(a_spec(name, bind), FIELDS)

    wanted = "no node lets tasks mount /etc (bind_paths)"
    wait_until(lambda: any(wanted in each for each in messages(client, name)), seconds=30)
    states = [task.status.state for task in client.get_service(name).tasks]
    assert states == [TaskState.PENDING]


def test_a_tmpfs_has_its_size_and_is_empty_after_a_restart(client: Client, name: str) -> None:
    client.apply_volume(VolumeSpec(name=name), ())
    tmpfs = MountSpec(type=MountKind.TMPFS, target="/scratch", size=Bytes(2 * 2**20), mode="0700")
    deploy(client, a_spec(name, tmpfs, shm_size=Bytes(3 * 2**20)))
    node, began = node_of(client, name), client.get_service(name).tasks[0].status.since

    full = "busybox dd if=/dev/zero of=/scratch/x bs=1M count=5 2>&1 | busybox grep -c space"
    assert run_in_task(client, name, full) == "1"
    assert run_in_task(client, name, "busybox stat -c %a /scratch") == "700"
    shared = "busybox df -k /dev/shm | busybox awk 'END {print $2}'"
    assert run_in_task(client, name, shared) == "3072"
    run_in_task(client, name, "busybox kill -9 1; busybox killall busybox")
    wait_until(lambda: client.get_service(name).tasks[0].status.since > began, seconds=30)
    wait_service(client, name, timeout=MINUTE)
    assert run_in_task(client, name, "busybox ls /scratch") == ""

    remove_service(client, name)
    wait_until(lambda: "warren-mounts" not in on_host(node, "cat /proc/mounts"), seconds=30)


def test_only_a_removal_deletes_the_data(client: Client, name: str) -> None:
    client.apply_volume(VolumeSpec(name=name), ())
    deploy(client, a_spec(name))
    run_in_task(client, name, "echo 1 > /data/row")
    view = client.get_volume(name)
    assert view.usage is not None
    node, path = view.volume.node_name, view.usage.path
    assert node == node_of(client, name)

    with pytest.raises(FailedPrecondition, match=f"^volume {name} is used by service {name}$"):
        client.delete_volume(name)
    remove_service(client, name)
    assert "row" in on_host(node, f"ls {path}").split()

    assert volumes.remove(client, name, timeout=MINUTE)
    assert "gone" in on_host(node, f"test -e {path} || echo gone")


def test_a_released_volume_starts_empty_and_the_old_data_remains(client: Client, name: str) -> None:
    client.apply_volume(VolumeSpec(name=name), ())
    deploy(client, a_spec(name))
    run_in_task(client, name, "echo old > /data/row")
    before = client.get_volume(name)
    assert before.usage is not None
    remove_service(client, name)

    client.release_volume(name)
    deploy(client, a_spec(name))

    assert run_in_task(client, name, "busybox ls /data") == ""
    old = on_host(before.volume.node_name, f"cat {before.usage.path}/row")
    assert "old" in old
    on_host(before.volume.node_name, f"rm -r {before.usage.path}")
