"""Tests which scheduled runs start, and which are skipped."""

from datetime import datetime, timedelta
from typing import Any

import pytest
from warren.core.base.decisions import Decision
from warren.core.jobs import cron, schedules
from warren.model.jobs import Calendar, Concurrency, SkippedRuns
from warren.model.services import Service
from warren.state.apply import apply
from warren.state.commands import Batch, SetCalendar, StartRun
from warren.testing.builders import NOON, a_job, a_run, a_state, at

MINUTELY = "* * * * *"
MISSED = "the cluster had no leader when they were due, or the clock jumped ahead"


def decided(service: Service, now: datetime) -> Decision:
    return cron.decide(a_state(services=[service]), now)


def skipped(**values: Any) -> SkippedRuns:
    return SkippedRuns(**{"count": 1, "first": at(60), **values})


def moved(service: Service, next_at: datetime, left_out: SkippedRuns | None = None) -> SetCalendar:
    assert service.calendar is not None
    after = Calendar(since=NOON, next_at=next_at, skipped=left_out)
    return SetCalendar(service="backup", expected=service.calendar, calendar=after)


def test_a_job_without_a_schedule_runs_only_on_request() -> None:
    assert decided(a_job(), at(0)) == Decision()


def test_the_first_time_counts_from_the_change_of_the_schedule() -> None:
    service = a_job(schedule=MINUTELY)

    assert decided(service, at(30)) == Decision(commands=(moved(service, at(60)),), wake_at=at(60))


def test_waits_for_the_next_scheduled_time() -> None:
    assert decided(a_job(schedule=MINUTELY, next_at=at(60)), at(59)) == Decision(wake_at=at(60))


def test_a_run_starts_when_it_is_due() -> None:
    service = a_job(schedule=MINUTELY, next_at=at(60))

    assert decided(service, at(61)) == Decision(
        commands=(
            StartRun(
                service="backup",
                key="2026-06-01T12:01:00+00:00",
                scheduled_at=at(60),
                expected=service.calendar,
                calendar=Calendar(since=NOON, next_at=at(120)),
                now=at(61),
            ),
        ),
        wake_at=at(120),
    )


def test_the_latest_missed_time_runs_and_the_others_are_reported() -> None:
    (command,) = decided(a_job(schedule=MINUTELY, next_at=at(60)), at(250)).commands

    assert isinstance(command, StartRun)
    assert command.scheduled_at == at(240)
    assert command.calendar == Calendar(
        since=NOON,
        next_at=at(300),
        skipped=skipped(count=3, reason=MISSED),
    )


def test_a_year_without_a_leader_is_one_run() -> None:
    year = at(0) + timedelta(days=365)

    (command,) = decided(a_job(schedule=MINUTELY, next_at=at(60)), year).commands

    assert isinstance(command, StartRun)
    assert command.scheduled_at == year


def test_a_run_that_would_be_too_late_is_skipped() -> None:
    service = a_job(schedule="@hourly", next_at=at(0), starting_deadline=timedelta(minutes=5))

    late = skipped(first=at(0), reason="it is more than 5m late (job.starting_deadline)")
    assert decided(service, at(301)).commands == (moved(service, at(3600), late),)


def test_a_concurrent_run_is_skipped_if_the_job_forbids_it() -> None:
    service = a_job(
        schedule=MINUTELY, next_at=at(60), concurrency=Concurrency.FORBID, runs=[a_run(7)]
    )

    reason = "run 7 of backup is still running, and job.concurrency is forbid"
    assert decided(service, at(60)).commands == (moved(service, at(120), skipped(reason=reason)),)


def test_a_clock_that_went_back_starts_nothing() -> None:
    state = a_state(services=[a_job(schedule=MINUTELY, next_at=at(60))])
    begun, _ = apply(state, Batch(commands=cron.decide(state, at(61)).commands))

    assert cron.decide(begun, at(10)) == Decision(wake_at=at(120))


def test_a_job_that_is_being_removed_starts_no_run() -> None:
    assert decided(a_job(schedule=MINUTELY, next_at=at(60), removing=True), at(61)) == Decision()


def test_a_leader_that_does_not_know_the_zone_leaves_the_next_time_to_another(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    service = a_job(schedule=MINUTELY, next_at=at(60))
    with monkeypatch.context() as host:
        host.setattr(schedules, "next_after", lambda schedule, moment: None)
        decision = decided(service, at(61))

    begun, _ = apply(a_state(services=[service]), Batch(commands=decision.commands))
    (noted,) = cron.decide(begun, at(70)).commands

    assert begun.services["backup"].calendar == Calendar(since=at(61))
    assert isinstance(noted, SetCalendar)
    assert noted.calendar.next_at == at(120)
