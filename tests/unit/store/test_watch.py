"""Tests that waiters see the latest value and never block when it is already available."""

import asyncio

import pytest
from warren.store.watch import Watch, wait_any_newer, wait_replaced, wait_until

from tests.unit.worker.virtual_time import in_virtual_time


async def test_a_value_set_before_the_wait_is_not_missed() -> None:
    watch = Watch(0)
    count = watch.count

    watch.set(1)

    assert await watch.wait_newer(count) == 1
    assert watch.value == 1


async def test_a_slow_waiter_sees_only_the_newest() -> None:
    watch = Watch(0)
    waiter = asyncio.create_task(watch.wait_newer(watch.count))
    await asyncio.sleep(0)

    for value in (1, 2, 3):
        watch.set(value)

    assert await waiter == 3
    assert watch.value == 3


async def test_all_waiters_are_woken() -> None:
    watch = Watch("")
    waiters = [asyncio.create_task(watch.wait_newer(0)) for _ in range(3)]
    await asyncio.sleep(0)

    watch.set("news")

    assert await asyncio.gather(*waiters) == [1, 1, 1]


@in_virtual_time
async def test_waiting_for_several_returns_on_the_first_change_or_timeout_and_cleans_up() -> None:
    one, other, loop = Watch(0), Watch(0), asyncio.get_running_loop()
    began, ends = loop.time(), []
    loop.call_later(1, other.set, 1)

    for seen in (0, 0, 1):
        await wait_any_newer((one, 0), (other, seen), timeout=5)
        ends.append(round(loop.time() - began))

    assert (ends, one._waiting, other._waiting) == ([1, 1, 6], {}, {})


async def test_a_waiter_sleeps_through_the_values_that_do_not_concern_it() -> None:
    watch, evaluated_by = Watch(0), []

    def is_three() -> bool:
        evaluated_by.append(asyncio.current_task())
        return watch.value == 3

    waiter = asyncio.create_task(wait_until(is_three, watch))
    for value in (0, 1, 2, 3):
        await asyncio.sleep(0)
        watch.set(value)
    await waiter

    assert evaluated_by == [waiter, *[asyncio.current_task()] * 4, waiter]


async def test_a_waiter_keeps_waiting_if_its_condition_has_ended_before_it_runs() -> None:
    watch = Watch(0)
    waiter = asyncio.create_task(wait_until(lambda: watch.value == 1, watch))
    await asyncio.sleep(0)

    watch.set(1)
    watch.set(2)
    await asyncio.sleep(0)

    assert not waiter.done()
    watch.set(1)
    await waiter


async def test_the_error_of_a_condition_reaches_only_its_waiter() -> None:
    watch = Watch(1)
    failing = asyncio.create_task(wait_until(lambda: 1 / watch.value > 1, watch))
    other = asyncio.create_task(watch.wait_newer(watch.count))
    await asyncio.sleep(0)

    watch.set(0)

    assert await other == 1
    with pytest.raises(ZeroDivisionError):
        await failing


async def test_any_watch_can_report_a_replaced_object() -> None:
    one, other = Watch(0), Watch([1])
    waiter = asyncio.create_task(wait_replaced(lambda: other.value, other.value, one, other))
    await asyncio.sleep(0)

    other.set([1])

    await waiter
    assert not one._waiting


@in_virtual_time
async def test_the_wait_for_a_condition_ends_after_its_timeout() -> None:
    began = asyncio.get_running_loop().time()

    await wait_until(lambda: False, Watch(0), timeout=5)

    assert asyncio.get_running_loop().time() - began == pytest.approx(5)
