"""Describes jobs for the REST API: their schedule, their next times and their latest runs."""

from dataclasses import dataclass
from datetime import datetime
from typing import Any

from warren.core.jobs import schedules
from warren.model import units
from warren.model.jobs import JobPolicy
from warren.model.services import Run, Service
from warren.model.views import RunView
from warren.reports import run_reports

NEXT_TIMES = 5
"""The number of scheduled times in the report of a single job."""
_RUN_KEYS = ("number", "state", "reason", "started_at", "ended_at", "seconds")


@dataclass(frozen=True, slots=True)
class JobSchedule:
    """A job with its next scheduled times."""

    job: Service
    next_times: tuple[datetime, ...]


def schedule_of(job: Service) -> JobSchedule:
    """Returns the job with the time that the leader has scheduled, and the times that follow it."""
    policy, times = job.spec.job or JobPolicy(), list[datetime]()
    schedule = schedules.Schedule(line=policy.schedule, time_zone=policy.time_zone)
    moment = job.calendar.next_at if job.calendar is not None else None
    while moment is not None and len(times) < NEXT_TIMES:
        times.append(moment)
        moment = schedules.next_after(schedule, moment)
    return JobSchedule(job, tuple(times))


def summary(job: Service) -> dict[str, Any]:
    """Returns a job as an item of a list. `last_run` is the latest run that succeeded or failed."""
    spec, policy, last = job.spec, job.spec.job or JobPolicy(), job.last_finished_run
    next_at = job.calendar.next_at if job.calendar is not None else None
    return {
        "name": spec.name,
        "image": spec.image,
        "stack": spec.stack,
        "labels": dict(spec.labels),
        "removing": job.removing,
        "stopped": job.stopped,
        "schedule": policy.schedule,
        "time_zone": policy.time_zone,
        "paused": policy.paused,
        "next_at": units.format_time(next_at) if next_at is not None else None,
        "running": [run.number for run in job.live_runs],
        "last_run": _run(job, last) if last is not None else None,
    }


def details(found: JobSchedule) -> dict[str, Any]:
    """Returns the summary of a job, with its next times and the times that it last skipped."""
    calendar = found.job.calendar
    skipped = calendar.skipped if calendar is not None else None
    return {
        **summary(found.job),
        "next_times": [units.format_time(each) for each in found.next_times],
        "skipped": skipped
        and {
            "count": skipped.count,
            "first": units.format_time(skipped.first),
            "reason": skipped.reason,
        },
    }


def _run(job: Service, run: Run) -> dict[str, Any]:
    report = run_reports.report(RunView(service=job.spec.name, run=run))
    return {key: report[key] for key in _RUN_KEYS}
