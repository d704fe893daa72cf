"""Tests the limit on concurrent task starts and the work that waits for them, in virtual time."""

import asyncio
from pathlib import Path
from typing import Any

import pytest
from warren.drivers.runtime.protocols import StartRequest
from warren.model.instances import Instance
from warren.model.services import RestartCondition, RestartPolicy
from warren.model.tasks import TaskState
from warren.testing.fake_runtime import FakeRuntime, Program
from warren.worker.tasks.start_limiter import StartLimiter

from tests.unit.worker.executor_kit import an_agent, settle
from tests.unit.worker.virtual_time import in_virtual_time, now
from tests.unit.worker.worker_kit import a_task, stopped

SHORT = "short:1"


class SlowRuntime(FakeRuntime):
    """Takes `seconds` to start any image except `SHORT`, and records the time of a removal."""

    removed_at = seconds = 0.0

    async def start(self, order: StartRequest) -> Instance:
        await asyncio.sleep(0 if order.task.template.image == SHORT else self.seconds)
        return await super().start(order)

    async def remove(self, *args: Any) -> None:
        self.removed_at = asyncio.get_running_loop().time()
        await super().remove(*args)


@in_virtual_time
async def test_at_most_four_tasks_start_concurrently(tmp_path: Path) -> None:
    class Counting(FakeRuntime):
        starting = most = 0

        async def start(self, *args: Any) -> Any:
            self.starting += 1
            self.most = max(self.most, self.starting)
            await asyncio.sleep(1)
            self.starting -= 1
            return await super().start(*args)

    runtime = Counting(now=now)
    async with an_agent(tmp_path, runtime, [a_task(slot) for slot in range(1, 11)]) as agent:
        await asyncio.sleep(3.5)
        states = set(agent.states().values())

    assert (runtime.most, states) == (4, {TaskState.RUNNING})


@in_virtual_time
@pytest.mark.parametrize(("start_seconds", "stays"), [(2, 3), (90, 60)])
async def test_removing_a_stopped_task_is_deferred_while_others_start(
    tmp_path: Path, start_seconds: float, stays: float
) -> None:
    runtime, old, new = SlowRuntime(now=now), a_task(1), a_task(2)
    async with an_agent(tmp_path, runtime, [old]) as agent:
        runtime.seconds = start_seconds
        began = asyncio.get_running_loop().time()
        agent.executor.assign([old, new])
        await settle()
        agent.executor.assign([stopped(old), new])
        await asyncio.sleep(70)
        state = agent.status(old).state

    assert (state, round(runtime.removed_at - began, 1)) == (TaskState.STOPPED, stays)


@in_virtual_time
async def test_removing_a_completed_task_is_deferred_while_others_start(tmp_path: Path) -> None:
    """The manager need not know of the exit yet: jobs with many short tasks continue
    immediately.
    """
    runtime = SlowRuntime(now=now)
    done = a_task(1, image=SHORT, restart=RestartPolicy(condition=RestartCondition.NONE))
    runtime.programs[(SHORT,)] = Program(exit_code=0)
    runtime.seconds, began = 3, asyncio.get_running_loop().time()
    async with an_agent(tmp_path, runtime, [done, a_task(2)]) as agent:
        await asyncio.sleep(10)
        state = agent.status(done).state

    assert (state, round(runtime.removed_at - began, 1)) == (TaskState.COMPLETE, 4)


@in_virtual_time
async def test_no_more_than_forty_removals_wait_for_starts() -> None:
    starts = StartLimiter()
    await starts.acquire()
    waiting = [asyncio.create_task(starts.wait_before_removal()) for _ in range(42)]
    await settle()
    gone = sum(task.done() for task in waiting)

    starts.release()
    await asyncio.gather(*waiting)

    assert gone == 2


@in_virtual_time
async def test_a_rollout_waits_for_no_removal(tmp_path: Path) -> None:
    runtime, old, new = SlowRuntime(now=now), a_task(1), a_task(2)
    async with an_agent(tmp_path, runtime, [old]) as agent:
        began = asyncio.get_running_loop().time()
        agent.executor.assign([stopped(old)])
        await asyncio.sleep(0.5)
        state = agent.status(old).state
        agent.executor.assign([stopped(old), new])
        await asyncio.sleep(10)

    assert (state, round(runtime.removed_at - began, 1)) == (TaskState.STOPPED, 1.5)
