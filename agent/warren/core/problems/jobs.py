"""Finds the problems of jobs: failed and blocked runs, and schedules that do not start runs."""

from collections.abc import Iterator
from datetime import datetime

from warren.core.base import names
from warren.core.jobs import views
from warren.core.problems.problem import GRACE, RECENT, Kind, Problem, Subject, format_minute
from warren.model.jobs import RunState
from warren.model.services import Service
from warren.state.cluster import ClusterState


def find(state: ClusterState, now: datetime) -> Iterator[Problem]:
    """Yields the problems of all jobs."""
    for name, job in state.services.items():
        if job.spec.is_job and job.has_slots:
            subject = Subject(Kind.JOB, name)
            yield from _runs(state, subject, job, now)
            yield from _schedule(subject, job, now)


def _runs(state: ClusterState, subject: Subject, job: Service, now: datetime) -> Iterator[Problem]:
    last = job.last_finished_run
    if last is not None and last.state is RunState.FAILED:
        yield subject.critical(f"run {last.number} failed: {last.reason}", last.ended_at)
    # Later runs are usually blocked for the same reason as the oldest.
    for run in job.live_runs[:1]:
        if blocker := views.view(state, job, run).waiting_for:
            yield subject.unfinished(f"run {run.number}: {blocker}", run.started_at, now)


def _schedule(subject: Subject, job: Service, now: datetime) -> Iterator[Problem]:
    calendar = job.calendar
    if calendar is None or job.spec.job is None:
        return
    if calendar.next_at is None and now - calendar.since > GRACE:
        reason = f"the leader may not know time zone {job.spec.job.time_zone}"
        yield subject.critical(f"the next run is not scheduled: {reason}", calendar.since)
    if calendar.next_at is not None and now - calendar.next_at > GRACE:
        due = format_minute(calendar.next_at)
        yield subject.warning(f"the run that was due at {due} has not started", calendar.next_at)
    if (skipped := calendar.skipped) is not None:
        has_resumed = any(run.scheduled_at and run.scheduled_at > skipped.first for run in job.runs)
        if not has_resumed or now - skipped.first < RECENT:
            count = names.count(skipped.count, "scheduled run")
            yield subject.warning(f"{count} skipped: {skipped.reason}", skipped.first)
