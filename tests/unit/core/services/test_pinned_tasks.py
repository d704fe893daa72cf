"""Tests that a drain stops the tasks that no other node can run, and waits for all others."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.plans import drain_status
from warren.model.nodes import Availability, PinnedService
from warren.model.rollouts import UpdatePolicy
from warren.model.services import Placement, Port, PortMode
from warren.model.volumes import MountSpec
from warren.state.commands import PutNodeSpec
from warren.testing.builders import a_service, a_state, a_volume

from tests.unit.core.rollout_kit import NODES, World

VOLUME = {"mounts": (MountSpec(source="data", target="/d"),)}
ON_W1 = {"placement": Placement(constraints=("node.name == w1",))}
HOST_PORT = {"ports": (Port(target=80, published=8080, mode=PortMode.HOST),), "replicas": 3}


def a_cluster(**specs: dict[str, Any]) -> World:
    nodes = [
        replace(n, description=replace(n.description, volume_drivers=("local",))) for n in NODES
    ]
    services = [a_service(name, **{"replicas": 1, **spec}) for name, spec in specs.items()]
    world = World(a_state(nodes=nodes, services=services, volumes=[a_volume("data", node="w1")]))
    settle(world)
    return world


def settle(world: World) -> None:
    for _ in range(2):
        world.now += timedelta(minutes=1)  # A task with ports stops after its drain_delay.
        while world.decide() | world.work():
            pass


def nodes_after(world: World, name: str, availability: Availability) -> list[str]:
    """Changes the availability of a node, and returns the nodes of all ready tasks."""
    node = world.state.nodes[name]
    spec = replace(node.spec, availability=availability)
    world.apply(PutNodeSpec(node_id=name, spec=spec, expected_version=node.version))
    settle(world)
    return sorted(task.node_id for task in world.state.tasks.values() if task.ready and task.wanted)


@pytest.mark.parametrize(
    ("spec", "reason", "left"),
    [
        (VOLUME, "volume data is on w1", []),
        (ON_W1, "only w1 meets its placement rules", []),
        (HOST_PORT, "its host port is in use on every other suitable node", ["w2", "w3"]),
    ],
)
def test_a_pinned_task_stops_until_its_node_is_back(
    spec: dict[str, Any], reason: str, left: list[str]
) -> None:
    world = a_cluster(web=spec)

    foreseen = drain_status.pinned_services(world.state, world.state.nodes["w1"])

    assert nodes_after(world, "w1", Availability.DRAIN) == left
    assert nodes_after(world, "w1", Availability.ACTIVE) == ["w1", *left]
    assert foreseen == (PinnedService(service="web", tasks=1, reason=reason),)


def test_a_task_that_is_placed_with_a_pinned_one_stops_too() -> None:
    world = a_cluster(db=VOLUME, web={"placement": Placement(with_=("db",))})

    assert nodes_after(world, "w1", Availability.DRAIN) == []
    assert nodes_after(world, "w1", Availability.ACTIVE) == ["w1", "w1"]


def test_an_explicit_min_healthy_keeps_a_pinned_task() -> None:
    world = a_cluster(web={**VOLUME, "update": UpdatePolicy(min_healthy="1")})

    assert nodes_after(world, "w1", Availability.DRAIN) == ["w1"]
    node = world.state.nodes["w1"]
    assert drain_status.pinned_services(world.state, node) == ()
    assert [each.reason for each in drain_status.remaining_tasks(world.state, node)] == [
        "volume data is on w1, and 1 of 1 tasks are ready (min_healthy is 1)"
    ]


def test_a_task_waits_for_a_suitable_node_that_is_paused() -> None:
    world = a_cluster(web={"placement": Placement(constraints=("node.name != w3",))})
    nodes_after(world, "w2", Availability.PAUSE)

    assert nodes_after(world, "w1", Availability.DRAIN) == ["w1"]
    assert nodes_after(world, "w2", Availability.ACTIVE) == ["w2"]
