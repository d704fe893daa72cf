"""Tests how often watch streams send updates."""

import asyncio

import pytest
from google.protobuf.wrappers_pb2 import UInt64Value
from warren.api import convert
from warren.manager.api import watches
from warren.model.tasks import TaskState
from warren.state.cluster import ClusterState
from warren.state.commands import SetHeldPorts
from warren.testing.builders import a_node, a_task

from tests.unit.manager.manager_kit import a_cluster_state, a_kit


async def test_changes_between_updates_are_coalesced(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    rested = asyncio.Event()
    monkeypatch.setattr(watches, "throttle", lambda _: rested.wait())

    def look(state: ClusterState) -> tuple[UInt64Value, bool]:
        return UInt64Value(value=state.index), True

    async with a_kit(a_cluster_state(nodes=[a_node("w1")])) as kit:
        views = watches.watch(kit.context, look)
        first = (await anext(views)).value
        following = asyncio.ensure_future(anext(views))
        for _ in range(3):
            await kit.context.store.propose(SetHeldPorts(node_id="w1", ports=()))
        rested.set()

        assert (await following).value == first + 3


async def test_only_tasks_that_changed_are_converted_again() -> None:
    messages = watches.TaskMessageCache()
    first = await messages.of([a_task(1), a_task(2), a_task(3)])
    tasks = [a_task(2, state=TaskState.FAILED), a_task(1)]

    second = await messages.of(tasks)

    assert second == [convert.to_message(task) for task in tasks]
    assert second[1] is first[0]
