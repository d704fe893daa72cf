"""Tests volumes on one node: worker restarts and hangs, drains, and bind mounts."""

import uuid
from collections.abc import Iterator
from datetime import timedelta

import pytest
from warren.client import volumes
from warren.client.client import Client
from warren.client.waits import wait_service
from warren.model.nodes import Availability, NodeSpec
from warren.model.services import MountSpec
from warren.model.volumes import MountKind, VolumeSpec

from tests.harness.shared import on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.tasks import restart_worker, run_in_task
from tests.hosts.support.volumes import (
    FIELDS,
    LOG_LIFECYCLE,
    a_spec,
    deploy,
    lifecycle_log,
    messages,
    node_of,
    remove_service,
    running,
)

MINUTE = timedelta(minutes=1)
NODE = "w2"


@pytest.fixture
def name(client: Client) -> Iterator[str]:
    """Yields a name for a service and a volume, and removes both afterwards."""
    name = f"scratch-{uuid.uuid4().hex[:6]}"
    yield name
    remove_service(client, name)
    volumes.remove(client, name, timeout=MINUTE)


def test_data_survives_kills_updates_and_a_new_service(client: Client, name: str) -> None:
    client.apply_volume(
        VolumeSpec(name=name, node=NODE, uid=7, mode="0750"), ("node", "uid", "mode")
    )
    deploy(client, a_spec(name))
    node = node_of(client, name)
    assert run_in_task(client, name, "busybox stat -c '%a %u' /data") == "750 7"
    run_in_task(client, name, "echo committed > /data/row && busybox sync")
    began = client.get_service(name).tasks[0].status.since

    restart_worker(client, name)
    run_in_task(client, name, "busybox kill -9 1; busybox killall busybox")
    wait_until(lambda: client.get_service(name).tasks[0].status.since > began, seconds=30)
    wait_service(client, name, timeout=MINUTE)
    assert run_in_task(client, name, "busybox cat /data/row") == "committed"

    deploy(client, a_spec(name, env={"A": "1"}))
    assert (node_of(client, name), run_in_task(client, name, "busybox cat /data/row")) == (
        node,
        "committed",
    )

    remove_service(client, name)
    deploy(client, a_spec(name))
    assert (node_of(client, name), run_in_task(client, name, "busybox cat /data/row")) == (
        node,
        "committed",
    )
    view = client.get_volume(name)
    assert (view.volume.node_name, view.services, view.tasks) == (node, (name,), (f"{name}.1",))
    assert view.usage is not None
    assert view.usage.size > 0


def test_a_volume_pins_its_task_to_its_node_and_reports_it(client: Client, name: str) -> None:
    client.apply_volume(VolumeSpec(name=name, node=NODE), ("node",))
    deploy(client, a_spec(name))
    node = node_of(client, name)
    spec = NodeSpec(name=node, availability=Availability.DRAIN)
    applied = client.apply_node(node, spec, ("availability",))
    try:
        assert name in [each.service for each in applied.pinned]
        wanted = f"volume {name} is on {node}, which is draining"
        wait_until(lambda: wanted in messages(client, name), seconds=30)
        # The old task stops, so only its pending successor is left.
        wait_until(lambda: len(running(client, name)) == 1, seconds=60)
        assert messages(client, name) == [wanted]
    finally:
        spec = NodeSpec(name=node, availability=Availability.ACTIVE)
        client.apply_node(node, spec, ("availability",))
    wait_service(client, name, timeout=MINUTE)
    assert node_of(client, name) == node


def test_a_lost_task_stops_before_its_replacement_starts(client: Client, name: str) -> None:
    """The worker hangs, so the cluster considers the task lost while its container keeps
    running.
    """
    client.apply_volume(VolumeSpec(name=name, node=NODE), ("node",))
    spec = a_spec(name, command=LOG_LIFECYCLE, env={"ME": "one"})
    client.apply_service(spec, (*FIELDS, "command"))
    wait_service(client, name, timeout=MINUTE)
    node = node_of(client, name)
    pid = "$(systemctl show -p MainPID --value warren-worker)"

    on_host(node, f"kill -STOP {pid}")
    try:
        wanted = f"volume {name} is on {node}, which is not ready"
        wait_until(lambda: any(wanted in each for each in messages(client, name)), seconds=60)
        assert wanted in client.get_volume(name).trouble
    finally:
        on_host(node, f"kill -CONT {pid}")
    wait_service(client, name, timeout=MINUTE)

    assert (node_of(client, name), lifecycle_log(client, name)) == (
        node,
        ["begin one", "end one", "begin one"],
    )


def test_a_path_that_a_node_allows_is_mounted_there(client: Client, name: str) -> None:
    client.apply_volume(VolumeSpec(name=name, node=NODE), ("node",))
    deploy(client, a_spec(name))
    node = node_of(client, name)
    config, restart = "/etc/warren/warren.toml", "systemctl restart warren-worker"
    on_host(node, "mkdir -p /srv/scratch && echo of-host > /srv/scratch/file")
    on_host(node, f"sed -i 's|^bind_paths = .*|bind_paths = [\"/srv\"]|' {config} && {restart}")
    try:
        bind = MountSpec(
            type=MountKind.BIND, source="/srv/scratch", target="/of-host", read_only=True
        )
        deploy(client, a_spec(name, bind))
        assert run_in_task(client, name, "busybox cat /of-host/file") == "of-host"
        assert run_in_task(client, name, "echo x 2> /dev/null > /of-host/file; echo $?") != "0"
    finally:
        on_host(node, f"sed -i 's|^bind_paths = .*|bind_paths = []|' {config} && {restart}")
        on_host(node, "rm -r /srv/scratch")
