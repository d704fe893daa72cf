"""Tests when the autoscaler changes the replica count, and the reasons that it gives."""

import random
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.autoscaling import autoscaler
from warren.core.autoscaling.autoscaler import Tracking
from warren.core.autoscaling.loads import Readings
from warren.core.views import events, object_views
from warren.model.autoscaling import AutoscalePolicy, AutoscaleStatus, PrometheusTarget, QueryResult
from warren.model.services import Service
from warren.state.apply import apply
from warren.state.commands import Applied
from warren.testing.builders import a_node, a_service, a_state, a_task, an_update, at

QUERY = PrometheusTarget(url="http://prometheus.example", query="sum(backlog)", target=10)
MINUTE = timedelta(minutes=1)


def a_policy(**values: Any) -> AutoscalePolicy:
    return AutoscalePolicy(**{"max": 10, "prometheus": QUERY, "scale_down_window": MINUTE} | values)


class Leader:
    """Evaluates a service every two seconds. Its tasks are ready at once, except `unready`."""

    def __init__(self, replicas: int, service: Service | None = None, **policy: Any) -> None:
        self.service = service or a_service(replicas=replicas, autoscale=a_policy(**policy))
        self.tracking: Tracking | None = None
        self.status = AutoscaleStatus()
        self.seconds = 0
        self.unready: set[int] = set()
        self.events: list[str] = []

    def run(self, load: float | None, seconds: int) -> list[tuple[int, int]]:
        """Returns the time and the new count of each step. A load of None is a failed query."""
        result = QueryResult(problem="refused") if load is None else QueryResult(values=(load,))
        steps = []
        for _ in range(seconds // 2):
            before, now = self.service.spec.replicas, at(self.seconds)
            tasks = [a_task(n, "" if n in self.unready else "w1") for n in range(1, 1 + before)]
            state = a_state(nodes=[a_node("w1")], services=[self.service], tasks=tasks)
            readings = Readings(queries={QUERY: result})
            found = autoscaler.evaluate(state, self.service, self.tracking, readings, now)
            self.tracking, self.status, after = found.tracking, found.status, state
            for command in found.commands:
                after, outcome = apply(after, command)
                assert isinstance(outcome, Applied)
            self.service = after.services["web"]
            self.events += [
                f"{e.kind.value}: {e.message}" for e in events.derive(state, after, now)
            ]
            if self.service.spec.replicas != before:
                steps.append((self.seconds, self.service.spec.replicas))
            self.seconds += 2
        return steps


def test_a_rise_is_answered_after_the_window_by_one_step_with_its_reason() -> None:
    leader = Leader(2)

    assert leader.run(45, 60) == [(4, 5)]
    assert leader.events == [
        "service_scaled: web was scaled from 2 to 5: prometheus is 22.5 for each task, and the "
        "target is 10"
    ]


def test_a_spike_shorter_than_the_window_adds_no_task() -> None:
    leader = Leader(2)

    assert leader.run(20, 10) + leader.run(90, 4) + leader.run(20, 10) == []


def test_a_fall_stops_at_the_highest_recommendation_in_the_window() -> None:
    leader = Leader(8)

    steps = leader.run(10, 30) + leader.run(50, 2) + leader.run(10, 90)

    assert steps == [(60, 5), (92, 1)]


@pytest.mark.parametrize(
    ("load", "replicas"),
    [(44, 4), (44.5, 5), (31, 4), (30, 3), (60.5, 6), (63, 7), (0, 2), (1e18, 10)],
)
def test_the_count_for_a_load(load: float, replicas: int) -> None:
    leader = Leader(4, min=2)

    leader.run(load, 120)

    assert leader.service.spec.replicas == replicas


def test_a_bound_is_named_as_the_reason() -> None:
    leader = Leader(3, max=3)

    leader.run(60, 2)

    assert leader.status.message == (
        "prometheus is 20 for each task, and the target is 10; limited by max"
    )


def test_a_new_leader_waits_for_a_whole_window() -> None:
    leader = Leader(8)
    leader.run(10, 58)

    leader.tracking = None

    assert leader.run(10, 70) == [(118, 1)]


@pytest.mark.parametrize("jump", [3600, -3600])
def test_a_jump_of_the_clock_restarts_the_window(jump: int) -> None:
    leader = Leader(8)
    leader.run(10, 10)

    leader.seconds += jump

    assert leader.run(10, 70) == [(70 + jump, 1)]


def test_a_missing_metric_holds_the_count_and_is_reported_once() -> None:
    leader = Leader(8)
    leader.run(10, 50)

    held = leader.run(None, 600)
    message = leader.status.message
    status = object_views.service_status(a_state(), leader.service, ())
    resumed = leader.run(10, 70)

    assert (held, message, resumed) == ([], "holding: prometheus: refused", [(710, 1)])
    assert status.warnings == (
        "autoscaling lacks a metric, and does not scale down: prometheus: refused",
    )
    assert leader.events[:2] == [
        "autoscale_failing: web lacks a metric to scale by: prometheus: refused",
        "autoscale_recovered: web no longer lacks a metric to scale by",
    ]


def test_a_short_gap_is_not_reported_and_does_not_restart_the_window() -> None:
    leader = Leader(8)

    steps = leader.run(10, 56) + leader.run(None, 8) + leader.run(10, 10)

    assert (steps, len(leader.events)) == ([(64, 1)], 1)


def test_one_metric_adds_tasks_while_another_is_missing_but_removes_none() -> None:
    leader = Leader(2, requests_per_second=5)

    assert leader.run(40, 10) + leader.run(0, 200) == [(4, 4)]


def test_a_rollout_can_gain_tasks_but_loses_none_until_a_window_after_its_end() -> None:
    leader = Leader(2, an_update(replicas=2, autoscale=a_policy()))

    during = leader.run(40, 10) + leader.run(10, 190)
    message = leader.status.message
    leader.service = replace(leader.service, rollouts=())

    assert (during, leader.run(10, 70)) == ([(4, 4)], [(260, 1)])
    assert message.startswith("not scaling down during a rollout: prometheus is 2.5")


@pytest.mark.parametrize(("unready", "steps"), [(2, []), (3, [(60, 2)])])
def test_only_an_unready_task_that_would_remain_prevents_a_fall(
    unready: int, steps: list[tuple[int, int]]
) -> None:
    leader = Leader(4)
    leader.unready = {unready}

    assert leader.run(20, 100) == steps


def test_a_service_scaled_to_zero_stays_there() -> None:
    leader = Leader(0)

    assert (leader.run(50, 20), leader.status.message) == ([], autoscaler.SUSPENDED)


@pytest.mark.parametrize("load", [10, 60, 99])
def test_strong_noise_around_a_whole_number_of_tasks_never_removes_one(load: int) -> None:
    leader, noise = Leader(1, max=20, scale_down_window=5 * MINUTE), random.Random(load)

    steps = [step for _ in range(400) for step in leader.run(load * noise.uniform(0.8, 1.2), 2)]

    counts = [replicas for _, replicas in steps]
    assert counts == sorted(counts)
