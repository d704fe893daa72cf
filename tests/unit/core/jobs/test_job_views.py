"""Tests the views and events of job runs."""

from dataclasses import replace

import pytest
from warren.core.jobs import views as job_views
from warren.core.views import events, object_views
from warren.model.errors import NotFound
from warren.model.events import EventKind
from warren.model.jobs import Calendar, RunState, SkippedRuns
from warren.model.services import Service
from warren.model.tasks import TaskState
from warren.model.views import RunView, ServiceStatus
from warren.testing.builders import NOON, a_job, a_node, a_run, a_run_task, a_state, at


def events_between(old: Service, new: Service) -> list[tuple[EventKind, str]]:
    before, after = a_state(services=[old]), a_state(services=[new])
    found = events.derive(before, replace(after, index=before.index + 1), at(60))
    return [(event.kind, event.message) for event in found]


def test_a_run_view_shows_its_progress() -> None:
    job = a_job(runs=[a_run(completions=3, parallelism=2)])
    done = a_run_task(slot=1, state=TaskState.COMPLETE, failures=2)
    waits = a_run_task(slot=2, state=TaskState.RESTARTING, failures=1, message="exit code 3")
    state = a_state(nodes=[a_node()], services=[job], tasks=[waits, done])

    view = job_views.view(state, job, job.runs[0])

    assert view == RunView(
        service="backup",
        run=replace(job.runs[0], successes=1, failures=2),
        waiting_for="backup.1.2 on w1 is restarting: exit code 3",
        tasks=tuple(state.tasks[task.id] for task in (done, waits)),
        node_names=("w1", "w1"),
    )


def test_a_run_that_is_not_retained_is_not_found() -> None:
    job = a_job(runs=[a_run(3, state=RunState.FAILED), a_run(4)])

    assert job_views.find(job, 0).number == 4
    with pytest.raises(NotFound, match=r"^backup has no run 2: the retained runs are 3 and 4$"):
        job_views.find(job, 2)
    with pytest.raises(NotFound, match=r"^backup has no run$"):
        job_views.find(a_job(), 0)


def test_a_job_is_converged_regardless_of_its_runs() -> None:
    state = a_state(nodes=[a_node()], services=[a_job(runs=[a_run()])], tasks=[a_run_task()])

    status = object_views.service_view(state, "backup", at(9)).status

    assert status == ServiceStatus(
        desired=0, running=1, up_to_date=1, failing=0, converged=True, converged_since=NOON
    )


def test_reports_when_runs_start_and_end() -> None:
    begun = a_job(runs=[a_run(1, scheduled_at=at(0)), a_run(2, started_by="ann")])
    failed = a_run(1, state=RunState.FAILED, reason="did not finish within 10s (job.deadline)")
    ended = a_job(runs=[failed, a_run(2, state=RunState.SUCCEEDED)])

    assert events_between(a_job(), begun) == [
        (EventKind.RUN_STARTED, "backup: run 1 started, due at 2026-06-01 12:00+00:00"),
        (EventKind.RUN_STARTED, "backup: run 2 started, triggered by ann"),
    ]
    assert events_between(begun, ended) == [
        (EventKind.RUN_ENDED, "backup: run 1 failed: did not finish within 10s (job.deadline)"),
        (EventKind.RUN_ENDED, "backup: run 2 succeeded"),
    ]


def test_reports_skipped_runs() -> None:
    skipped = SkippedRuns(count=3, first=at(60), reason="there was no leader")
    calendar = Calendar(since=NOON, next_at=at(300), skipped=skipped)
    job = a_job(schedule="* * * * *")

    assert events_between(job, replace(job, calendar=calendar)) == [
        (
            EventKind.RUN_SKIPPED,
            "backup: 3 runs skipped since 2026-06-01 12:01+00:00: there was no leader",
        )
    ]
