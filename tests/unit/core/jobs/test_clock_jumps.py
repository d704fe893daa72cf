"""Tests schedules, and other waits that count from a stored time, when the leader's clock jumps."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.jobs import cron, runs
from warren.core.traffic import drain
from warren.core.views import events
from warren.model.jobs import RunState
from warren.model.rollouts import RolloutState
from warren.model.tasks import DesiredState
from warren.state import versions
from warren.state.apply import apply
from warren.state.commands import Batch, EndRun, WithdrawTask
from warren.testing import builders
from warren.testing.builders import NOON, a_job, a_run, a_state, at

from tests.unit.core import rollout_kit

DAY = 24 * 60


class Clock:
    """Drives a job whose runs finish immediately. All times are minutes after NOON."""

    def __init__(self, schedule: str = "* * * * *", version: int = 6, **policy: Any) -> None:
        self.state = a_state(services=[a_job(schedule=schedule, **policy)])
        self.version = version
        self.events: list[str] = []

    def shows(self, *minutes: int) -> list[int]:
        """Returns the scheduled times of the runs that start."""
        started = []
        for minute in minutes:
            now, before = at(minute * 60 + 1), self.state
            batch = Batch(commands=cron.decide(before, now, None, self.version).commands)
            assert versions.version_of(batch) <= self.version
            self.state, _ = apply(before, batch)
            self.events += [each.message for each in events.derive(before, self.state, now)]
            assert cron.decide(self.state, now, None, self.version).commands == ()
            for run in self.state.services["backup"].live_runs:
                started.append((run.scheduled_at - NOON) // timedelta(minutes=1))  # type: ignore[operator]
                end = EndRun(service="backup", run=run.number, state=RunState.SUCCEEDED, now=now)
                self.state, _ = apply(self.state, end)
        return started


@pytest.mark.parametrize("history", [1, 10])
@pytest.mark.parametrize("jump", [5, 60, 3 * DAY])
def test_continues_after_a_jump_ahead_and_repeats_nothing(jump: int, history: int) -> None:
    clock = Clock(history=history)

    assert clock.shows(1, jump, 1, 2, 3) == [1, jump, 2, 3]
    assert clock.shows(jump - 1, jump, jump + 1) == [jump - 1, jump + 1]
    assert sum("the schedule continues at 2026-06-01 12:02" in e for e in clock.events) == 1


def test_continues_after_a_jump_ahead_beside_older_managers() -> None:
    assert Clock(version=5).shows(1, 3 * DAY, 1, 2) == [1, 3 * DAY, 2]


@pytest.mark.parametrize("version", [5, 6])
def test_repeats_no_time_after_the_clock_is_set_back(version: int) -> None:
    clock = Clock(version=version, history=2)
    clock.shows(*range(1, 31))

    assert clock.shows(*range(10, 33)) == [31, 32]


def test_says_that_the_clock_was_set_back() -> None:
    clock = Clock()

    clock.shows(*range(1, 6), 2, 3)

    assert [
        event.rpartition("+00:00: ")[2].removeprefix("backup: ") for event in clock.events[-2:]
    ] == [
        "the leader's clock was set back: the schedule continues at 2026-06-01 12:03+00:00 "
        "instead of 2026-06-01 12:06+00:00",
        "the clock was set back, and this time had already passed",
    ]


def test_does_not_stall_after_a_correction_of_days() -> None:
    clock = Clock()
    clock.shows(*range(4 * DAY, 4 * DAY + 20), 4 * DAY + 21, 4 * DAY + 23)

    assert clock.shows(DAY, DAY + 1) == [DAY + 1]


def test_a_short_jump_back_runs_no_time_from_before_the_schedule() -> None:
    assert Clock("0 3 * * *").shows(1, -3 * DAY, 2, 15 * 60) == [15 * 60]


def test_a_schedule_that_was_set_while_the_clock_was_ahead_starts() -> None:
    assert Clock().shows(0, -3 * DAY, 1 - 3 * DAY) == [1 - 3 * DAY]


def test_the_deadline_of_a_run_from_the_future_counts_from_its_task() -> None:
    run = a_run(started_at=at(86400), deadline=timedelta(seconds=30))
    tasks = [builders.a_run_task()]
    state = a_state(nodes=[builders.a_node()], services=[a_job(runs=[run])], tasks=tasks)

    assert runs.decide(state, at(10), builders.counting_ids()).wake_at == at(30)


def test_a_task_that_was_withdrawn_in_the_future_is_withdrawn_again() -> None:
    task = builders.a_task(1, "w1", desired=DesiredState.DRAINING)
    task = replace(task, draining_since=at(86400), withdrawn_at=at(86400))
    state = rollout_kit.a_world(builders.a_service(), task)

    assert drain.decide(state, at(10), {}).commands[:1] == (
        WithdrawTask(task_id=task.id, now=at(10)),
    )


def test_a_rollout_does_not_wait_for_times_in_the_future() -> None:
    times = dict.fromkeys(("ready_at", "next_at", "progress_at"), at(86400))
    service = builders.an_update(replicas=1, rollout={"state": RolloutState.RUNNING, **times})
    world = rollout_kit.World(rollout_kit.a_world(service, builders.a_task(1, "w1")))

    world.run()

    assert rollout_kit.of(world.state).state is RolloutState.COMPLETE
    assert world.now < at(600)
