"""Tests preemption on a real host that has no free capacity."""

import uuid
from collections.abc import Iterator
from datetime import timedelta

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model.services import (
    Placement,
    Priority,
    ResourceReservations,
    Resources,
    ServiceSpec,
)
from warren.model.tasks import TaskState

from tests.harness.shared import REGISTRY

MINUTE = timedelta(minutes=1)
NODE = "m2"
FIELDS = ("image", "replicas", "priority", "preempts", "placement", "resources")


@pytest.fixture
def names(client: Client) -> Iterator[tuple[str, str]]:
    """Yields two service names, and removes the services afterwards."""
    suffix = uuid.uuid4().hex[:6]
    names = (f"batch-{suffix}", f"checkout-{suffix}")
    yield names
    for name in names:
        client.delete_service(name)
    for name in names:
        wait_service_gone(client, name, timeout=MINUTE)


def test_a_high_priority_task_preempts_and_the_plan_names_the_victim(
    client: Client, names: tuple[str, str]
) -> None:
    """Two tasks fill the node. One is preempted and stays pending until there is capacity."""
    batch, checkout = names
    (memory,) = (
        each.node.description.memory for each in client.list_nodes() if each.node.spec.name == NODE
    )
    common = {
        "image": f"{REGISTRY}/hello:1",
        "placement": Placement(constraints=(f"node.name == {NODE}",)),
        "resources": Resources(reservations=ResourceReservations(memory=memory * 2 // 5)),
    }
    low = ServiceSpec(name=batch, replicas=2, priority=Priority.LOW, **common)
    high = ServiceSpec(name=checkout, priority=Priority.HIGH, preempts=True, **common)
    client.apply_service(low, FIELDS)
    wait_service(client, batch, timeout=MINUTE)

    planned = client.apply_service(high, FIELDS, dry_run=True)
    client.apply_service(high, FIELDS)
    wait_service(client, checkout, timeout=MINUTE)

    assert f"preempting {batch}." in str(planned.plan)
    states = {task.status.state for task in client.get_service(batch).tasks[:2]}
    assert states == {TaskState.PENDING, TaskState.RUNNING}
