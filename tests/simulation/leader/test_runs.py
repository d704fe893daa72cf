"""Tests the invariants of job runs with examples of what they forbid."""

from collections import Counter
from dataclasses import replace
from itertools import pairwise

from warren.model.jobs import Calendar, RunState, SkippedRuns
from warren.model.services import Service
from warren.testing.builders import NOON, a_job, a_run, a_state, at

from tests.simulation.leader.runs import RunInvariants


def broken(*jobs: Service) -> list[str]:
    laws, states = RunInvariants(Counter()), [a_state(services=[job]) for job in jobs]
    return [each for pair in pairwise(states) for each in laws.run_history(*pair)]


def minutely(**values: object) -> Service:
    job = a_job(schedule="* * * * *", next_at=at(60))
    return replace(job, **values)  # type: ignore[arg-type]


def test_detects_a_time_that_runs_twice() -> None:
    twice = [a_run(number, scheduled_at=at(60)) for number in (1, 2)]

    assert broken(a_job(), a_job(runs=twice)) == [
        "run 2 of backup is for 2026-06-01 12:01:00+00:00, and so was run 1"
    ]


def test_detects_an_ended_run_that_is_live_again() -> None:
    ended = a_run(state=RunState.FAILED)

    assert broken(a_job(), a_job(runs=[ended]), a_job(runs=[a_run()])) == [
        "run 1 of backup had failed, and is running"
    ]


def test_detects_a_missed_time_that_is_not_reported() -> None:
    calendar = Calendar(since=NOON, next_at=at(180))
    told = replace(calendar, skipped=SkippedRuns(count=2, first=at(60), reason="late"))

    assert broken(minutely(), minutely(calendar=calendar)) == [
        "backup was due 2 times, had 0 runs and left out 0"
    ]
    assert broken(minutely(), minutely(calendar=told)) == []


def test_detects_a_rollout_that_runs_its_job_twice() -> None:
    twice = [a_run(number, key="rollout:web-r2/before/0") for number in (1, 2)]

    assert broken(a_job(), a_job(runs=twice)) == [
        "run 2 of backup is for rollout:web-r2/before/0, and so was run 1"
    ]
