"""Tests that every decision keeps enough slots available while a node is drained, with and without
a rollout.
"""

from dataclasses import replace
from datetime import datetime, timedelta

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from warren.core.base.decisions import Decision
from warren.core.reconcile import Reconciliation
from warren.core.services import orchestrator
from warren.model.nodes import Availability
from warren.model.rollouts import UpdateOrder, UpdatePolicy
from warren.model.services import Placement, Service, ServiceMode
from warren.state import commands as c
from warren.state.cluster import ClusterState
from warren.testing.builders import a_job, a_run, a_service, a_task, an_update

from tests.unit.core.rollout_kit import World, a_world


def drain(world: World, node_id: str, deadline: datetime | None = None) -> None:
    node = world.state.nodes[node_id]
    spec = replace(node.spec, availability=Availability.DRAIN)
    command = c.PutNodeSpec(
        node_id=node_id, spec=spec, expected_version=node.version, drain_deadline=deadline
    )
    world.apply(command)


def left_on(world: World, node_id: str) -> list[str]:
    tasks = world.state.tasks_on(node_id)
    return sorted(task.service for task in tasks if not task.status.state.terminal)


def served(state: ClusterState) -> int:
    return len({task.slot for task in state.tasks_of("web") if task.wanted and task.ready})


def a_cluster_of(service: Service, revision: int = 1) -> World:
    """Returns a simulation with two tasks on each of three nodes."""
    tasks = [
        a_task(slot, f"w{1 + slot % 3}", revision=revision, spec=service.spec)
        for slot in range(1, 7)
    ]
    return World(a_world(service, *tasks), 100)


@pytest.mark.parametrize("order", UpdateOrder)
def test_a_drained_node_costs_a_service_no_ready_task(order: UpdateOrder) -> None:
    world = a_cluster_of(a_service(replicas=6, update=UpdatePolicy(order=order)))
    least: list[int] = []
    world.on_decision = lambda _, after: least.append(served(after))

    drain(world, "w1")
    while world.decide() | world.work():
        pass

    assert min(least) == 6
    assert [t for t in world.state.tasks_on("w1") if not t.status.state.terminal] == []


def test_global_services_leave_last() -> None:
    """A node's log shipper must see the last logs of the other tasks."""
    logs = a_service("logs", mode=ServiceMode.GLOBAL)
    web = a_service(replicas=1)
    shipping = [replace(a_task(n, f"w{n}", service="logs"), node=f"w{n}") for n in (1, 2, 3)]
    state = a_world(web, a_task(1, "w1"), *shipping)
    world = World(replace(state, services={"web": web, "logs": logs}), 100)
    kept, left = Reconciliation(), list[list[str]]()

    drain(world, "w1")
    for _ in range(8):
        contacts = dict.fromkeys(world.state.nodes, world.now)
        decision = kept.decide(world.state, world.now, world.new_id, contacts)
        world.apply(c.Batch(commands=decision.commands))
        world.work()
        on = [t.service for t in world.state.tasks_on("w1") if not t.status.state.terminal]
        if on not in left:
            left.append(on)

    assert left == [["logs", "web"], ["logs"], []]


@pytest.mark.parametrize("order", UpdateOrder)
def test_at_its_deadline_a_drain_waits_for_no_replacement(order: UpdateOrder) -> None:
    """A replacement does not fit anywhere, and the service needs all its tasks."""
    placement = Placement(max_per_node=1)
    update = UpdatePolicy(order=order, min_healthy="3")
    service = a_service(replicas=3, update=update, placement=placement)
    tasks = [a_task(slot, f"w{slot}", spec=service.spec) for slot in (1, 2, 3)]
    world = World(a_world(service, *tasks), 100)
    deadline = world.now + timedelta(minutes=10)

    drain(world, "w1", deadline)
    while world.decide() | world.work():
        pass
    before, tasks_of = left_on(world, "w1"), world.state.tasks_of("web")
    decided = orchestrator.decide_service(
        world.state, world.state.services["web"], tasks_of, world.now, world.new_id
    )
    world.now = deadline
    while world.decide() | world.work():
        pass

    assert (before, decided) == (["web"], Decision(wake_at=deadline))
    assert (left_on(world, "w1"), served(world.state)) == ([], 2)


def test_at_its_deadline_a_drain_waits_for_no_job() -> None:
    task = replace(a_task(1, "w1", service="backup"), run=1)
    world = World(a_world(a_job(runs=[a_run(1)]), task), 100)
    deadline = world.now + timedelta(minutes=10)

    drain(world, "w1", deadline)
    while world.decide() | world.work():
        pass
    before = left_on(world, "w1")
    world.now = deadline
    while world.decide() | world.work():
        pass

    assert (before, left_on(world, "w1")) == (["backup"], [])
    assert left_on(world, "w2") + left_on(world, "w3") == ["backup"]


@settings(max_examples=60, deadline=None)
@given(st.integers(0, 12), st.integers(1, 3), st.sampled_from(UpdateOrder), st.integers(3, 5))
def test_a_drain_during_a_rollout_respects_min_healthy(
    decisions: int, parallelism: int, order: UpdateOrder, floor: int
) -> None:
    policy = UpdatePolicy(
        order=order,
        parallelism=str(parallelism),
        min_healthy=str(floor),
        monitor=timedelta(),
    )
    world = a_cluster_of(an_update(replicas=6, update=policy))
    least: list[int] = []
    world.on_decision = lambda _, after: least.append(served(after))

    for _ in range(decisions):
        world.decide()
        world.work()
    drain(world, "w2")
    world.run()
    while world.decide() | world.work():
        pass

    assert min(least) >= floor
    assert served(world.state) == 6
    assert {task.revision for task in world.state.tasks_of("web") if task.wanted} == {2}
    assert [t for t in world.state.tasks_on("w2") if not t.status.state.terminal] == []
