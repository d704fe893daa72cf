"""Tests status batching: transient states are delayed, and important ones are written
immediately.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import timedelta

import pytest
from warren.api import convert
from warren.manager.workers import reports
from warren.manager.workers.reports import StatusBatcher
from warren.model.tasks import Task, TaskState, TaskStatus
from warren.state.commands import Batch, SetTaskStatus
from warren.testing.builders import a_node, a_service, a_task, at

from tests.unit.manager.manager_kit import Kit, a_cluster_state, a_kit

ONE = a_task(1, "w1", state=TaskState.ASSIGNED)
TWO = a_task(2, "w1", state=TaskState.ASSIGNED)
STATE = a_cluster_state(nodes=[a_node("w1")], services=[a_service(replicas=2)], tasks=[ONE, TWO])


def becomes(task: Task, state: TaskState) -> dict[str, TaskStatus]:
    return {task.id: replace(task.status, state=state, since=at(1))}


def written(kit: Kit) -> list[list[tuple[str, TaskState]]]:
    """Returns the tasks and states in each log entry."""
    entries = []
    for data in kit.log.entries:
        batch = convert.command_from_bytes(data)
        assert isinstance(batch, Batch)
        statuses = [c for c in batch.commands if isinstance(c, SetTaskStatus)]
        entries.append([(c.task_id, c.status.state) for c in statuses])
    return entries


@asynccontextmanager
async def running(kit: Kit) -> AsyncIterator[StatusBatcher]:
    taken = StatusBatcher(kit.context)
    loop = asyncio.create_task(taken.run())
    yield taken
    loop.cancel()


async def wait_states(kit: Kit, **wanted: TaskState) -> None:
    """Waits until the tasks have these states. The keywords `one` and `two` name their slots."""
    ids = {"one": ONE.id, "two": TWO.id}
    async with asyncio.timeout(10):
        while any(kit.state.tasks[ids[n]].status.state is not s for n, s in wanted.items()):
            await kit.context.store.changes.wait_newer(kit.context.store.changes.count)


async def test_a_transient_state_is_never_written() -> None:
    async with a_kit(STATE) as kit, running(kit) as taken:
        taken.add("w1", becomes(ONE, TaskState.PREPARING))
        for _ in range(3):
            await asyncio.sleep(0)
        taken.add("w1", becomes(ONE, TaskState.STARTING))
        taken.add("w1", becomes(TWO, TaskState.RUNNING))
        await wait_states(kit, one=TaskState.STARTING, two=TaskState.RUNNING)

        assert written(kit) == [[(ONE.id, TaskState.STARTING), (TWO.id, TaskState.RUNNING)]]


async def test_a_state_that_lasts_is_written_after_a_moment() -> None:
    async with a_kit(STATE) as kit, running(kit) as taken:
        taken.add("w1", becomes(ONE, TaskState.PREPARING))
        await wait_states(kit, one=TaskState.PREPARING)

        assert written(kit) == [[(ONE.id, TaskState.PREPARING)]]


async def test_a_flush_does_not_wait_for_transient_states(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(reports, "TRANSITIONAL_WAIT", timedelta(days=1))
    async with a_kit(STATE) as kit, running(kit) as taken:
        taken.add("w1", becomes(ONE, TaskState.PREPARING))
        async with asyncio.timeout(10):
            await taken.wait_written()

        assert written(kit) == [[(ONE.id, TaskState.PREPARING)]]


async def test_a_short_task_of_a_job_is_one_entry(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reports, "TRANSITIONAL_WAIT", timedelta(days=1))
    task = replace(ONE, run=1)
    async with a_kit(replace(STATE, tasks={task.id: task})) as kit, running(kit) as taken:
        for state in (TaskState.STARTING, TaskState.RUNNING):
            taken.add("w1", becomes(task, state))
            for _ in range(3):
                await asyncio.sleep(0)
        taken.add("w1", becomes(task, TaskState.COMPLETE))
        await wait_states(kit, one=TaskState.COMPLETE)

        assert written(kit) == [[(task.id, TaskState.COMPLETE)]]


async def test_running_and_terminal_states_are_written_immediately() -> None:
    async with a_kit(STATE) as kit, running(kit) as taken:
        for task, state in ((ONE, TaskState.RUNNING), (TWO, TaskState.FAILED)):
            taken.add("w1", becomes(task, state))
            for _ in range(5):
                await asyncio.sleep(0)

        assert written(kit) == [[(ONE.id, TaskState.RUNNING)], [(TWO.id, TaskState.FAILED)]]


async def test_starts_on_a_node_are_batched_but_exits_are_not() -> None:
    three = a_task(3, "w1", state=TaskState.ASSIGNED)
    state = replace(STATE, tasks={**STATE.tasks, three.id: three})
    said = (
        (three, TaskState.FAILED, True),
        (ONE, TaskState.RUNNING, True),
        (TWO, TaskState.RUNNING, False),
    )
    async with a_kit(state) as kit, running(kit) as taken:
        for task, now, more in said:
            taken.add("w1", becomes(task, now), more_follow=more)
            for _ in range(5):
                await asyncio.sleep(0)

        assert written(kit) == [
            [(three.id, TaskState.FAILED)],
            [(ONE.id, TaskState.RUNNING), (TWO.id, TaskState.RUNNING)],
        ]


async def test_an_invalid_address_does_not_reach_the_firewall_of_other_nodes() -> None:
    """The firewall rules of every node contain the addresses of all tasks."""
    async with a_kit(STATE) as kit, running(kit) as taken:
        status = next(iter(becomes(ONE, TaskState.RUNNING).values()))
        taken.add("w1", {ONE.id: replace(status, address="10.88.1.5 . 80 }")})
        taken.add("w1", {TWO.id: replace(status, address="10.88.1.6")})
        await wait_states(kit, one=TaskState.RUNNING, two=TaskState.RUNNING)

        assert kit.state.tasks[ONE.id].status == replace(
            status, address="", message="its node reported an invalid address: '10.88.1.5 . 80 }'"
        )
        assert kit.state.tasks[TWO.id].status.address == "10.88.1.6"


async def test_image_volumes_are_stored_once_all_managers_know_them() -> None:
    status = replace(ONE.status, state=TaskState.RUNNING, image_volumes=("/data",))
    async with a_kit(STATE) as kit, running(kit) as taken:
        kit.log.known_version = 6
        taken.add("w1", {ONE.id: status})
        await taken.wait_written()
        before = kit.state.tasks[ONE.id].status

        kit.log.known_version = 7
        async with asyncio.timeout(10):
            while kit.state.tasks[ONE.id].status != status:
                await kit.context.store.changes.wait_newer(kit.context.store.changes.count)

    assert before == replace(status, image_volumes=())
