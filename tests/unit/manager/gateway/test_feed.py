"""Tests the change feed that browsers receive, including after a reconnect."""

import json
from collections.abc import AsyncGenerator
from contextlib import aclosing
from dataclasses import replace
from typing import Any

import pytest
from warren.manager.gateway import feed
from warren.manager.gateway.feed import ChangeFeed
from warren.model.events import Event, EventKind
from warren.state.cluster import ClusterState
from warren.testing.builders import NOON, a_service, a_task

from tests.unit.manager.manager_kit import M1, Kit, a_cluster_state, a_kit

BEFORE = a_cluster_state(nodes=[M1], services=[a_service()])
STARTED = Event(
    index=101, at=NOON, kind=EventKind.TASK_RUNNING, message="web.1 runs <b>", service="web"
)


def after(index: int, state: ClusterState = BEFORE) -> ClusterState:
    """Returns the state at `index`, with a new task of `web`."""
    task = a_task(index, "m1")
    return replace(state, index=index, tasks={**state.tasks, task.id: task})


async def read_events(
    frames: AsyncGenerator[bytes, None], count: int
) -> list[tuple[str, str, Any]]:
    """Reads until `count` events had an ID, and returns the name, ID and data of each event."""
    found = []
    while count:
        for block in (await anext(frames)).decode().strip().split("\n\n"):
            if count:
                fields = dict(line.split(": ", 1) for line in block.splitlines())
                found.append((fields["event"], fields.get("id", ""), json.loads(fields["data"])))
                count -= "id" in fields
    return found


def a_feed_up_to(kit: Kit, index: int) -> ChangeFeed:
    """Returns a feed that has recorded two changes: up to index 101, and up to `index`."""
    found = ChangeFeed(kit.context)
    found.record(BEFORE, after(101), (STARTED,))
    found.record(after(101), after(index, after(101)), ())
    return found


async def test_a_browser_gets_its_start_position_and_then_the_changes() -> None:
    async with a_kit(BEFORE) as kit:
        found = ChangeFeed(kit.context)
        async with aclosing(found.frames(None)) as frames:
            hello = await read_events(frames, 1)
            found.record(BEFORE, after(101), (STARTED,))
            change = await read_events(frames, 1)

    message = {"index": 101, "at": "2026-06-01T12:00:00.000Z", "kind": "task_running"}
    assert hello == [("hello", "100", {"index": 100, "manager": "m1"})]
    assert change == [
        ("event", "", {**message, "message": "web.1 runs <b>", "service": "web"}),
        ("change", "101", {"index": 101, "services": ["web"]}),
    ]


async def test_a_client_that_reconnects_to_another_manager_misses_nothing() -> None:
    """The other manager has sampled the state at different indexes."""
    async with a_kit(after(103)) as kit:
        found = ChangeFeed(kit.context)
        found.record(BEFORE, after(101), ())
        found.record(after(101), after(103, after(101)), ())
        async with aclosing(found.frames(102)) as frames:
            missed = await read_events(frames, 1)

    assert missed == [("change", "103", {"index": 103, "services": ["web"]})]


@pytest.mark.parametrize("last", [99, 500])
async def test_a_client_that_was_away_too_long_must_reload(last: int) -> None:
    async with a_kit(after(103)) as kit, aclosing(a_feed_up_to(kit, 103).frames(last)) as frames:
        reset = await read_events(frames, 1)

    assert reset == [("reset", "103", {"index": 103})]


async def test_a_slow_client_must_reload(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(feed, "TRANSITIONS_MAX", 2)
    async with a_kit(BEFORE) as kit:
        found = ChangeFeed(kit.context)
        async with aclosing(found.frames(None)) as frames:
            await read_events(frames, 1)
            state = BEFORE
            for index in (101, 102, 103):
                state, before = after(index, state), state
                found.record(before, state, ())
            reset = await read_events(frames, 1)

    assert reset == [("reset", "100", {"index": 100})]


async def test_missed_transitions_are_sent_in_one_write() -> None:
    async with a_kit(after(103)) as kit, aclosing(a_feed_up_to(kit, 103).frames(100)) as frames:
        chunk = await anext(frames)

    assert chunk.count(b"event: change") == 2


async def test_events_can_be_filtered_by_service() -> None:
    async with (
        a_kit(after(103)) as kit,
        aclosing(a_feed_up_to(kit, 103).frames(100, "shop")) as frames,
    ):
        found = await read_events(frames, 2)

    assert [name for name, _, _ in found] == ["change", "change"]


async def test_an_idle_feed_sends_keepalives(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(feed, "HEARTBEAT", 0.0)
    async with a_kit(BEFORE) as kit, aclosing(ChangeFeed(kit.context).frames(None)) as frames:
        await read_events(frames, 1)
        assert await anext(frames) == b": alive\n\n"


async def test_the_retained_changes_are_bounded_by_their_events(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(feed, "EVENTS_MAX", 2)
    async with a_kit(after(103)) as kit:
        found = ChangeFeed(kit.context)
        found.record(BEFORE, after(101), (STARTED,) * 3)
        found.record(after(101), after(103, after(101)), ())
        async with aclosing(found.frames(100)) as frames:
            reset = await read_events(frames, 1)

    assert reset == [("reset", "103", {"index": 103})]
