"""Tests services on real hosts while a node is drained and reactivated."""

import subprocess
import uuid
from collections.abc import Callable, Iterator
from datetime import timedelta

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model.nodes import Availability, NodeSpec
from warren.model.services import Placement, ServiceMode, ServiceSpec

from tests.harness.shared import REGISTRY
from tests.harness.waiting import wait_until

MINUTE = timedelta(minutes=1)
NODES = {"m1", "m2", "m3", "w1", "w2"}


@pytest.fixture
def pair(client: Client) -> Iterator[str]:
    """Yields the name of a temporary service that has one task on each of two nodes."""
    name = f"pair-{uuid.uuid4().hex[:6]}"
    placement = Placement(constraints=("node.name in m1, m2",))
    spec = ServiceSpec(name=name, image=f"{REGISTRY}/hello:1", replicas=2, placement=placement)
    client.apply_service(spec, ("image", "replicas", "placement"))
    wait_service(client, name, timeout=MINUTE)
    yield name
    set_availability(client, "m1", Availability.ACTIVE)
    client.delete_service(name)
    wait_service_gone(client, name, timeout=MINUTE)


@pytest.fixture
def name(client: Client) -> Iterator[str]:
    """Yields the name of a temporary global service, and reactivates w2 afterwards."""
    name = f"everywhere-{uuid.uuid4().hex[:6]}"
    spec = ServiceSpec(
        name=name,
        image=f"{REGISTRY}/hello:1",
        mode=ServiceMode.GLOBAL,
        stop_grace_period=timedelta(seconds=1),
    )
    client.apply_service(spec, ("name", "image", "mode", "stop_grace_period"))
    wait_service(client, name, timeout=MINUTE)
    yield name
    set_availability(client, "w2", Availability.ACTIVE)
    client.delete_service(name)
    wait_service_gone(client, name, timeout=MINUTE)


def set_availability(client: Client, node: str, availability: Availability) -> None:
    client.apply_node(node, NodeSpec(name=node, availability=availability), ("availability",))


def places(client: Client, name: str) -> list[tuple[str, str]]:
    """Returns the name and node of each running task."""
    view = client.get_service(name)
    pairs = zip(view.tasks, view.node_names, strict=True)
    return sorted((task.name, node) for task, node in pairs if task.wanted and task.ready)


def one_each(name: str, nodes: set[str]) -> list[tuple[str, str]]:
    return sorted((f"{name}.{node}", node) for node in nodes)


def test_a_drained_node_has_no_task_until_it_is_reactivated(client: Client, name: str) -> None:
    assert places(client, name) == one_each(name, NODES)

    set_availability(client, "w2", Availability.DRAIN)
    wait_until(lambda: places(client, name) == one_each(name, NODES - {"w2"}), seconds=30)
    set_availability(client, "w2", Availability.ACTIVE)
    wait_until(lambda: places(client, name) == one_each(name, NODES), seconds=30)


def test_a_node_that_returned_gets_its_share_again(
    client: Client, pair: str, playbook: Callable[..., subprocess.CompletedProcess[str]]
) -> None:
    def nodes() -> list[str]:
        return sorted(node for _, node in places(client, pair))

    def is_balanced() -> bool:
        """Runs rebalance.yml, which skips nodes that have only just become ready."""
        done = playbook("rebalance.yml", "-e", "rebalance_budget=9")
        return done.returncode == 0 and nodes() == ["m1", "m2"]

    assert nodes() == ["m1", "m2"]
    set_availability(client, "m1", Availability.DRAIN)
    wait_until(lambda: nodes() == ["m2", "m2"], seconds=30)
    set_availability(client, "m1", Availability.ACTIVE)

    wait_until(is_balanced, seconds=300)
