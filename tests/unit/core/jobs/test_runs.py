"""Tests how job runs fill their slots with tasks, and how they end."""

from collections.abc import Iterable
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

import pytest
from warren.core.base.decisions import Decision
from warren.core.jobs import history, runs
from warren.core.reconcile import reconcile
from warren.core.tasks import restart
from warren.model.jobs import Concurrency, LostAction, RunState
from warren.model.nodes import Availability
from warren.model.services import Service
from warren.model.tasks import DesiredState, Task, TaskState
from warren.state.apply import apply
from warren.state.commands import (
    AddRunTasks,
    Batch,
    Command,
    EndRun,
    RemoveTask,
    SetTaskDesired,
    StartRun,
)
from warren.testing.builders import (
    a_job,
    a_node,
    a_run,
    a_run_task,
    a_state,
    at,
    counting_ids,
)


def decided(
    service: Service, tasks: Iterable[Task] = (), now: datetime | None = None, **node: Any
) -> tuple[Command, ...]:
    state = a_state(nodes=[a_node(**node)], services=[service], tasks=tasks)
    return runs.decide(state, now or at(10), counting_ids()).commands


def added(*slots: int) -> AddRunTasks:
    return AddRunTasks(service="backup", run=1, round=0, slots=slots, mark="00001", now=at(10))


def ended(state: RunState, run: int = 1, **values: Any) -> EndRun:
    return EndRun(**{"service": "backup", "run": run, "state": state, "now": at(10), **values})


def stop(task: Task) -> SetTaskDesired:
    return SetTaskDesired(task_id=task.id, desired=DesiredState.STOPPED)


def complete(slot: int = 1, **values: Any) -> Task:
    return a_run_task(slot=slot, state=TaskState.COMPLETE, failures=1, **values)


def failing(slot: int = 1, failures: int = 1, **values: Any) -> Task:
    status = {"exit_code": 3, "last_log": "no such table", "message": "exit code 3", **values}
    return a_run_task(slot=slot, state=TaskState.RESTARTING, failures=failures, **status)


def test_fills_the_first_slots_up_to_its_parallelism() -> None:
    assert decided(a_job(runs=[a_run(completions=5, parallelism=2)])) == (added(1, 2),)


def test_a_slot_whose_task_succeeded_is_done() -> None:
    job = a_job(runs=[a_run(completions=3, parallelism=2)])

    assert decided(job, [complete(1), a_run_task(slot=2)]) == (added(3),)


def test_a_stopping_task_still_occupies_its_slot() -> None:
    stopping = a_run_task(desired=DesiredState.STOPPED)

    assert decided(a_job(runs=[a_run()]), [stopping]) == ()


def test_succeeds_when_every_slot_has_succeeded() -> None:
    job = a_job(runs=[a_run(completions=2)])

    assert decided(job, [complete(1), complete(2)]) == (
        ended(RunState.SUCCEEDED, successes=2, exit_code=0),
    )


def test_failures_of_all_tasks_count_together() -> None:
    job = a_job(runs=[a_run(completions=2, parallelism=2, backoff_limit=3)])
    one, other = failing(1, 2), failing(2, 1)

    assert decided(job, [one, other]) == ()
    assert decided(job, [one, failing(2, 2)]) == (
        ended(
            RunState.FAILED,
            reason="4 failures, more than job.backoff_limit of 3: exit code 3",
            failures=4,
            exit_code=3,
            last_log="no such table",
        ),
        stop(one),
        stop(other),
    )


def test_fails_when_its_deadline_is_over() -> None:
    job, task = a_job(runs=[a_run(deadline=timedelta(seconds=10))]), a_run_task()

    assert decided(job, [task], at(9)) == ()
    assert decided(job, [task]) == (
        ended(RunState.FAILED, reason="did not finish within 10s (job.deadline)"),
        stop(task),
    )


def test_wakes_at_its_deadline() -> None:
    job = a_job(runs=[a_run(deadline=timedelta(seconds=30))])
    state = a_state(nodes=[a_node()], services=[job], tasks=[a_run_task()])

    assert runs.decide(state, at(10), counting_ids()) == Decision(wake_at=at(30))


def test_a_lost_task_is_replaced() -> None:
    assert decided(a_job(runs=[a_run()]), [a_run_task(state=TaskState.LOST)]) == (added(1),)


def test_a_lost_task_may_end_the_run() -> None:
    job = a_job(runs=[a_run(on_lost=LostAction.FAIL)])

    assert decided(job, [a_run_task(state=TaskState.LOST)]) == (
        ended(
            RunState.FAILED,
            reason="backup.1.1 was lost on w1, and may already have done its work (job.on_lost)",
        ),
    )


@pytest.mark.parametrize(("leaving", "cause"), [(False, "the drain of w1"), (True, "a user")])
def test_a_stopped_task_is_not_replaced_with_on_lost_fail(cause: str, *, leaving: bool) -> None:
    task = replace(a_run_task(state=TaskState.STOPPED), leaving=leaving)

    reason = f"backup.1.1 was stopped by {cause}, and may already have done its work (job.on_lost)"
    assert decided(a_job(runs=[a_run()]), [task]) == (added(1),)
    assert decided(a_job(runs=[a_run(on_lost=LostAction.FAIL)]), [task]) == (
        ended(RunState.FAILED, reason=reason),
    )


def test_a_task_that_never_had_a_node_is_replaced_with_on_lost_fail() -> None:
    task = a_run_task(node="", state=TaskState.STOPPED)

    assert decided(a_job(runs=[a_run(on_lost=LostAction.FAIL)]), [task]) == (added(1),)


def test_a_drain_keeps_a_task_that_may_have_started_with_on_lost_fail() -> None:
    job, task = a_job(runs=[a_run(on_lost=LostAction.FAIL)]), a_run_task(state=TaskState.ASSIGNED)

    assert decided(job, [task], availability=Availability.DRAIN) == ()


def test_wakes_at_the_drain_deadline_of_its_node() -> None:
    node = replace(a_node(availability=Availability.DRAIN), drain_deadline=at(30))
    task = a_run_task()
    state = a_state(nodes=[node], services=[a_job(runs=[a_run()])], tasks=[task])

    assert runs.decide(state, at(10), counting_ids()) == Decision(wake_at=at(30))
    assert runs.decide(state, at(30), counting_ids()) == Decision(commands=(stop(task),))


def test_a_newer_run_may_replace_earlier_ones() -> None:
    job = a_job(runs=[a_run(number, concurrency=Concurrency.REPLACE) for number in (1, 2)])
    old, new = a_run_task(1), a_run_task(2)

    assert decided(job, [old, new]) == (
        ended(RunState.CANCELLED, reason="replaced by run 2"),
        stop(old),
    )


def test_a_removed_job_stops_its_runs() -> None:
    task = a_run_task()

    assert decided(a_job(runs=[a_run()], removing=True), [task]) == (
        ended(RunState.CANCELLED, reason="the job was removed"),
        stop(task),
    )


@pytest.mark.parametrize(
    ("state", "stops"),
    [(TaskState.RUNNING, False), (TaskState.RESTARTING, True), (TaskState.PREPARING, True)],
)
def test_a_drained_node_keeps_working_tasks(state: TaskState, *, stops: bool) -> None:
    task = a_run_task(state=state)

    found = decided(a_job(runs=[a_run()]), [task], availability=Availability.DRAIN)

    assert found == ((stop(task),) if stops else ())


def test_a_run_is_started_and_placed_in_one_pass() -> None:
    job = a_job(schedule="* * * * *", next_at=at(60), completions=2, parallelism=2)
    state = a_state(nodes=[a_node()], services=[job])

    decision = reconcile(state, at(60), counting_ids(), {"w1": at(60)})
    after, _ = apply(state, Batch(commands=decision.commands))

    assert [(task.name, task.node_id) for task in after.tasks_of("backup")] == [
        ("backup.1.1", "w1"),
        ("backup.1.2", "w1"),
    ]


def test_tasks_of_an_ended_run_stay_for_a_while() -> None:
    job = a_job(runs=[a_run(state=RunState.SUCCEEDED, keep_for=timedelta(hours=1))])

    assert history.decide_service(job, [complete()], at(3599)) == Decision(wake_at=at(3600))
    assert history.decide_service(job, [complete()], at(3600)) == Decision(
        commands=(RemoveTask(task_id="backup-1-1"),)
    )


def test_tasks_of_a_run_that_is_not_retained_are_deleted() -> None:
    job = a_job(runs=[a_run(2)])

    assert history.decide_service(job, [complete(), complete(run=2)], at(0)) == Decision(
        commands=(RemoveTask(task_id="backup-1-1"),)
    )


def test_a_large_run_retains_its_failed_tasks_first() -> None:
    job = a_job(runs=[a_run(state=RunState.FAILED)])
    tasks = [complete(slot) for slot in range(1, history.RETAINED_TASKS_MAX + 1)]
    failed = a_run_task(slot=500, state=TaskState.FAILED)

    assert history.decide_service(job, [failed, *tasks], at(0)).commands == (
        RemoveTask(task_id="backup-1-1"),
    )


def test_a_disconnected_worker_gives_up_at_the_failure_limit() -> None:
    state = a_state(services=[a_job(backoff_limit=2)])
    begun, _ = apply(state, StartRun(service="backup", key="call", now=at(0)))
    template = begun.services["backup"].runs[0].template
    assert template is not None

    ends, seen = [], restart.RestartHistory()
    for second in range(3):
        ends.append(restart.decide(template.restart, seen, restart.AttemptResult(at=at(second))))
        seen = ends[-1].history

    assert [type(end) for end in ends] == [restart.RestartAt, restart.RestartAt, restart.GiveUp]
    assert seen.failures == 3
