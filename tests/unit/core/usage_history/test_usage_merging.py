"""Tests how the samples of several nodes are aligned and added up."""

from datetime import timedelta

import pytest
from warren.core.usage_history import merging
from warren.core.usage_history.merging import KEPT_POINTS, Received
from warren.model.usage_history import POINTS
from warren.testing.builders import NOON

from tests.modules.samples import some_samples


def merged(second: float, *nodes: tuple[float, list[float | None]]) -> list[float | None]:
    """Returns the CPU points at a second past noon. Each node has an age and its last values."""
    now = NOON + timedelta(seconds=second)
    received = [
        Received(samples=some_samples(age=timedelta(seconds=age), cpus=values), at=now)
        for age, values in nodes
    ]
    end = merging.last_slot(received, now)
    return [each.cpus for each in merging.points({"cpus": merging.total(received, "cpus", end)})]


def test_a_sum_has_a_gap_only_where_every_node_has_one() -> None:
    assert merged(5, (5, [1, None, None, 0]), (5, [2, 4, None, 0]))[-5:] == [None, 3, 4, None, 0]


def test_the_last_point_waits_for_a_node_that_samples_a_little_later() -> None:
    assert merged(1, (1, [1, 2]), (29, [10]))[-1] == 11


def test_a_node_that_has_stopped_sampling_does_not_hold_back_the_others() -> None:
    assert merged(1, (1, [1, 1, 1, 1]), (91, [10]))[-4:] == [11, 1, 1, 1]
    assert merged(1, (86_400, [10])) == [None] * POINTS


@pytest.mark.parametrize("second", range(0, 30, 7))
def test_a_constant_load_stays_constant_whatever_the_clocks_are(second: int) -> None:
    nodes = [(age, [1.0] * KEPT_POINTS) for age in (0, 7.5, 14.9, 15.1, 22, 29.9)]

    assert merged(second, *nodes) == [6] * POINTS  # type: ignore[arg-type]
