"""Tests that precomputed slot data speeds up decisions without changing any."""

from dataclasses import replace
from datetime import timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st
from warren.core.base.decisions import Decision
from warren.core.placement import slots
from warren.core.placement.slots import Slot
from warren.core.services import orchestrator
from warren.model.rollouts import RolloutState, Strategy, UpdateOrder, UpdatePolicy
from warren.model.services import Service
from warren.model.tasks import Task, TaskState
from warren.state.cluster import ClusterState
from warren.testing.builders import (
    NOON,
    a_node,
    a_service,
    a_state,
    a_task,
    an_update,
    at,
    counting_ids,
)

from tests.unit.core.rollout_kit import World, a_world, of
from tests.unit.strategies import states

WEB = a_service(replicas=3)


def the_slot(*tasks: Task) -> Slot:
    within, _ = slots.group_by_slot(a_state(), a_service(), tasks)
    return within[0]


def test_a_task_is_alone_if_it_is_ready_desired_and_the_only_one_in_its_slot() -> None:
    task = a_task(1, "w1", revision=4)
    failed = a_task(1, "w1", id="old", state=TaskState.FAILED)

    assert the_slot(task).settled_revision == 4
    assert the_slot().settled_revision == 0
    assert the_slot(replace(task, leaving=True)).settled_revision == 0
    assert the_slot(a_task(1, "w1", state=TaskState.STARTING)).settled_revision == 0
    assert the_slot(task, a_task(1, "w2", revision=5)).settled_revision == 0
    assert the_slot(task, failed).settled_revision == 0


def test_failures_before_a_rollback_to_their_revision_are_ignored() -> None:
    """The failures are also ignored during a newer rollout, when the slot may need that
    revision.
    """
    web = an_update(revision=3, rollout={"started_at": at(20)})
    back = replace(of(a_world(web)), id="web-r1", to_revision=1, started_at=at(10))
    web = replace(web, rollouts=(replace(back, state=RolloutState.COMPLETE), *web.rollouts))
    before = a_task(1, "w1", id="before", state=TaskState.FAILED, created_at=at(9))
    since = a_task(1, "w1", id="since", state=TaskState.FAILED, created_at=at(11))

    within, _ = slots.group_by_slot(a_state(), web, (before, since))

    assert within == (Slot(1, final=(since,)),)


def decided(state: ClusterState, service: Service, within: tuple[Slot, ...]) -> Decision:
    return orchestrator.decide_slots(state, service, (within, ()), NOON, counting_ids())


def assert_alone_changes_nothing(state: ClusterState) -> None:
    for name, service in state.services.items():
        within, _ = slots.group_by_slot(state, service, state.tasks_of(name))
        unknown = tuple(replace(slot, settled_revision=0) for slot in within)
        assert decided(state, service, within) == decided(state, service, unknown)


@given(states())
def test_skipping_lone_tasks_changes_no_decision(state: ClusterState) -> None:
    assert_alone_changes_nothing(state)


@pytest.mark.parametrize("order", list(UpdateOrder))
def test_skipping_lone_tasks_changes_no_decision_in_a_rollout(order: UpdateOrder) -> None:
    update = UpdatePolicy(
        strategy=Strategy.ROLLING, order=order, parallelism="2", monitor=timedelta()
    )
    web = an_update(replicas=5, update=update)
    world = World(a_world(web, *(a_task(n, f"w{n % 3 + 1}") for n in range(1, 6))))

    def look(_: ClusterState, after: ClusterState) -> None:
        assert_alone_changes_nothing(after)
        draining = replace(after, nodes={**after.nodes, "w1": a_node("w1", roles=())})
        assert_alone_changes_nothing(draining)

    world.on_decision = look
    world.run()

    assert of(world.state).state is RolloutState.COMPLETE


TASKS = st.builds(
    a_task,
    st.integers(1, 3),
    st.just("w1"),
    revision=st.integers(1, 2),
    state=st.sampled_from(TaskState),
    id=st.sampled_from("abcdef"),
)


@given(st.lists(TASKS, unique_by=lambda task: task.id), st.lists(TASKS, max_size=2))
def test_incremental_slots_equal_a_full_scan(before: list[Task], changes: list[Task]) -> None:
    was = {task.id: task for task in before}
    now = was | {task.id: task for task in changes}
    in_slot = {
        number: [task for task in now.values() if task.slot == number] for number in (1, 2, 3)
    }
    changed = {each.slot for task in changes for each in (task, was.get(task.id, task))}

    found = slots.regroup(
        slots.group_by_slot(a_state(), WEB, before),
        WEB,
        {number: in_slot[number] for number in changed},
    )

    assert found == slots.group_by_slot(
        a_state(), WEB, [task for tasks in in_slot.values() for task in tasks]
    )
