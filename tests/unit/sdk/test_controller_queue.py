"""Tests the order in which a controller works on its resources."""

import math

from warren.sdk.work_queue import WorkQueue


def test_changed_names_come_before_overdue_ones_and_each_comes_once() -> None:
    work = WorkQueue()
    work.add_at("late", 2.0)
    work.add_at("early", 1.0)
    work.add_at("b", 0.0)
    for name in ("b", "a", "b"):
        work.add_changed(name)
    work.add_at("a", 0.0)

    assert [work.take(5.0) for _ in range(5)] == ["b", "a", "early", "late", None]


def test_a_name_waits_for_the_time_that_was_set_last() -> None:
    work = WorkQueue()
    work.add_at("a", 1.0)
    work.add_at("a", 3.0)

    assert (work.next_due(), work.take(2.0), work.take(3.0)) == (3.0, None, "a")
    assert work.next_due() == math.inf
