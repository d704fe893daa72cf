"""Tests that a restart replaces one task at a time, and waits for each replacement."""

from dataclasses import replace

import pytest
from warren.core.base.decisions import Decision
from warren.core.plans import actions
from warren.core.services import orchestrator
from warren.core.views import object_views
from warren.model.nodes import Availability
from warren.model.tasks import DesiredState, Task, TaskState
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import AssignTask, CreateTask, QueueRestart, ReplaceTask
from warren.testing.builders import (
    NOON,
    a_mount,
    a_node,
    a_service,
    a_state,
    a_task,
    a_volume,
    at,
    counting_ids,
)

RESTART = QueueRestart(service="web", expected_version=0)


def state_with(*tasks: Task) -> ClusterState:
    service = a_service(replicas=max(task.slot for task in tasks))
    return a_state(nodes=(a_node("w1"), a_node("w2")), services=(service,), tasks=tasks)


def queued(task: Task) -> Task:
    return replace(task, restart_queued=True)


def decide(state: ClusterState) -> Decision:
    return orchestrator.decide(state, at(10), counting_ids())


def test_only_one_task_is_replaced_and_an_unready_one_comes_first() -> None:
    failing = a_task(2, "w1", state=TaskState.RESTARTING)
    state, _ = apply(state_with(a_task(1, "w1"), failing, a_task(3, "w2")), RESTART)

    assert decide(state) == Decision(commands=(ReplaceTask(task_id=failing.id),))


@pytest.mark.parametrize(
    "first",
    [
        (replace(queued(a_task(1, "w1")), leaving=True), a_task(1, id="new")),
        (a_task(1, "w1", state=TaskState.STARTING),),
        (a_task(1, "w1", state=TaskState.FAILED),),
        (a_task(1, "w1", desired=DesiredState.DRAINING), a_task(1, "w2", id="new")),
    ],
    ids=["pending", "starting", "failed", "the old task is draining"],
)
def test_the_next_task_waits_for_the_previous_replacement(first: tuple[Task, ...]) -> None:
    assert decide(state_with(*first, queued(a_task(2, "w1")))).commands == ()


def test_a_replacement_that_has_failed_once_must_run_for_a_while() -> None:
    decision = decide(state_with(a_task(1, "w1", failures=1), queued(a_task(2, "w1"))))

    assert (decision.commands, decision.wake_at is not None) == ((), True)


def test_a_task_that_failed_permanently_gets_a_successor() -> None:
    state, _ = apply(state_with(a_task(1, "w1", state=TaskState.FAILED)), RESTART)

    assert [type(each) for each in decide(state).commands] == [CreateTask]


def test_a_task_that_is_placed_later_is_not_restarted() -> None:
    task = a_task(1)
    state, _ = apply(state_with(task), RESTART)

    state, _ = apply(state, AssignTask(task_id=task.id, node_id=a_node("w1").id, now=NOON))

    assert not state.tasks[task.id].restart_queued


def test_a_service_has_not_converged_until_its_restart_ends() -> None:
    state = state_with(a_task(1, "w1"), queued(a_task(2, "w1")))
    service = replace(state.services["web"], vip="10.89.0.2")

    status = object_views.service_status(state, service, tuple(state.tasks.values()))

    assert status.reason == "2 of 2 tasks are running; the restart has 1 task left"


def test_the_plan_of_a_drain_says_that_a_pinned_task_stops() -> None:
    state = a_state(
        nodes=(a_node("w1", availability=Availability.DRAIN), a_node("w2")),
        services=(a_service(mounts=(a_mount(),)),),
        tasks=(a_task(1, "w1"),),
        volumes=(a_volume(node="w1"),),
    )

    stop, wait = actions.of_node(state, "w1", at(10), counting_ids())

    assert stop == "web.1  -task on w1"
    assert wait.startswith("web.1  stays pending: volume data is on w1")


def test_the_plan_says_if_the_restart_would_not_finish() -> None:
    state = state_with(a_task(1, "w1"), a_task(2, "w2"))
    paused = {
        key: replace(node, spec=replace(node.spec, availability=Availability.PAUSE))
        for key, node in state.nodes.items()
    }
    state, _ = apply(replace(state, nodes=paused), RESTART)

    first, last = actions.of_restarts(state, ["web"], at(10), counting_ids())

    assert first.startswith("web.1  replacement stays pending, the task on w1 keeps running")
    assert last == "blocked  2 tasks cannot be replaced yet: the restart waits for a ready task"
