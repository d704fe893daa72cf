"""`Watch`: the newest of a series of values, for many waiters.

Waiters are told that there is something newer, not each value: who was slow sees the newest state
and nothing in between, so no queue grows. Belongs to one event loop.
"""

import asyncio
from typing import Any, Generic, TypeVar

T = TypeVar("T")


class Watch(Generic[T]):
    """Holds the newest value and wakes those who wait for a newer one."""

    def __init__(self, value: T) -> None:
        self._value = value
        self._count = 0
        self._waiting: dict[asyncio.Future[None], None] = {}
        """In the order in which they came."""

    @property
    def value(self) -> T:
        """The newest value."""
        return self._value

    @property
    def count(self) -> int:
        """How many values were set: pass it to `wait_newer` to miss nothing in between."""
        return self._count

    def set(self, value: T) -> None:
        """Make `value` the newest and wake everyone."""
        self._value = value
        self._count += 1
        for waiter in self._waiting:
            _wake(waiter)

    async def wait_newer(self, count: int) -> int:
        """Wait until more than `count` values were set; answers how many now."""
        while self._count <= count:
            await wait_any_newer((self, self._count))
        return self._count


async def wait_any_newer(*seen: tuple[Watch[Any], int], timeout: float | None = None) -> None:
    """Wait until one of the watches has more values than were seen of it, or for `timeout` s."""
    if any(watch.count > count for watch, count in seen):
        await asyncio.sleep(0)  # a loop that is always behind lets others run, too
        return
    # One future, and no task for each watch: a dozen loops come here at every write.
    loop = asyncio.get_running_loop()
    waiter = loop.create_future()
    timer = None if timeout is None else loop.call_later(timeout, _wake, waiter)
    for watch, _ in seen:
        watch._waiting[waiter] = None
    try:
        await waiter
    finally:
        for watch, _ in seen:
            watch._waiting.pop(waiter, None)
        if timer is not None:
            timer.cancel()


def _wake(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)
