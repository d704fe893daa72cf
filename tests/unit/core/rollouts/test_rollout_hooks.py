"""Tests the jobs before and after a rollout, which continues only if they succeed."""

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.plans import rollouts
from warren.core.rollouts import actions, contexts, starts
from warren.core.rollouts.contexts import RolloutContext
from warren.model.jobs import RunState
from warren.model.rollouts import (
    CanaryStep,
    FailureAction,
    Rollout,
    RolloutPhase,
    RolloutState,
    Strategy,
    UpdateJob,
    UpdatePolicy,
)
from warren.model.services import Run, Service
from warren.state import commands as c
from warren.state.apply import rollouts as apply_rollouts
from warren.testing.builders import NOON, a_job, a_run, a_state, a_task, an_update

from tests.unit.core.rollout_kit import NODES, World, next_step, of

BEFORE: dict[str, Any] = {"before": UpdateJob(job="backup")}
AFTER: dict[str, Any] = {"after": UpdateJob(job="backup")}
OLD = (a_task(1, "w1"), a_task(2, "w2"))


def a_rollout(job: Service | None = None, **policy: Any) -> World:
    """Returns a simulation of a rollout of two tasks from revision 1 to 2."""
    update = UpdatePolicy(**{"monitor": timedelta(), "parallelism": "100%", **policy})
    phase = apply_rollouts.first_phase(update)
    begun = {"phase": phase, "step": int(phase is RolloutPhase.STEP)}
    weight = None if phase is RolloutPhase.REPLACE else 0
    web = an_update(replicas=2, update=update, rollout={**begun, "weight": weight})
    return World(a_state(nodes=NODES, services=[web, job or a_job()], tasks=OLD))


def runs(world: World) -> tuple[Run, ...]:
    return world.state.services["backup"].runs


def end(world: World, state: RunState, reason: str = "") -> None:
    command = c.EndRun(
        service="backup", run=runs(world)[-1].number, state=state, reason=reason, now=world.now
    )
    world.apply(command)
    world.run()


def act(world: World, does: Callable[[RolloutContext], Rollout]) -> None:
    """Applies a user action to the rollout."""
    web, tasks = world.state.services["web"], world.state.tasks_of("web")
    after = does(contexts.build(world.state, web, tasks, world.now))
    version = of(world.state).version
    world.apply(c.SetRollout(service="web", rollout=after, expected_version=version, now=world.now))


def revisions(world: World) -> list[int]:
    return sorted(task.revision for task in world.state.tasks_of("web") if task.wanted)


def test_no_task_changes_before_the_job_has_succeeded() -> None:
    world = a_rollout(**BEFORE)

    world.run()
    waiting = revisions(world), next_step(world.state).waits_for
    end(world, RunState.SUCCEEDED)

    assert waiting == ([1, 1], "run 1 of job backup, before any task changes")
    assert (revisions(world), of(world.state).state) == ([2, 2], RolloutState.COMPLETE)
    assert [run.started_by for run in runs(world)] == ["rollout web-r2"]


@pytest.mark.parametrize("end_state", [RunState.FAILED, RunState.CANCELLED])
@pytest.mark.parametrize(
    ("action", "becomes"),
    [
        (FailureAction.ROLLBACK, RolloutState.ROLLED_BACK),
        (FailureAction.PAUSE, RolloutState.PAUSED),
        (FailureAction.CONTINUE, RolloutState.PAUSED),
    ],
)
def test_a_failed_before_job_ends_the_rollout_with_all_tasks_unchanged(
    end_state: RunState, action: FailureAction, becomes: RolloutState
) -> None:
    world = a_rollout(on_failure=action, **BEFORE)
    world.run()

    end(world, end_state, "no such column")

    did = "was cancelled" if end_state is RunState.CANCELLED else "failed"
    rollout = of(world.state)
    assert (revisions(world), rollout.state, rollout.failed) == ([1, 1], becomes, True)
    assert rollout.reason == f"run 1 of job backup {did}: no such column"
    assert len(runs(world)) == 1


def test_a_resumed_rollout_runs_the_job_again() -> None:
    world = a_rollout(on_failure=FailureAction.PAUSE, **BEFORE)
    world.run()
    end(world, RunState.FAILED, "no such column")

    act(world, actions.resume)
    world.run()
    end(world, RunState.SUCCEEDED)

    assert (len(runs(world)), of(world.state).state) == (2, RolloutState.COMPLETE)


@pytest.mark.parametrize("policy", [BEFORE, AFTER])
def test_abort_cancels_the_awaited_run(policy: dict[str, Any]) -> None:
    world = a_rollout(**policy)
    world.run()

    act(world, lambda now_is: actions.abort(now_is, "anna", "wrong schema"))
    world.run()

    (run,) = runs(world)
    reason = "rollout web-r2 is rolling back: aborted by anna: wrong schema"
    assert (run.state, run.reason) == (RunState.CANCELLED, reason)
    assert not [task for task in world.state.tasks_of("backup") if task.wanted]
    assert (revisions(world), of(world.state).state) == ([1, 1], RolloutState.ROLLED_BACK)


def test_an_after_job_runs_last_and_its_failure_never_rolls_back() -> None:
    world = a_rollout(**AFTER)

    world.run()
    waiting = revisions(world), of(world.state).state
    end(world, RunState.FAILED, "no such column")

    assert waiting == ([2, 2], RolloutState.RUNNING)
    assert (revisions(world), of(world.state).state) == ([2, 2], RolloutState.PAUSED)


def test_a_successful_after_job_completes_the_rollout() -> None:
    world = a_rollout(**AFTER)
    world.run()

    end(world, RunState.SUCCEEDED)

    assert (of(world.state).state, len(runs(world))) == (RolloutState.COMPLETE, 1)


@pytest.mark.parametrize("strategy", list(Strategy))
def test_every_strategy_runs_both_hooks(strategy: Strategy) -> None:
    steps = (CanaryStep(weight=10, duration=timedelta(seconds=5)),)
    world = a_rollout(strategy=strategy, steps=steps, **BEFORE, **AFTER)

    world.run()
    before = revisions(world)
    end(world, RunState.SUCCEEDED)
    after = revisions(world), of(world.state).state, len(runs(world))
    end(world, RunState.SUCCEEDED)

    assert before == [1, 1]
    assert after == ([2, 2], RolloutState.RUNNING, 2)
    assert of(world.state).state is RolloutState.COMPLETE


def test_another_run_of_the_job_finishes_first() -> None:
    world = a_rollout(a_job(runs=[a_run(1)]), **BEFORE)

    world.run()
    waiting = len(runs(world)), next_step(world.state).waits_for
    end(world, RunState.FAILED)

    assert waiting == (1, "job backup before the rollout: waiting for run 1 to finish")
    assert (len(runs(world)), of(world.state).state) == (2, RolloutState.RUNNING)


def test_a_missing_job_is_shown_in_the_plan_and_ends_the_rollout() -> None:
    world = a_rollout(before=UpdateJob(job="migrate"))

    plan = rollouts.plan_rollout(world.state, "web", NOON)
    world.run()

    assert plan.blocks == ("update.before: job migrate not found",)
    assert of(world.state).reason == "update.before: job migrate not found"
    assert revisions(world) == [1, 1]


def test_the_plan_shows_both_hooks() -> None:
    world = a_rollout(**BEFORE, **AFTER)

    lines = rollouts.lines(rollouts.plan_rollout(world.state, "web", NOON))

    assert lines[0] == "before  job backup must succeed"
    assert lines[1].startswith("batch 1")
    assert "after  job backup runs" in lines


@pytest.mark.parametrize(
    ("own", "runs_with"),
    [("registry.example/web:1", "registry.example/web:2"), ("pg:16", "pg:16")],
)
def test_a_job_of_the_same_image_runs_in_the_new_version(own: str, runs_with: str) -> None:
    job = a_job()
    world = a_rollout(replace(job, spec=replace(job.spec, image=own)), **BEFORE)

    world.run()

    template = runs(world)[0].template
    assert template is not None
    assert template.image == runs_with


def test_after_a_rollback_a_job_runs_in_the_abandoned_version() -> None:
    job = a_job()
    own = replace(job, spec=replace(job.spec, image="registry.example/web:1"))
    world = a_rollout(own, on_rollback=UpdateJob(job="backup"))
    world.is_bad = lambda task: task.service == "web" and task.revision == 2

    world.run()
    waiting = revisions(world), of(world.state).state, next_step(world.state).waits_for
    (run,) = runs(world)
    end(world, RunState.FAILED, "no such column")

    told = "run 1 of job backup, after all tasks were rolled back"
    assert waiting == ([1, 1], RolloutState.ROLLING_BACK, told)
    assert run.template is not None
    assert run.template.image == "registry.example/web:2"
    rollout = of(world.state)
    assert rollout.state is RolloutState.ROLLED_BACK
    assert rollout.reason.endswith("; run 1 of job backup failed: no such column")
    assert len(runs(world)) == 1


def test_a_rollback_to_an_earlier_revision_also_runs_the_job() -> None:
    job = a_job()
    own = replace(job, spec=replace(job.spec, image="registry.example/web:1"))
    world = a_rollout(own, on_rollback=UpdateJob(job="backup"))
    world.run()
    completed = of(world.state).state, runs(world)

    web = world.state.services["web"]
    back = starts.rollback_command(
        web, 1, expected_version=web.version, new_id="x", by="anna", because="", now=world.now
    )
    world.apply(back)
    world.run()
    (run,) = runs(world)
    waiting = revisions(world), run.template
    end(world, RunState.SUCCEEDED)

    assert completed == (RolloutState.COMPLETE, ())
    assert waiting[0] == [1, 1]
    assert waiting[1] is not None
    assert waiting[1].image == "registry.example/web:2"
    assert of(world.state).state is RolloutState.COMPLETE
