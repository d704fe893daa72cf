"""Starts the scheduled runs of jobs when they are due. `core/reconcile.py` calls this.

The next scheduled time is stored in the state, and advances in the same command that starts its
run. A new leader therefore never starts a run twice, and a late one detects the missed times.

    the next time is unknown         -> compute it from the last change to the schedule
    it is in the future              -> wait; `clock_jumps.py` handles a clock that was set back
    several times are due            -> only the latest counts, and the others are skipped
    that time already passed once    -> skip it
    it is late by more than
      `starting_deadline`            -> skip it
    an earlier run is unschedulable  -> fail that run, so that it neither blocks nor piles up
    a run is active, with `forbid`   -> skip it, and never catch up
    otherwise                        -> start the run

Skipped runs are recorded in the schedule status and reported as events.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from datetime import datetime

from warren.core.base.decisions import Decision, is_in_future, merge_decisions
from warren.core.jobs import clock_jumps, runs, schedules
from warren.core.jobs.schedules import DueTimes, Schedule
from warren.model.jobs import Calendar, Concurrency, JobPolicy, RunState, SkippedRuns
from warren.model.services import Service
from warren.model.units import format_duration
from warren.state.apply import jobs as apply_jobs
from warren.state.cluster import ClusterState
from warren.state.commands import Command, EndRun, SetCalendar, StartRun
from warren.state.versions import COMMANDS_VERSION


def decide(
    state: ClusterState,
    now: datetime,
    among: Iterable[str] | None = None,
    commands_version: int = COMMANDS_VERSION,
) -> Decision:
    """Starts due runs and records skipped ones, for the jobs in `among` or for all jobs."""
    names = state.services if among is None else among
    decisions = [
        decide_service(state, service, now, commands_version)
        for name in sorted(names)
        if (service := state.services.get(name)) is not None and service.calendar is not None
    ]
    return merge_decisions(decisions)


def decide_service(
    state: ClusterState, service: Service, now: datetime, commands_version: int = COMMANDS_VERSION
) -> Decision:
    """Returns the decision for one job's schedule."""
    calendar, policy = service.calendar, service.spec.job
    if calendar is None or policy is None or service.removing:
        return Decision()
    schedule = Schedule(line=policy.schedule, time_zone=policy.time_zone)
    next_at = calendar.next_at or schedules.next_after(schedule, calendar.since)
    if next_at is None:
        return Decision()
    if rewound := clock_jumps.rewind(service, schedule, now, commands_version):
        return rewound
    if next_at > now:
        return Decision(
            commands=tuple(_record_next_time(service, calendar, next_at)), wake_at=next_at
        )
    due = schedules.latest_due(schedule, next_at, now)
    following = schedules.next_after(schedule, max(now, due.latest))
    ends = tuple(_fail_unplaced_runs(state, service, schedule, due, now))
    ended = {end.run for end in ends}
    left = replace(service, runs=tuple(run for run in service.runs if run.number not in ended))
    command = _start_or_skip(left, policy, due, following, now)
    is_start = isinstance(command, StartRun)
    return Decision(commands=(*ends, command) if is_start else (command,), wake_at=following)


def _fail_unplaced_runs(
    state: ClusterState, service: Service, schedule: Schedule, due: DueTimes, now: datetime
) -> Iterator[EndRun]:
    """Fails the unschedulable runs that must yield to the run that is due.

    A scheduled run that never had a node yields immediately. A run that was started manually or has
    done some work yields only if it blocks the schedule and has already done so once. A rollout's
    run never yields, because its failure would roll the service back.
    """
    forbids = service.spec.job is not None and service.spec.job.concurrency is Concurrency.FORBID
    for run in service.live_runs:
        tasks = [task for task in state.tasks_of(service.spec.name) if task.run == run.number]
        progress = runs.progress_of(tasks)
        if progress.unplaced is None or run.key.startswith("rollout:"):
            continue
        since = progress.unplaced.created_at
        first_blocked = schedules.next_after(schedule, since) or now
        has_blocked = first_blocked < due.latest or is_in_future(since, now)
        if (run.scheduled_at is not None and not progress.placed) or (forbids and has_blocked):
            why = progress.unplaced.status.message
            reason = f"could not be placed on a node before the next run was due: {why}"
            yield runs.finish_run(service, run, progress, RunState.FAILED, reason, now)


def _record_next_time(service: Service, calendar: Calendar, next_at: datetime) -> Iterator[Command]:
    if calendar.next_at is None:
        after = replace(calendar, next_at=next_at)
        yield SetCalendar(service=service.spec.name, expected=calendar, calendar=after)


def _start_or_skip(
    service: Service, policy: JobPolicy, due: DueTimes, following: datetime | None, now: datetime
) -> Command:
    """Returns the command that starts the due run, or that records it as skipped."""
    calendar = service.calendar
    assert calendar is not None, "a due run implies a schedule status"
    name, first = service.spec.name, calendar.next_at or due.latest
    obstacle = _skip_reason(service, policy, due, now)
    skipped = calendar.skipped
    if obstacle:
        skipped = SkippedRuns(count=due.missed + 1, first=first, reason=obstacle)
    elif due.missed:
        reason = "the cluster had no leader when they were due, or the clock jumped ahead"
        skipped = SkippedRuns(count=due.missed, first=first, reason=reason)
    # If this host cannot compute the next time, another counts from here, so nothing runs twice.
    since = calendar.since if following is not None else max(now, due.latest)
    elapsed = tuple(period for period in calendar.elapsed if period.end > (following or now))
    after = Calendar(since=since, next_at=following, skipped=skipped, elapsed=elapsed)
    if obstacle:
        return SetCalendar(service=name, expected=calendar, calendar=after)
    return StartRun(
        service=name,
        key=due.latest.isoformat(),
        scheduled_at=due.latest,
        expected=calendar,
        calendar=after,
        now=now,
    )


def _skip_reason(service: Service, policy: JobPolicy, due: DueTimes, now: datetime) -> str:
    if clock_jumps.has_passed(service, due.latest, now):
        return "the clock was set back, and this time had already passed"
    if policy.starting_deadline and now - due.latest > policy.starting_deadline:
        late = format_duration(policy.starting_deadline)
        return f"it is more than {late} late (job.starting_deadline)"
    if service.live_runs and policy.concurrency is Concurrency.FORBID:
        return apply_jobs.still_running_message(service)
    return ""
