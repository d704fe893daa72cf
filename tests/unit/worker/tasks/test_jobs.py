"""Tests the executor with the fake runtime on job tasks that `apply` creates."""

import asyncio
from dataclasses import replace
from pathlib import Path

import pytest
from warren.core.jobs import runs
from warren.drivers.runtime.protocols import StartRequest
from warren.model.errors import Unavailable
from warren.model.instances import Instance
from warren.model.tasks import Task, TaskState
from warren.state.apply import apply
from warren.state.commands import AddRunTasks, AssignTask, Batch, StartRun
from warren.testing.builders import a_job, a_node, a_state
from warren.testing.fake_runtime import FakeRuntime, Program

from tests.unit.worker.executor_kit import an_agent
from tests.unit.worker.virtual_time import START, in_virtual_time, now


def a_run_task(backoff_limit: int) -> Task:
    """Returns the only task of a job's first run, assigned to this node."""
    state = a_state(nodes=[a_node("w1")], services=[a_job(backoff_limit=backoff_limit)])
    commands = (
        StartRun(service="backup", key="call", now=START),
        AddRunTasks(service="backup", run=1, round=0, slots=(1,), mark="abcde", now=START),
        AssignTask(task_id="backup-1-abcde", node_id="w1", now=START),
    )
    after, _ = apply(state, Batch(commands=commands))
    return after.tasks["backup-1-abcde"]


@pytest.mark.parametrize(
    ("exit_code", "state", "failures"), [(0, TaskState.COMPLETE, 0), (3, TaskState.FAILED, 3)]
)
@in_virtual_time
async def test_is_done_when_it_succeeds_and_gives_up_at_the_limit(
    tmp_path: Path, exit_code: int, state: TaskState, failures: int
) -> None:
    task = a_run_task(2)
    runtime = FakeRuntime(now=now)
    runtime.programs[(task.template.image,)] = Program(exit_code=exit_code)

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(600)
        ended = replace(task, status=agent.status(task))

    assert (ended.status.state, ended.status.exit_code) == (state, exit_code)
    assert runs.failures_of(ended) == failures


@pytest.mark.parametrize("left", ["nothing", "a broken container", "an exited container"])
@in_virtual_time
async def test_is_lost_and_not_started_again_after_a_reboot(tmp_path: Path, left: str) -> None:
    task, runtime = a_run_task(2), FakeRuntime(now=now)
    async with an_agent(tmp_path, runtime, [task]):
        (instance,) = await runtime.instances()
    if left == "nothing":
        await runtime.remove(instance)
    if left == "an exited container":
        runtime.exit(task.id, 255, message="Unknown")
    runtime.lose(task.id)

    states = []
    for _ in range(2):
        async with an_agent(tmp_path, runtime, [task]) as agent:
            await asyncio.sleep(60)
            states.append((agent.status(task).state, agent.status(task).failures))

    assert (states, len(runtime.orders)) == ([(TaskState.LOST, 1)] * 2, 1)


@in_virtual_time
async def test_keeps_running_when_only_the_agent_restarts(tmp_path: Path) -> None:
    task, runtime = a_run_task(2), FakeRuntime(now=now)

    for _ in range(2):
        async with an_agent(tmp_path, runtime, [task]) as agent:
            await asyncio.sleep(60)

    assert (agent.status(task).state, len(runtime.orders)) == (TaskState.RUNNING, 1)


class FirstStartTimeoutRuntime(FakeRuntime):
    """Starts the first container, and fails as if the call had timed out."""

    async def start(self, order: StartRequest) -> Instance:
        instance = await super().start(order)
        if len(self.orders) == 1:
            raise Unavailable("the runtime is not responding")
        return instance


@in_virtual_time
async def test_a_start_without_a_response_is_not_repeated(tmp_path: Path) -> None:
    task, runtime = a_run_task(2), FirstStartTimeoutRuntime(now=now)

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(60)

    assert (agent.status(task).state, len(runtime.orders)) == (TaskState.RUNNING, 1)
