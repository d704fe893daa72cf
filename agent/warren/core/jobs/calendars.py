"""Which runs begin because their time has come. Pure; asked by `core/reconcile.py`.

The law, for a job with a schedule. The time that comes next is in the state, and moves on in the
step that begins its run: so a new leader starts nothing twice, and one that is late finds what was
missed.

    the next time is not known      -> it is, from when the schedule was last changed
    it has not come                 -> wait; `clock_jumps.py` decides if a clock was set back
    it has come, and others since   -> only the latest of them counts, the others are left out
    that has passed once before     -> it is left out, too
    it is late by more than
      `starting_deadline`           -> it is left out
    an earlier run finds no node    -> that run fails, so that it neither blocks nor piles up
    a run goes on, and `forbid`     -> it is left out, and never made up for
    else                            -> it begins

What is left out is noted in the calendar, and told as an event.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from datetime import datetime

from warren.core.decisions import Decision, is_in_future, joined
from warren.core.jobs import clock_jumps, runs, schedules
from warren.core.jobs.schedules import Due, Schedule
from warren.model.jobs import Calendar, Concurrency, JobPolicy, RunState, SkippedRuns
from warren.model.services import Service
from warren.model.units import format_duration
from warren.state import apply_jobs
from warren.state.cluster import ClusterState
from warren.state.commands import Command, EndRun, SetCalendar, StartRun
from warren.state.versions import COMMANDS_VERSION


def decide(
    state: ClusterState,
    now: datetime,
    among: Iterable[str] | None = None,
    commands_version: int = COMMANDS_VERSION,
) -> Decision:
    """Runs to begin, and notes of those that are left out, for every job or for those `among` which
    to look."""
    names = state.services if among is None else among
    decisions = [
        decide_service(state, service, now, commands_version)
        for name in sorted(names)
        if (service := state.services.get(name)) is not None and service.calendar is not None
    ]
    return joined(decisions)


def decide_service(
    state: ClusterState, service: Service, now: datetime, commands_version: int = COMMANDS_VERSION
) -> Decision:
    """What the calendar of one job calls for."""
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
        return Decision(commands=tuple(_noted(service, calendar, next_at)), wake_at=next_at)
    due = schedules.latest_due(schedule, next_at, now)
    following = schedules.next_after(schedule, max(now, due.latest))
    ends = tuple(_ends_of_unplaced(state, service, schedule, due, now))
    ended = {end.run for end in ends}
    left = replace(service, runs=tuple(run for run in service.runs if run.number not in ended))
    command = _begun(left, policy, due, following, now)
    is_start = isinstance(command, StartRun)
    return Decision(commands=(*ends, command) if is_start else (command,), wake_at=following)


def _ends_of_unplaced(
    state: ClusterState, service: Service, schedule: Schedule, due: Due, now: datetime
) -> Iterator[EndRun]:
    """Ends the runs without a node that give way to the run that is due.

    A scheduled run that never had a node gives way at once. A run that was started by hand or has
    done some work gives way only if it blocks the schedule, and has done so once already. A
    rollout's run never does: its failure would roll the service back.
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
            reason = f"it found no node before the next run was due: {why}"
            yield runs.ending(service, run, progress, RunState.FAILED, reason, now)


def _noted(service: Service, calendar: Calendar, next_at: datetime) -> Iterator[Command]:
    if calendar.next_at is None:
        after = replace(calendar, next_at=next_at)
        yield SetCalendar(service=service.spec.name, expected=calendar, calendar=after)


def _begun(
    service: Service, policy: JobPolicy, due: Due, following: datetime | None, now: datetime
) -> Command:
    """The run that is due, or the note that there is none."""
    calendar = service.calendar
    assert calendar is not None, "something is due by it"
    name, first = service.spec.name, calendar.next_at or due.latest
    obstacle = _obstacle(service, policy, due, now)
    skipped = calendar.skipped
    if obstacle:
        skipped = SkippedRuns(count=due.missed + 1, first=first, reason=obstacle)
    elif due.missed:
        reason = "no manager led the cluster when they were due, or the clock jumped ahead"
        skipped = SkippedRuns(count=due.missed, first=first, reason=reason)
    # Where this host cannot tell what follows, another counts from here, so nothing comes twice.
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


def _obstacle(service: Service, policy: JobPolicy, due: Due, now: datetime) -> str:
    if clock_jumps.has_passed(service, due.latest, now):
        return "the clock was set back, and this time has passed once already"
    if policy.starting_deadline and now - due.latest > policy.starting_deadline:
        late = format_duration(policy.starting_deadline)
        return f"it is more than {late} late (job.starting_deadline)"
    if service.live_runs and policy.concurrency is Concurrency.FORBID:
        return apply_jobs.going_on(service)
    return ""
