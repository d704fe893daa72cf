"""Tests listing and following events on a complete manager over the fake log."""

import asyncio
from collections import Counter
from dataclasses import replace
from typing import Any

import pytest
from warren.api import convert, warren_pb2, warren_pb2_grpc
from warren.manager import event_log
from warren.manager.event_log import EventLog
from warren.model.events import Event, EventKind
from warren.model.nodes import ImagePruning
from warren.state.commands import SetImagePruning
from warren.testing.builders import a_spec, at

from tests.unit.core.scale_kit import many_nodes
from tests.unit.manager.manager_kit import RunningManager, a_cluster_state, a_kit, running_manager


async def apply(manager: RunningManager, name: str) -> None:
    request = warren_pb2.ApplyServiceRequest(
        spec=convert.to_message(a_spec(name, replicas=0)), fields=["image", "replicas"]
    )
    await warren_pb2_grpc.ControlStub(manager.channel).ApplyService(request)


def events(manager: RunningManager, **request: Any) -> Any:
    control = warren_pb2_grpc.ControlStub(manager.channel)
    return control.Events(warren_pb2.EventsRequest(**request))


async def test_past_events_are_filtered_by_service_and_age() -> None:
    async with running_manager() as manager:
        for name in ("web", "db"):
            await apply(manager, name)
        async with asyncio.timeout(10):
            while not [e async for e in events(manager, service="db")]:  # noqa: ASYNC110
                await asyncio.sleep(0.01)

        every = [message.message async for message in events(manager)]
        of_web = [message async for message in events(manager, service="web")]
        later = [message async for message in events(manager, after=2**40)]

    told = [line for line in every if "created" in line]
    assert told == [
        f"web was created with image {a_spec().image}",
        f"db was created with image {a_spec('db').image}",
    ]
    assert [convert.from_message(e, Event).kind for e in of_web] == [EventKind.SERVICE_CREATED]
    assert later == []


async def test_new_events_are_sent_to_followers() -> None:
    async with running_manager() as manager:
        stream = events(manager, service="web", follow=True)
        await apply(manager, "db")
        await apply(manager, "web")

        async with asyncio.timeout(10):
            first = await stream.read()
        stream.cancel()

    assert first.service == "web"


async def test_older_clients_do_not_receive_unknown_event_kinds() -> None:
    """An older client would fail to parse the event and exit."""
    async with running_manager() as manager:
        await apply(manager, "web")
        pruning = ImagePruning(at=at(0), removed=1)
        await manager.context.store.propose(
            SetImagePruning(node_id=manager.context.membership.node_id, pruning=pruning)
        )
        stream = events(manager, follow=True, kinds=max(warren_pb2.EventKind.values()))
        async with asyncio.timeout(10):
            while (await stream.read()).kind != warren_pb2.EVENT_KIND_IMAGES_PRUNED:
                continue
        stream.cancel()

        older = [event.kind async for event in events(manager)]

    assert warren_pb2.EVENT_KIND_SERVICE_CREATED in older
    assert max(older) <= warren_pb2.EVENT_KIND_ROLLOUT_ENDED


async def test_only_the_last_thousand_are_kept() -> None:
    async with running_manager() as manager:
        log = EventLog(manager.context)
        found = [
            Event(index=n, at=at(n), kind=EventKind.NODE_READY, message=f"{n}")
            for n in range(event_log.EVENTS_MIN + 5)
        ]
        log._append(*found)

        kept = [entry.event.index for entry in log.after(0)]
        newer = [entry.event.index for entry in log.after(event_log.EVENTS_MIN + 3)]

    assert kept == list(range(5, event_log.EVENTS_MIN + 5))
    assert newer == [event_log.EVENTS_MIN + 3, event_log.EVENTS_MIN + 4]


@pytest.mark.parametrize(("nodes", "limit"), [(3, 1000), (300, 1500)])
async def test_a_flood_of_task_events_displaces_no_other_category(nodes: int, limit: int) -> None:
    def event(kind: EventKind, **subject: str) -> Event:
        return Event(index=1, at=at(0), kind=kind, message="", **subject)

    earlier = [
        event(EventKind.SERVICE_CREATED, service="web"),
        event(EventKind.NODE_DOWN, node="w1"),
        event(EventKind.TASK_FAILED, service="db", task="db.1", node="w1"),
    ]
    running = event(EventKind.TASK_RUNNING, service="web", task="web.1", node="w2")
    async with a_kit(replace(a_cluster_state(), nodes=many_nodes(nodes))) as kit:
        log = EventLog(kit.context)

        log._append(*earlier, *[running] * 2000)

    kept = [entry.event for entry in log.after(0)]
    assert kept[:3] == earlier
    assert Counter(kept[3:]) == {running: limit}
