"""Provides `Watch`, which shares the latest of a series of values with many waiters.

Waiters learn that there is a newer value, but do not receive every value. A slow waiter sees only
the latest one, so no queue grows. A watch belongs to one event loop.

A waiter can also pass a condition, which `set` evaluates for each value. It then sleeps through the
values that do not concern it, which costs a function call instead of a step of its task.
"""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, Generic, TypeVar

T = TypeVar("T")
Condition = Callable[[], object]
"""A fast function without side effects. The truth of its result counts."""


class Watch(Generic[T]):
    """Holds the latest value and wakes the tasks that wait for a newer one."""

    def __init__(self, value: T) -> None:
        self._value = value
        self._count = 0
        self._waiting: dict[asyncio.Future[None], Condition | None] = {}
        """The waiters in arrival order, with their conditions."""

    @property
    def value(self) -> T:
        """The latest value."""
        return self._value

    @property
    def count(self) -> int:
        """The number of values set so far. Pass it to `wait_newer` to avoid missing an update."""
        return self._count

    def set(self, value: T) -> None:
        """Sets the value and wakes all waiters, except those whose condition is false."""
        self._value = value
        self._count += 1
        for waiter, condition in self._waiting.items():
            try:
                if not waiter.done() and (condition is None or condition()):
                    waiter.set_result(None)
            except Exception as error:  # noqa: BLE001 - it is the waiter's error, not the setter's
                waiter.set_exception(error)

    async def wait_newer(self, count: int) -> int:
        """Waits until more than `count` values have been set, and returns the new count."""
        while self._count <= count:
            await wait_any_newer((self, self._count))
        return self._count


async def wait_any_newer(*seen: tuple[Watch[Any], int], timeout: float | None = None) -> None:
    """Waits until any watch exceeds its given count, or for `timeout` seconds."""
    if any(watch.count > count for watch, count in seen):
        await asyncio.sleep(0)  # A loop that is always behind must still let others run.
        return
    await _wait_set([watch for watch, _ in seen], None, timeout)


async def wait_until(
    condition: Condition, *watches: Watch[Any], timeout: float | None = None
) -> None:
    """Waits until the condition holds, or for `timeout` seconds.

    The condition is evaluated at once, and whenever one of the watches is set.
    """
    with suppress(TimeoutError):
        async with asyncio.timeout(timeout):
            while not condition():
                await _wait_set(watches, condition, None)


async def wait_replaced(
    read: Callable[[], T], known: T, *watches: Watch[Any], timeout: float | None = None
) -> None:
    """Waits until `read` returns another object than `known`, or for `timeout` seconds."""
    await wait_until(lambda: read() is not known, *watches, timeout=timeout)


async def _wait_set(
    watches: Sequence[Watch[Any]], condition: Condition | None, timeout: float | None
) -> None:
    # This uses one future instead of a task per watch, because loops get here on every write.
    loop = asyncio.get_running_loop()
    waiter = loop.create_future()
    timer = None if timeout is None else loop.call_later(timeout, _wake, waiter)
    for watch in watches:
        watch._waiting[waiter] = condition
    try:
        await waiter
    finally:
        for watch in watches:
            watch._waiting.pop(waiter, None)
        if timer is not None:
            timer.cancel()


def _wake(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)
