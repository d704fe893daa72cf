"""Tests which tasks are preempted for a task that cannot be placed."""

from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given, settings
from warren.core.base.decisions import Decision
from warren.core.placement import scheduler
from warren.core.reconcile import reconcile
from warren.model.nodes import Node
from warren.model.rollouts import UpdatePolicy
from warren.model.services import (
    Bytes,
    Priority,
    ResourceReservations,
    Resources,
    RestartCondition,
    RestartPolicy,
    Service,
    ServiceMode,
)
from warren.model.tasks import DesiredState, Preemption, Task, TaskState
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import AssignTask, Batch, SetPreemption, SetTaskDesired, SetTaskStatus
from warren.testing import invariants
from warren.testing.builders import (
    GIB,
    a_mount,
    a_node,
    a_service,
    a_state,
    a_task,
    a_volume,
    an_update,
    at,
    counting_ids,
)

from tests.unit.strategies import states

TWO = (a_node("w1"), a_node("w2"))
WEB = a_task(1, created_at=at(50))


def reserving(gib: float) -> Resources:
    return Resources(reservations=ResourceReservations(memory=Bytes(int(gib * GIB))))


def high(gib: float = 2, **values: Any) -> Service:
    given = {"priority": Priority.HIGH, "preempts": True, "resources": reserving(gib)}
    return a_service(**{**given, **values})


def low(gib: float = 3, **values: Any) -> Service:
    given = {"priority": Priority.LOW, "resources": reserving(gib), "replicas": 2}
    return a_service("batch", **{**given, **values})


def batch(slot: int, node: str, **values: Any) -> Task:
    return a_task(slot, node, service="batch", **values)


BOTH_FULL = (batch(1, "w1"), batch(2, "w2"))


def victims(*services: Service, tasks: tuple[Task, ...] = BOTH_FULL, **values: Any) -> set[str]:
    """Returns the tasks that are stopped to make room for the pending task."""
    nodes: tuple[Node, ...] = values.pop("nodes", TWO)
    state = a_state(nodes=nodes, services=services, tasks=[WEB, *tasks], **values)
    commands = scheduler.decide(state, at(100)).commands
    return {each.task_id for each in commands if isinstance(each, SetTaskDesired)}


def test_a_task_preempts_a_lower_priority_task_which_drains() -> None:
    state = a_state(nodes=TWO, services=[high(), low()], tasks=[WEB, *BOTH_FULL])

    decision = scheduler.decide(state, at(100))

    message = "preempting batch.1 on w1: waiting for it to stop"
    pending = state.tasks[WEB.id].status
    assert decision == Decision(
        commands=(
            SetPreemption(
                task_id=WEB.id,
                preemption=Preemption(at=at(100), node_id="w1", victims=("batch-1-r1",)),
            ),
            SetTaskDesired(task_id="batch-1-r1", desired=DesiredState.DRAINING, now=at(100)),
            SetTaskStatus(task_id=WEB.id, status=replace(pending, message=message)),
        )
    )


def test_the_freed_room_is_reserved_for_the_preemptor() -> None:
    state = a_state(nodes=TWO, services=[high(), low(), a_service("new")], tasks=[WEB, *BOTH_FULL])
    state, _ = apply(state, Batch(commands=scheduler.decide(state, at(100)).commands))
    small = a_task(1, service="new", spec=a_service("new", resources=reserving(1)).spec)
    small = replace(small, template=replace(small.template, resources=reserving(1)))
    waiting = replace(state, tasks={**state.tasks, small.id: small})
    victim = state.tasks["batch-1-r1"]
    ended = replace(victim, status=replace(victim.status, state=TaskState.STOPPED))
    free = replace(waiting, tasks={**waiting.tasks, ended.id: ended})

    before, after = scheduler.decide(waiting, at(101)), scheduler.decide(free, at(102))

    assert before.commands == (AssignTask(task_id=small.id, node_id="w2", now=at(101)),)
    assert after.commands[0] == AssignTask(task_id=WEB.id, node_id="w1", now=at(102))


@pytest.mark.parametrize(
    "services",
    [
        (high(preempts=False), low()),
        (high(priority=Priority.LOW), low()),
        (high(), low(priority=Priority.HIGH)),
        (high(), low(update=UpdatePolicy(min_healthy="2"))),
        (high(), low(update=UpdatePolicy(min_healthy="100%"))),
        (high(), low(restart=RestartPolicy(condition=RestartCondition.ON_FAILURE))),
        (high(), low(mode=ServiceMode.GLOBAL)),
        (high(), low(mounts=(a_mount(),))),
        (high(), an_update("batch", priority=Priority.LOW, resources=reserving(3), replicas=2)),
        (high(5), low()),
    ],
    ids=[
        *(
            "off by default",
            "same priority",
            "both are high",
            "min_healthy",
            "min_healthy as share",
        ),
        *("work that ends", "global", "writes to a volume", "rollout", "too large for any node"),
    ],
)
def test_nothing_is_preempted(services: tuple[Service, ...]) -> None:
    assert victims(*services, volumes=[a_volume(shared=True)]) == set()


def test_preempts_only_as_many_as_min_healthy_allows() -> None:
    services = high(4), low(2, replicas=4, update=UpdatePolicy(min_healthy="3"))
    tasks = tuple(batch(slot, f"w{1 + slot % 2}") for slot in (1, 2, 3, 4))

    assert victims(*services, tasks=tasks) == set()


def test_chooses_the_node_with_the_fewest_victims() -> None:
    tasks = batch(1, "w1"), batch(2, "w1"), batch(3, "w1"), a_task(1, "w2", service="large")
    large = a_service("large", priority=Priority.NORMAL, resources=reserving(3))

    assert victims(high(3), low(1), large, tasks=tasks) == {"large-1-r1"}


def test_an_unnecessary_victim_is_spared() -> None:
    """The less important task is considered first, but does not free enough."""
    small, large = low(0.5), a_service("large", resources=reserving(3))
    tasks = batch(1, "w1"), a_task(1, "w1", service="large")

    assert victims(high(3), small, large, tasks=tasks, nodes=TWO[:1]) == {"large-1-r1"}


def test_two_tasks_share_the_room_of_a_large_victim() -> None:
    tasks = batch(1, "w1"), batch(2, "w2"), a_task(2, created_at=at(51))

    assert victims(high(1.5, replicas=2), low(4), tasks=tasks) == {"batch-1-r1"}


def test_a_service_is_read_once_however_many_of_its_tasks_are_pending(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A lookup takes time proportional to the size of the service."""
    waiting = [a_task(slot, created_at=at(50)) for slot in range(1, 21)]
    services = [high(replicas=20), low(priority=Priority.HIGH)]
    state = a_state(nodes=TWO, services=services, tasks=[*waiting, *BOTH_FULL])
    looks: list[str] = []
    tasks_of = ClusterState.tasks_of

    def look(state: ClusterState, service: str) -> tuple[Task, ...]:
        looks.append(service)
        return tasks_of(state, service)

    monkeypatch.setattr(ClusterState, "tasks_of", look)
    scheduler.decide(state, at(100))

    assert looks == ["web"]


def test_a_global_task_preempts_on_its_own_node() -> None:
    web = replace(WEB, node="w2", slot=2)
    services = [high(mode=ServiceMode.GLOBAL), low()]
    state = a_state(nodes=TWO, services=services, tasks=[web, *BOTH_FULL])

    commands = scheduler.decide(state, at(100)).commands

    assert [c.task_id for c in commands if isinstance(c, SetTaskDesired)] == ["batch-2-r1"]


def test_a_slot_that_has_a_task_does_not_preempt_for_its_next_revision() -> None:
    tasks = (*BOTH_FULL, a_task(1, "w1", id="web-1-old"))

    assert victims(high(), low(), tasks=tasks) == set()


def test_tries_again_after_ten_minutes() -> None:
    last = Preemption(at=at(0), node_id="w1", victims=("gone",))
    web = replace(WEB, preemption=last)
    state = a_state(nodes=TWO, services=[high(), low()], tasks=[web, *BOTH_FULL])

    early, late = scheduler.decide(state, at(599)), scheduler.decide(state, at(600))

    assert early.wake_at == at(600)
    assert [type(command) for command in early.commands] == [SetTaskStatus]
    assert SetPreemption in [type(command) for command in late.commands]


def test_a_victim_that_was_never_stopped_is_stopped_immediately() -> None:
    """The previous leader failed between the two commands."""
    web = replace(WEB, preemption=Preemption(at=at(99), node_id="w1", victims=("batch-1-r1",)))
    state = a_state(nodes=TWO, services=[high(), low()], tasks=[web, *BOTH_FULL])

    commands = scheduler.decide(state, at(100)).commands

    assert SetTaskDesired(task_id="batch-1-r1", desired=DesiredState.DRAINING, now=at(100)) in (
        commands
    )


def test_the_highest_priority_pending_task_is_placed_first() -> None:
    """A task that an important task depends on is also placed first."""
    services = [high(3, preempts=False), low(3, replicas=1)]
    tasks = [WEB, batch(1, "", created_at=at(1))]
    state = a_state(nodes=TWO[:1], services=services, tasks=tasks)

    assert scheduler.decide(state, at(100)).commands[0] == AssignTask(
        task_id=WEB.id, node_id="w1", now=at(100)
    )


@settings(max_examples=150)
@given(states())
def test_any_state_converges(state: ClusterState) -> None:
    levels = {"web": Priority.HIGH, "db": Priority.LOW}
    services = {
        name: replace(each, spec=replace(each.spec, priority=levels[name], preempts=True))
        for name, each in state.services.items()
    }
    state = replace(state, services=services)
    new_id, contacts = counting_ids(), {"w1": at(0), "w2": at(0), "w3": at(0)}

    for _ in range(4):
        commands = reconcile(state, at(0), new_id, contacts).commands
        state, _ = apply(state, Batch(commands=commands))

    assert reconcile(state, at(0), new_id, contacts).commands == ()
    assert invariants.check_reconciled(state) == ()
