"""Tests services whose tasks complete successfully and are not restarted."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.base.decisions import Decision
from warren.core.services import reaper
from warren.core.views import object_views
from warren.model.checks import HttpCheck
from warren.model.rollouts import Analysis, CanaryStep, RolloutState, Strategy, UpdatePolicy
from warren.model.services import RestartCondition, RestartPolicy, ServiceMode
from warren.model.tasks import Task, TaskState
from warren.model.views import ServiceStatus
from warren.state.commands import RemoveTask
from warren.testing.builders import a_service, a_task, an_update, at

from tests.unit.core.rollout_kit import World, a_world, of

COMPLETE, FAILED = TaskState.COMPLETE, TaskState.FAILED
ONCE = RestartPolicy(condition=RestartCondition.NONE)
ENDED: dict[str, Any] = {"state": COMPLETE, "exit_code": 0, "failures": 1}
"""The status of a completed task, as workers report it."""


class CompletingWorld(World):
    """A simulation whose tasks exit as soon as they were seen running. Tasks of `bad` revisions
    fail, tasks of `lasting` revisions run until they are stopped, and the rest succeed.
    """

    bad: tuple[int, ...] = ()
    lasting: tuple[int, ...] = ()

    def _news(self, task: Task) -> dict[str, Any] | None:
        runs = task.status.state is TaskState.RUNNING and task.wanted
        if not runs or task.revision in self.lasting:
            return super()._news(task)
        bad = {"state": FAILED, "exit_code": 3, "failures": 1, "message": "exit code 3"}
        return bad if task.revision in self.bad else ENDED


def status(world: World) -> ServiceStatus:
    return object_views.service_view(world.state, "web", world.now).status


@pytest.mark.parametrize("condition", [RestartCondition.NONE, RestartCondition.ON_FAILURE])
@pytest.mark.parametrize(
    ("values", "count"), [({}, 1), ({"replicas": 3}, 3), ({"mode": ServiceMode.GLOBAL}, 3)]
)
def test_a_service_whose_tasks_have_completed_has_converged(
    condition: RestartCondition, values: dict[str, Any], count: int
) -> None:
    service = a_service(restart=RestartPolicy(condition=condition), **values)
    world = CompletingWorld(a_world(service))

    world.run()

    assert status(world) == ServiceStatus(
        desired=count,
        running=0,
        up_to_date=0,
        failing=0,
        converged=True,
        converged_since=at(0),
        complete=count,
    )
    assert len(world.state.tasks) == count


def test_a_service_that_should_run_forever_has_not_converged() -> None:
    world = World(a_world(a_service(), a_task(1, "w1", **ENDED)))

    assert (status(world).converged, status(world).complete) == (False, 0)


def test_some_tasks_may_be_complete_while_others_run() -> None:
    tasks = [a_task(1, "w1", **ENDED), a_task(2, "w2"), a_task(3, "w3", state=TaskState.STARTING)]
    world = World(a_world(a_service(replicas=3, restart=ONCE), *tasks))

    said = "1 of 3 tasks are running, 1 complete; web.3 on w3 is starting"
    assert (status(world).converged, status(world).reason) == (False, said)


def test_a_failed_task_is_reported_as_the_reason() -> None:
    world = CompletingWorld(a_world(a_service(restart=ONCE)))
    world.bad = (1,)

    world.run()

    said = "web.1 on w1 failed once: exit code 3"
    assert (status(world).converged, status(world).reason) == (False, said)


SMOKE = Analysis(http=HttpCheck())
STRATEGIES = {
    "rolling": UpdatePolicy(monitor=timedelta(seconds=5)),
    "blue/green": UpdatePolicy(strategy=Strategy.BLUE_GREEN, smoke=SMOKE),
    "canary": UpdatePolicy(
        strategy=Strategy.CANARY, steps=(CanaryStep(weight=50),), analysis=(SMOKE,)
    ),
}


@pytest.mark.parametrize("policy", STRATEGIES.values(), ids=STRATEGIES)
@pytest.mark.parametrize("before", [ENDED, {}], ids=["after work that is done", "beside tasks"])
def test_a_new_revision_does_its_work_once_and_is_complete(
    policy: UpdatePolicy, before: dict[str, Any]
) -> None:
    web = an_update(replicas=3, restart=ONCE, update=policy)
    world = CompletingWorld(a_world(web, *(a_task(n, f"w{n}", **before) for n in (1, 2, 3))))
    world.lasting = (1,)

    world.run()

    new = [task for task in world.state.tasks_of("web") if task.revision == 2]
    assert of(world.state).state is RolloutState.COMPLETE
    assert sorted((task.slot, task.status.state) for task in new) == [
        (1, COMPLETE),
        (2, COMPLETE),
        (3, COMPLETE),
    ]
    assert (status(world).converged, status(world).complete) == (True, 3)


def test_a_new_revision_that_fails_rolls_back_and_repeats_nothing() -> None:
    old = a_task(1, "w1", **ENDED)
    old = replace(old, template=replace(old.template, restart=ONCE))
    world = CompletingWorld(a_world(an_update(restart=ONCE, update=UpdatePolicy()), old))
    world.bad = (2,)

    world.run()

    rollout = of(world.state)
    assert rollout.state is RolloutState.ROLLED_BACK
    assert rollout.reason == "task web.1 on w1 failed once: exit code 3"
    assert [task.revision for task in world.state.tasks_of("web")].count(1) == 1
    assert (status(world).converged, status(world).complete) == (True, 1)


def test_a_completed_task_is_retained_however_often_newer_revisions_fail() -> None:
    """Otherwise the work would be repeated."""
    old = a_task(1, "w1", **ENDED)
    bad = [
        a_task(1, "w1", id=f"web-1-{number}", revision=2, state=FAILED, created_at=at(number))
        for number in range(1, 6)
    ]
    state = a_world(an_update(restart=ONCE), old, *bad)

    decision = reaper.decide(state, at(100))

    gone = (RemoveTask(task_id="web-1-1"), RemoveTask(task_id="web-1-2"))
    assert decision == Decision(commands=gone)
