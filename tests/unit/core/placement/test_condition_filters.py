"""Tests that new tasks avoid nodes with failing conditions, and that running tasks stay."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.placement import scheduler
from warren.core.plans import rollouts
from warren.core.rollouts import contexts, rollout
from warren.model.conditions import NodeCondition
from warren.model.nodes import Node
from warren.model.rollouts import RolloutState, UpdateOrder, UpdatePolicy
from warren.model.services import Priority, ServiceMode
from warren.model.tasks import TaskState
from warren.state.commands import SetNodeConditions
from warren.testing.builders import (
    a_condition,
    a_mount,
    a_node,
    a_service,
    a_state,
    a_task,
    a_volume,
    an_update,
    at,
)

from tests.unit.core.rollout_kit import World, of

BLOCKING = ("runtime", "disk", "mesh", "balancer", "dns")
FULL = a_condition("disk", "failing", "it is full")


def node_with(name: str, *conditions: NodeCondition) -> Node:
    return replace(a_node(name), conditions=conditions)


def world(*nodes: Node, **spec: Any) -> World:
    """Returns a cluster that has been up for a while and has placed the service web."""
    volumes = [a_volume(node="w1")]
    made = World(a_state(nodes=nodes, services=[a_service(**spec)], volumes=volumes), 100)
    made.run()
    return made


def report(made: World, node: str, *conditions: NodeCondition) -> None:
    made.apply(SetNodeConditions(node_id=node, conditions=conditions))
    made.run()


def places(made: World) -> list[str]:
    """Returns the node of each desired task, or the reason why it has none."""
    return sorted(t.node_id or t.status.message for t in made.state.tasks.values() if t.wanted)


@pytest.mark.parametrize("state", ["failing", "starting"])
@pytest.mark.parametrize("subsystem", BLOCKING)
def test_new_tasks_go_to_the_other_node(subsystem: str, state: str) -> None:
    made = world(node_with("w1", a_condition(subsystem, state)), a_node("w2"), replicas=2)

    assert places(made) == ["w2", "w2"]


@pytest.mark.parametrize("condition", [a_condition("ingress", "failing"), a_condition("mesh")])
def test_a_failing_ingress_and_a_working_subsystem_block_nothing(condition: NodeCondition) -> None:
    assert places(world(node_with("w1", condition), a_node("w2"), replicas=2)) == ["w1", "w2"]


def test_a_pending_task_says_why_and_is_placed_after_a_recovery() -> None:
    starting = node_with("w3", a_condition("mesh", "starting"))
    made = world(node_with("w1", FULL), node_with("w2", FULL), starting, replicas=1)
    waiting = places(made)

    report(made, "w2", a_condition("disk"))

    assert waiting == [
        "no suitable node (3 nodes): 2 have a full or failing disk, 1 is still starting"
    ]
    assert places(made) == ["w2"]


@pytest.mark.parametrize("spec", [{"replicas": 2}, {"mode": ServiceMode.GLOBAL}])
def test_running_tasks_stay(spec: dict[str, Any]) -> None:
    made = world(a_node("w1"), a_node("w2"), **spec)
    before = made.state.tasks

    report(made, "w1", *(a_condition(each, "failing") for each in BLOCKING))

    assert made.state.tasks == before


def test_a_global_service_waits_for_the_node() -> None:
    made = world(node_with("w1", FULL), a_node("w2"), mode=ServiceMode.GLOBAL)
    waiting = places(made)

    report(made, "w1", a_condition("disk"))

    assert (waiting, places(made)) == (["w1 has a full or failing disk", "w2"], ["w1", "w2"])


def test_a_task_with_a_volume_waits_for_its_node() -> None:
    made = world(node_with("w1", FULL), a_node("w2"), replicas=1, mounts=(a_mount(),))

    assert places(made) == ["volume data is on w1, which has a full or failing disk"]


@pytest.mark.parametrize(
    "spec", [{"mode": ServiceMode.GLOBAL}, {"replicas": 1, "mounts": (a_mount(),)}]
)
def test_a_task_that_has_no_other_node_starts_without_dns(spec: dict[str, Any]) -> None:
    assert places(world(node_with("w1", a_condition("dns", "failing")), **spec)) == ["w1"]


def test_no_task_is_preempted_on_a_node_that_cannot_start_another() -> None:
    services = [a_service(replicas=1, priority=Priority.HIGH), a_service("db", replicas=1)]
    running = a_task(1, "w1", service="db")
    state = a_state(nodes=[node_with("w1", FULL)], services=services, tasks=[running])
    made = World(state, 100)

    made.run()

    assert places(made) == ["every node has a full or failing disk (1 of 1)", "w1"]


@pytest.mark.parametrize("booted", [0, 3600], ids=["new", "rebooted without being marked as down"])
def test_a_cluster_that_comes_up_waits_for_nodes_that_are_starting(booted: int) -> None:
    nodes = [
        node_with(name, replace(a_condition("mesh", state), since=at(booted)))
        for name, state in (("w1", "ok"), ("w2", "starting"))
    ]
    made = World(a_state(nodes=nodes, services=[a_service(replicas=2)]), booted + 1)
    made.run()
    waiting = places(made)

    report(made, "w2", a_condition("mesh"))

    assert (waiting, places(made)) == ([scheduler.STARTUP_MESSAGE] * 2, ["w1", "w2"])


def test_a_stop_first_update_keeps_the_old_task_until_the_new_one_can_start() -> None:
    policy = UpdatePolicy(order=UpdateOrder.STOP_FIRST, monitor=timedelta())
    web, old = an_update(replicas=1, update=policy), a_task(1, "w1")
    made = World(a_state(nodes=[node_with("w1", FULL)], services=[web], tasks=[old]), 10)
    plan = rollouts.plan_rollout(made.state, "web", at(10))

    made.run()
    tasks = made.state.tasks_of("web")
    step = rollout.next_step(
        contexts.build(made.state, made.state.services["web"], tasks, made.now)
    )
    report(made, "w1", a_condition("disk"))

    assert [(task.wanted, task.status.state) for task in tasks] == [(True, TaskState.RUNNING)]
    assert step.waits_for.endswith("web.1 cannot be replaced: w1 has a full or failing disk")
    assert (plan.blocks, plan.room) == (
        (step.waits_for,),
        "no node is eligible for its tasks: not enough",
    )
    assert of(made.state).state is RolloutState.COMPLETE


def test_a_plan_skips_an_empty_node_that_is_failing() -> None:
    nodes = [node_with("w1", FULL), a_node("w2")]
    state = a_state(nodes=nodes, services=[an_update(replicas=1)], tasks=[a_task(1, "w2")])

    plan = rollouts.plan_rollout(state, "web", at(10))

    assert [(m.from_node, m.node) for step in plan.steps for m in step.moves] == [("w2", "w2")]
