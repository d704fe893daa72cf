"""Tests that a node with a full disk reports it and gets no new tasks until space is freed."""

from collections.abc import Iterator
from datetime import timedelta

import pytest
from warren.client.client import Client
from warren.client.readiness import node_readiness
from warren.client.waits import wait_service, wait_service_gone
from warren.model.conditions import ConditionState
from warren.model.errors import WaitFailed
from warren.model.services import Placement, ServiceSpec

from tests.harness.shared import REGISTRY, on_host
from tests.harness.waiting import wait_until

MINUTE = timedelta(minutes=1)
NODE = "w2"
SERVICE = "waits-for-room"
LOGS = "/var/log/warren/tasks"


@pytest.fixture(autouse=True)
def clean_up(client: Client) -> Iterator[None]:
    yield
    on_host(NODE, f"if mountpoint -q {LOGS}; then umount --lazy {LOGS}; fi")
    client.delete_service(SERVICE)
    wait_service_gone(client, SERVICE, timeout=MINUTE)
    node_readiness.wait_ready(client, NODE, timeout=MINUTE, conditions=True)


def failing(client: Client) -> list[str]:
    conditions = client.get_node(NODE).node.conditions
    return [each.subsystem.value for each in conditions if each.state is ConditionState.FAILING]


def test_a_node_with_a_full_disk_gets_no_task_until_it_has_room(client: Client) -> None:
    node_readiness.wait_ready(client, NODE, timeout=MINUTE, conditions=True)
    spec = ServiceSpec(
        name=SERVICE,
        image=f"{REGISTRY}/hello:1",
        placement=Placement(constraints=(f"node.name == {NODE}",)),
        stop_grace_period=timedelta(seconds=1),
    )

    on_host(
        NODE,
        f"mkdir -p {LOGS} && mount -t tmpfs -o size=1M full {LOGS} && fallocate -l 1M {LOGS}/x",
    )
    wait_until(lambda: failing(client) == ["disk"], seconds=60)
    with pytest.raises(WaitFailed, match=f"node {NODE}: .* disk is failing: .* {LOGS} is full"):
        node_readiness.wait_ready(client, NODE, timeout=timedelta(), conditions=True)

    client.apply_service(spec, ("image", "placement", "stop_grace_period"))
    wait_until(
        lambda: any(
            "has a full or failing disk" in task.status.message
            for task in client.get_service(SERVICE).tasks
        ),
        seconds=30,
    )

    on_host(NODE, f"umount --lazy {LOGS}")
    wait_service(client, SERVICE, timeout=MINUTE)
    assert failing(client) == []
