"""Decides how a schedule continues after the leader's clock was set back.

The stored next time is then too far ahead. It is moved back to the first time after now, and the
period that the schedule had already passed is recorded, so that its times do not run again. That
period excludes what is known not to have run: the times before the schedule was set, and the times
that were skipped when the clock jumped ahead.

As in Debian's cron, a clock that goes back by more than `CORRECTION_THRESHOLD` is assumed to have
been wrong for a long time. The period then starts at the oldest retained run, so the job does not
stall for days.
"""

from dataclasses import replace
from datetime import datetime, timedelta

from warren.core.base.decisions import CLOCK_SKEW, Decision
from warren.core.jobs import schedules
from warren.core.jobs.schedules import Schedule
from warren.model.jobs import Calendar, ElapsedPeriod
from warren.model.services import Service
from warren.state import versions
from warren.state.commands import SetCalendar

CORRECTION_THRESHOLD = timedelta(hours=3)
PERIODS_MAX = 10
_ELAPSED_SINCE = versions.FIELDS_SINCE[Calendar, "elapsed"]


def rewind(
    service: Service, schedule: Schedule, now: datetime, commands_version: int
) -> Decision | None:
    """Moves the next time back if it is ahead of the clock. Returns None if it stays unchanged."""
    before = service.calendar
    if before is None or before.next_at is None:
        return None
    first = schedules.upcoming(schedule, now)
    if first is None or first >= before.next_at:
        return None
    if schedules.next_after(schedule, before.next_at - timedelta(seconds=1)) != before.next_at:
        return None  # The previous leader had different time zone data.
    period = _elapsed_period(service, schedule, first, before.next_at)
    can_record = commands_version >= _ELAPSED_SINCE
    is_slight = schedules.upcoming(schedule, now + CLOCK_SKEW) == before.next_at
    if period.start <= first and (is_slight or not can_record):
        return None  # These times have already passed, so the schedule waits for the clock.
    elapsed = (*before.elapsed, period)[-PERIODS_MAX:] if can_record else before.elapsed
    after = replace(before, next_at=first, elapsed=elapsed)
    # `apply` rejects a next time that moves back, so the first command clears it.
    cleared = replace(after, since=now, next_at=None)
    commands = (
        SetCalendar(service=service.spec.name, expected=before, calendar=cleared),
        SetCalendar(service=service.spec.name, expected=cleared, calendar=after),
    )
    return Decision(commands=commands, wake_at=first)


def has_passed(service: Service, scheduled_at: datetime, now: datetime) -> bool:
    """Returns whether the schedule had reached this time before the clock was set back.

    When the clock returns into an elapsed period, the times before that period are not caught up.
    """
    periods = service.calendar.elapsed if service.calendar is not None else ()
    return any(run.scheduled_at == scheduled_at for run in service.runs) or any(
        period.start <= now and scheduled_at < period.end for period in periods
    )


def _elapsed_period(
    service: Service, schedule: Schedule, first: datetime, end: datetime
) -> ElapsedPeriod:
    """Returns the part of the time from `first` to `end` that must not run again."""
    assert service.calendar is not None, (
        "only an existing schedule status can be ahead of the clock"
    )
    since, skipped = service.calendar.since, service.calendar.skipped
    if first <= since < end:
        return ElapsedPeriod(start=since, end=end)
    was_skipped = (
        skipped is not None
        and skipped.first <= first
        and schedules.count_between(schedule, skipped.first, first) < skipped.count
    )
    if not was_skipped and end - first <= CORRECTION_THRESHOLD:
        return ElapsedPeriod(start=first, end=end)
    kept = (run.scheduled_at for run in service.runs if run.scheduled_at is not None)
    return ElapsedPeriod(start=min((at for at in kept if first <= at < end), default=end), end=end)
