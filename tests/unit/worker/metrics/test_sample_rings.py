"""Tests that a worker's samples keep their place in time, and take a bounded amount of memory."""

import math
from array import array

from warren.core.usage_history.merging import KEPT_POINTS
from warren.worker.metrics.sample_rings import INACTIVE_OTHERS_MAX, INACTIVE_TASKS_MAX, SampleRings


def cpus(rings: SampleRings, *keys: str) -> list[float | None]:
    return [None if math.isnan(each) else each for each in array("f", rings.series(keys)["cpus"])]


def test_skipped_slots_and_the_time_after_the_last_sample_are_gaps() -> None:
    rings = SampleRings()

    rings.record(0, {"a": {"cpus": 1}, "b": {"cpus": 10}})
    rings.record(2, {"a": {"cpus": 2}})
    rings.record(3, {"b": {"cpus": 30}})

    assert cpus(rings, "a") == [None] * (KEPT_POINTS - 4) + [1, None, 2, None]
    assert cpus(rings, "a", "b", "unknown")[-4:] == [11, None, 2, 30]


def test_samples_expire_after_an_hour() -> None:
    rings = SampleRings()

    rings.record(0, {"a": {"cpus": 1}, "b": {"cpus": 1}})
    rings.record(KEPT_POINTS, {"b": {"cpus": 2}})

    assert (rings.series(["a"]), cpus(rings, "b")) == ({}, [None] * (KEPT_POINTS - 1) + [2])


def test_churn_evicts_the_oldest_tasks_but_not_their_service() -> None:
    rings = SampleRings()
    rings.record(0, {"service/old": {"cpus": 1}})

    for slot in range(1, 30):
        rings.record(slot, {f"task/{slot}-{each}": {"cpus": 1} for each in range(20)})

    assert len(rings) == 1 + INACTIVE_TASKS_MAX + 20
    assert [bool(rings.series([key])) for key in ("service/old", "task/1-0", "task/28-0")] == [
        True,
        False,
        True,
    ]


def test_the_number_of_departed_services_is_bounded() -> None:
    rings = SampleRings()

    rings.record(0, {f"service/{each}": {"cpus": 1} for each in range(INACTIVE_OTHERS_MAX + 9)})
    rings.record(1, {})

    assert len(rings) == INACTIVE_OTHERS_MAX
