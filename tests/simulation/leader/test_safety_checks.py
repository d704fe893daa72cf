"""Tests the simulation's invariants with examples of what they forbid and what they allow."""

from dataclasses import replace
from datetime import timedelta

from warren.model.nodes import Availability
from warren.model.rollouts import CanaryStep, RolloutPhase, Strategy, UpdatePolicy
from warren.model.services import Service
from warren.model.tasks import TaskState
from warren.testing.builders import GIB, a_node, a_node_task, a_service, a_state, a_task, an_update

from tests.simulation.leader import safety
from tests.unit.core.global_kit import GLOBAL, reserving, settled
from tests.unit.core.rollout_kit import a_world

SERVES = a_node_task("w1", spec=an_update(resources=reserving(3 * GIB)).spec)
FAILED = a_node_task("w2", state=TaskState.FAILED, failures=3)
OTHER = a_node_task("w3")


def a_canary_without_room(phase: RolloutPhase = RolloutPhase.STEP) -> Service:
    """Returns a global service whose canary, on the first node, waits for room indefinitely."""
    policy = UpdatePolicy(
        strategy=Strategy.CANARY,
        steps=(CanaryStep(weight=10, manual=True),),
        monitor=timedelta(),
        progress_deadline=timedelta(),
    )
    return an_update(
        mode=GLOBAL,
        resources=reserving(3 * GIB),
        update=policy,
        rollout={"phase": phase, "step": 1, "batch": (1,), "weight": 0, "weight_at": None},
    )


def test_a_node_with_a_failed_task_stays_empty_while_a_canary_waits_for_room() -> None:
    state = settled(a_world(a_canary_without_room(), SERVES, FAILED, OTHER))

    living = [t for t in state.tasks.values() if not t.status.state.terminal]
    assert [(t.name, t.revision, t.status.state) for t in living] == [
        ("web.w1", 1, TaskState.RUNNING),
        ("web.w3", 1, TaskState.RUNNING),
        ("web.w1", 2, TaskState.PENDING),
    ]
    assert list(safety.one_on_each_node(state)) == []


def test_a_node_is_not_empty_for_no_reason_while_a_canary_waits_for_room() -> None:
    state = settled(a_world(a_canary_without_room(), SERVES, FAILED, OTHER))

    tasks = {each: task for each, task in state.tasks.items() if task.node != "w2"}
    broken = safety.one_on_each_node(replace(state, tasks=tasks))

    assert list(broken) == ["web has tasks on ['w1', 'w3'], not on ['w1', 'w2', 'w3']"]


def test_a_node_with_a_failed_task_is_not_empty_once_all_slots_are_replaced() -> None:
    state = settled(a_world(a_canary_without_room(), SERVES, FAILED, OTHER))

    service = a_canary_without_room(RolloutPhase.REPLACE)
    broken = safety.one_on_each_node(replace(state, services={"web": service}))

    assert list(broken) == ["web has tasks on ['w1', 'w3'], not on ['w1', 'w2', 'w3']"]


def test_a_global_task_stays_on_a_drained_node_until_the_others_are_gone() -> None:
    web = a_service(mode=GLOBAL)
    api = a_service("api", replicas=1)
    nodes = [a_node("w1", availability=Availability.DRAIN), a_node("w2")]
    ours = [a_node_task("w1", spec=web.spec), a_node_task("w2", spec=web.spec)]
    stuck = a_task(1, "w1", service="api", spec=api.spec)
    services = [web, api]

    waiting = a_state(nodes=nodes, services=services, tasks=[*ours, stuck])
    gone = a_state(nodes=nodes, services=services, tasks=ours)

    assert list(safety.one_on_each_node(waiting)) == []
    assert list(safety.one_on_each_node(gone)) == ["web has tasks on ['w1', 'w2'], not on ['w2']"]
