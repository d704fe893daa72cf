"""Tests that a rollout that must stop a task first waits until the new image is on the node."""

from datetime import timedelta
from typing import Any

import pytest
from warren.core.base.decisions import Decision
from warren.core.plans.rollouts import plan_rollout
from warren.core.rollouts import prepull, rollout
from warren.core.rollouts.prepull import PrepullStatus
from warren.model.rollouts import (
    FailureAction,
    RolloutState,
    UpdateOrder,
    UpdatePolicy,
)
from warren.model.services import Placement, PullPolicy, Service
from warren.model.tasks import DesiredState
from warren.state.commands import SetRollout
from warren.testing.builders import a_node, a_state, a_task, an_update, at

from tests.unit.core.rollout_kit import a_world

OLD = (a_task(1, "w1"), a_task(2, "w2"))


def policy(**values: Any) -> UpdatePolicy:
    order = UpdateOrder.STOP_FIRST
    return UpdatePolicy(**{"monitor": timedelta(), "order": order, **values})


def decided(known: PrepullStatus | None, **values: Any) -> Decision:
    state = a_world(an_update(replicas=2, update=policy(**values)), *OLD)
    return rollout.decide(state, at(5), {}, prepulls={"web-r2": known} if known else {})


@pytest.mark.parametrize(
    ("service", "needed"),
    [
        (an_update(update=policy()), True),
        (an_update(), False),
        (an_update(placement=Placement(max_per_node=1)), True),
        (an_update(update=policy(), image="registry.example/web:1"), False),
        (an_update(update=policy(), pull=PullPolicy.NEVER), True),
        (an_update(update=policy(), pull=PullPolicy.NEVER, pushed=True), True),
        (an_update(update=policy(), rollout={"batch": (1,), "batches": 1}), False),
        (an_update(update=policy(), rollout={"state": RolloutState.PAUSED}), False),
    ],
)
def test_prepulls_only_for_a_task_that_must_stop_for_a_new_image(
    service: Service, needed: bool
) -> None:
    assert prepull.is_needed(a_world(service, *OLD), service) is needed


def test_no_batch_starts_while_the_image_is_being_pulled() -> None:
    assert decided(PrepullStatus()).commands == ()
    (begun,) = decided(None).commands
    assert isinstance(begun, SetRollout)
    assert begun.rollout.batch == (1,)


def test_a_failed_pull_ends_the_rollout_before_it_stops_a_task() -> None:
    why = "w1: image registry.example/web:2 does not exist in its registry"

    (turned,) = decided(PrepullStatus(failed=why)).commands
    (ignored,) = decided(PrepullStatus(failed=why), on_failure=FailureAction.CONTINUE).commands

    assert isinstance(turned, SetRollout)
    assert isinstance(ignored, SetRollout)
    assert (turned.rollout.reason, turned.rollout.failed) == (why, True)
    assert (turned.rollout.batch, ignored.rollout.batch) == ((), (1,))


def test_the_node_of_a_slot_whose_task_is_already_stopping_pulls_too() -> None:
    service = an_update(update=policy(), replicas=2)
    tasks = [a_task(1, "w1", desired=DesiredState.STOPPED), a_task(2, "w2")]
    state = a_state(nodes=[a_node("w1"), a_node("w2")], services=[service], tasks=tasks)

    assert prepull.target_nodes(plan_rollout(state, "web", at(600))) == {"w1", "w2"}
