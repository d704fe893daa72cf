"""Tests how often a worker polls its containers, in virtual time."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest
from warren.model.errors import RuntimeUnavailable, Unsupported
from warren.model.instances import Instance, InstanceState
from warren.testing.fake_runtime import FakeRuntime
from warren.worker.tasks.observer import Observer

from tests.unit.worker.virtual_time import in_virtual_time, now


class ExitEventRuntime(FakeRuntime):
    """A runtime that reports what a test puts into `told`: an exit, or a permanent error."""

    def __init__(self):
        super().__init__(now=now)
        self.told = asyncio.Queue()
        self.listed = ()

    async def instances(self):
        return self.listed

    async def wait_end(self):
        if error := await self.told.get():
            self.told.put_nowait(error)
            raise error


@asynccontextmanager
async def idle_observer(runtime) -> AsyncIterator[Observer]:
    observer = Observer(runtime, lambda: None)
    running = asyncio.create_task(observer.run())
    await asyncio.sleep(20.5)
    yield observer
    running.cancel()
    await asyncio.wait([running])


async def count_polls(observer, seconds):
    before = observer.last_started
    await asyncio.sleep(seconds)
    return observer.last_started - before


@in_virtual_time
async def test_an_idle_host_is_polled_every_five_seconds():
    async with idle_observer(ExitEventRuntime()) as observer:
        assert await count_polls(observer, 60) == 12


@in_virtual_time
async def test_the_runtime_is_polled_every_second_for_a_while_after_an_exit():
    """A runtime may report an exit before its container list shows it."""
    runtime = ExitEventRuntime()
    async with idle_observer(runtime) as observer:
        runtime.told.put_nowait(None)

        assert [await count_polls(observer, seconds) for seconds in (0.1, 0.8, 3, 60)] == [
            1,
            3,
            3,
            13,
        ]


@in_virtual_time
async def test_an_exit_that_the_runtime_lists_late_is_found_without_waiting_for_a_second():
    runtime = ExitEventRuntime()
    async with idle_observer(runtime) as observer:
        runtime.told.put_nowait(None)
        await asyncio.sleep(0.1)

        runtime.listed = (
            Instance(task_id="t", sandbox_id="s", attempt=0, state=InstanceState.EXITED),
        )

        assert [await count_polls(observer, seconds) for seconds in (0.1, 0.8)] == [1, 0]
        assert set(observer.last.instances) == {"t"}


@pytest.mark.parametrize("error", [Unsupported("tells none"), RuntimeUnavailable("is away")])
@in_virtual_time
async def test_a_runtime_whose_exit_events_fail_is_polled_every_second(error):
    runtime = ExitEventRuntime()
    async with idle_observer(runtime) as observer:
        runtime.told.put_nowait(error)

        assert await count_polls(observer, 0.1) == 1
        assert await count_polls(observer, 60) >= 60
