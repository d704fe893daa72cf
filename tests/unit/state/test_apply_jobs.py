"""Tests how runs and schedules change a job in the replicated state."""

from dataclasses import replace
from typing import Any

import pytest
from warren.model.jobs import Calendar, Concurrency, JobPolicy, RunState
from warren.model.secrets import FileKind, SecretReference, SecretSpec
from warren.model.services import RestartCondition, RestartPolicy, Run, Service, ServiceMode
from warren.model.tasks import TaskState
from warren.state import commands as c
from warren.state import references, versions
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.testing import invariants
from warren.testing.builders import (
    NOON,
    a_job,
    a_node,
    a_run,
    a_run_task,
    a_secret,
    a_secret_version,
    a_service,
    a_spec,
    a_state,
    at,
)


def applied(state: ClusterState, command: c.Command) -> ClusterState:
    after, outcome = apply(state, command)
    assert isinstance(outcome, c.Applied), outcome
    assert invariants.check(after) == ()
    return after


def refusal(state: ClusterState, command: c.Command) -> str:
    after, outcome = apply(state, command)
    assert isinstance(outcome, c.Rejected)
    assert after == replace(state, index=state.index + 1)
    return f"{outcome.reason}: {outcome.message}"


def with_job(**values: Any) -> ClusterState:
    return a_state(nodes=[a_node()], services=[a_job(**values)])


def start(key: str = "call", **values: Any) -> c.StartRun:
    return c.StartRun(**{"service": "backup", "key": key, "now": at(5), **values})


def end(run: int = 1, state: RunState = RunState.SUCCEEDED, **values: Any) -> c.EndRun:
    return c.EndRun(service="backup", run=run, state=state, now=at(9), **values)


def put(state: ClusterState, **policy: Any) -> c.PutService:
    before = state.services.get("backup")
    return c.PutService(
        spec=a_spec("backup", mode=ServiceMode.JOB, job=JobPolicy(**policy)),
        expected_version=before.version if before else 0,
        now=at(20),
    )


def job(state: ClusterState) -> Service:
    return state.services["backup"]


def test_a_run_has_the_next_number_and_the_given_options() -> None:
    state = with_job(runs=[a_run(7, state=RunState.FAILED)])

    after = applied(state, start(env={"DAY": "1"}, args=("full",), started_by="ann"))

    (_, run) = job(after).runs
    template = run.template
    assert template is not None
    assert run == Run(
        number=8,
        key="call",
        revision=1,
        policy=JobPolicy(),
        template=template,
        env={"DAY": "1"},
        args=("full",),
        started_at=at(5),
        started_by="ann",
    )
    assert (template.env, template.args) == ({"DAY": "1"}, ("full",))


def test_a_task_that_succeeds_is_done_and_one_that_fails_is_started_again() -> None:
    (run,) = job(applied(with_job(backoff_limit=2), start())).runs
    (strict,) = job(applied(with_job(backoff_limit=0), start())).runs

    assert run.template is not None
    assert strict.template is not None
    assert run.template.restart == RestartPolicy(
        condition=RestartCondition.ON_FAILURE, max_attempts=2, window=run.template.restart.window
    )
    assert strict.template.restart.condition is RestartCondition.NONE


def test_a_key_starts_one_run() -> None:
    state = applied(with_job(), start())

    assert refusal(state, start()) == "AlreadyExists: backup already has a run with key call"
    assert len(job(applied(state, start("another"))).live_runs) == 2


def test_concurrency_forbid_counts_manual_runs() -> None:
    state = with_job(concurrency=Concurrency.FORBID, runs=[a_run()])

    assert refusal(state, start()) == (
        "FailedPrecondition: run 1 of backup is still running, and job.concurrency is forbid"
    )


def test_only_a_job_has_runs() -> None:
    state = a_state(services=[a_service()])

    assert "is not a job" in refusal(state, start(service="web"))


def test_a_scheduled_time_is_used_up_in_the_step_that_starts_its_run() -> None:
    state = with_job(schedule="* * * * *", next_at=at(60))
    before = job(state).calendar
    after = Calendar(since=NOON, next_at=at(120))
    command = start(scheduled_at=at(60), expected=before, calendar=after)

    begun = applied(state, command)

    assert job(begun).calendar == after
    assert refusal(begun, replace(command, key="from another leader")) == (
        "Conflict: the schedule of backup was changed concurrently"
    )


def test_a_scheduled_time_is_skipped_when_the_clock_repeats_it() -> None:
    """A rejection would make the leader retry immediately and forever."""
    state = with_job(schedule="* * * * *", next_at=at(60), runs=[a_run(key="12:01")])
    calendar = Calendar(since=NOON, next_at=at(120))
    command = start("12:01", scheduled_at=at(60), expected=job(state).calendar, calendar=calendar)

    after = job(applied(state, command))

    assert (after.calendar, after.runs) == (calendar, job(state).runs)


def test_the_next_scheduled_time_only_advances() -> None:
    state = with_job(schedule="* * * * *", next_at=at(60))
    calendar = job(state).calendar
    assert calendar is not None

    command = c.SetCalendar(service="backup", expected=calendar, calendar=calendar)

    assert "must be later than the current one" in refusal(state, command)


@pytest.mark.parametrize(
    "changed", [{"schedule": "0 3 * * *"}, {"schedule": "@daily", "time_zone": "Europe/Berlin"}]
)
def test_another_schedule_counts_from_its_change(changed: dict[str, Any]) -> None:
    state = with_job(schedule="@daily", next_at=at(60))

    assert job(applied(state, put(state, **changed))).calendar == Calendar(since=at(20))


def test_other_changes_keep_the_schedule_status() -> None:
    state = with_job(schedule="@daily", next_at=at(60))

    after = applied(state, put(state, schedule="@daily", completions=3))

    assert job(after).calendar == job(state).calendar


def test_runs_missed_during_a_pause_are_not_caught_up() -> None:
    state = with_job(schedule="@daily", next_at=at(60))

    paused = applied(state, put(state, schedule="@daily", paused=True))
    resumed = applied(paused, put(paused, schedule="@daily"))

    assert job(paused).calendar is None
    assert job(resumed).calendar == Calendar(since=at(20))


def test_adding_tasks_requires_an_unchanged_run() -> None:
    state = with_job(runs=[a_run(completions=3, parallelism=2)])
    add = c.AddRunTasks(service="backup", run=1, round=0, slots=(1, 2), mark="x", now=at(6))

    after = applied(state, add)

    assert [(t.id, t.name, t.status.state) for t in after.tasks_of("backup")] == [
        ("backup-1-x", "backup.1.1", TaskState.PENDING),
        ("backup-2-x", "backup.1.2", TaskState.PENDING),
    ]
    assert refusal(after, replace(add, mark="y")) == (
        "Conflict: tasks were added to run 1 of backup concurrently"
    )


def test_a_finished_run_never_resumes() -> None:
    state = applied(with_job(runs=[a_run()]), end(successes=1, exit_code=0))

    (run,) = job(state).runs
    assert run == a_run(state=RunState.SUCCEEDED, ended_at=at(9), successes=1, exit_code=0)
    add = c.AddRunTasks(service="backup", run=1, round=0, slots=(1,), mark="x", now=at(9))
    for command in (add, end(state=RunState.FAILED)):
        assert (
            refusal(state, command) == "Conflict: run 1 of backup has already finished (succeeded)"
        )


def test_keeps_the_newest_runs_and_all_active_ones() -> None:
    old = [a_run(1), *(a_run(number, state=RunState.FAILED) for number in (2, 3))]
    state = with_job(history=2, runs=[*old, a_run(4)])

    assert [run.number for run in job(applied(state, end(4))).runs] == [1, 3, 4]


def test_a_secret_of_an_active_run_is_in_use() -> None:
    template = replace(a_run().template or a_spec(), registry_secret="hub")
    state = a_state(services=[a_job(runs=[a_run(template=template)])], secrets=[a_secret("hub")])

    assert references.users(state, FileKind.SECRET, "hub") == ("backup",)


def test_jobs_require_newer_managers() -> None:
    state = replace(with_job(runs=[a_run()]), nodes={})

    assert {versions.version_of(each) for each in (put(state), start(), end())} == {5}
    assert versions.version_of(replace(state, services={})) < 5
    assert versions.version_of(state) == 5


def test_a_lost_task_is_not_live() -> None:
    tasks = [a_run_task(slot=1, state=TaskState.LOST), a_run_task(slot=2)]
    state = a_state(nodes=[a_node()], services=[a_job(runs=[a_run()])], tasks=tasks)

    assert invariants.check(state) == ()


def test_a_new_version_of_a_secret_is_for_later_runs() -> None:
    reference = SecretReference(name="db", follow=True, pinned=1)
    service = a_job(runs=[a_run()])
    service = replace(service, spec=replace(service.spec, secrets=(reference,)))
    state = a_state(services=[service], secrets=[a_secret("db")])

    put_secret = c.PutSecret(
        spec=SecretSpec(name="db"), value=a_secret_version(2), expected_version=1, now=at(9)
    )
    after = job(applied(state, put_secret))

    assert (after.spec.secrets[0].pinned, after.revision, after.rollouts) == (2, 2, ())
    assert after.runs == service.runs
