"""The change feed for browsers, which is computed once and sent to all of them.

Each observed state change is one transition: its events, and the names of the changed objects.
Recent transitions are retained and identified by log index, so a client that reconnects to any
manager receives what it missed. A client that has missed too much is told to reload everything.
"""

import asyncio
from collections import deque
from collections.abc import AsyncGenerator, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import islice
from typing import Any

from warren.core.placement import rankings
from warren.core.stacks.scopes import StackScope
from warren.manager.context import ManagerContext
from warren.manager.gateway import streams, used_features
from warren.model import kinds
from warren.model.events import Event
from warren.reports import change_reports
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.store.watch import Watch

TRANSITIONS_MAX = 1000
EVENTS_MAX = 10_000
"""The maximum number of events in all retained transitions, apart from those in the latest."""
HEARTBEAT = 15.0
"""The idle time in seconds after which a stream sends a keepalive."""
BATCH_INTERVAL = 0.25
"""The seconds after a write in which a stream collects transitions. Each write to each client costs
more than encoding a transition.
"""
BATCH_MAX = 20
NAMES_MAX = 200
"""The maximum number of names per kind in a transition. Above it, all count as changed."""

_KINDS = ("leases", *(k.section for k in kinds.KINDS if k not in (kinds.NODE, kinds.RANKING)))
"""The fields of the state in which every change is reported under its key."""


@dataclass(frozen=True, kw_only=True)
class Transition:
    """The changes between two consecutively observed states."""

    since: int
    """The index of the earlier state."""
    index: int
    events: tuple[Event, ...]
    changed: Mapping[str, Any]

    @cached_property
    def frames(self) -> tuple[tuple[str, bytes], ...]:
        """The encoded events, each with the name of its service. Often no client needs them."""
        return tuple((each.service, streams.event("event", _event(each))) for each in self.events)

    @cached_property
    def last_frame(self) -> bytes:
        """The encoded names of the changed objects, with the transition's ID."""
        return streams.event("change", {"index": self.index, **self.changed}, self.index)


class ChangeFeed:
    """Retains a manager's recent transitions and streams them. `EventLog` supplies them."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context
        self._transitions: deque[Transition] = deque()
        self._event_count = 0
        self._newest = Watch(0)
        """The number of the latest transition."""

    def record(self, before: ClusterState, after: ClusterState, found: Iterable[Event]) -> None:
        """Records a transition, unless nothing has changed."""
        events = tuple(found)
        changed = _changed(before, after)
        if not events and not changed:
            return
        while len(self._transitions) >= TRANSITIONS_MAX or self._event_count > EVENTS_MAX:
            self._event_count -= len(self._transitions.popleft().events)
        self._event_count += len(events)
        self._transitions.append(
            Transition(since=before.index, index=after.index, events=events, changed=changed)
        )
        self._newest.set(self._newest.value + 1)

    async def frames(
        self, after: int | None, service: str = "", scope: StackScope | None = None
    ) -> AsyncGenerator[bytes, None]:
        """Yields server-sent events for one client.

        `after` is the last index that the client received. `service` limits events to one service.
        """
        number, index = self._newest.value, self._context.store.state.index
        if after is None:
            yield streams.event(
                "hello", {"index": index, "manager": self._context.membership.name}, index
            )
        elif self._can_resume_from(after):
            number -= sum(transition.index > after for transition in self._transitions)
        else:
            yield streams.event("reset", {"index": index}, index)
        while True:
            newest = self._newest.value
            missed = newest - number
            if missed > len(self._transitions):
                index = self._context.store.state.index
                yield streams.event("reset", {"index": index}, index)
            else:
                for batch in _batches(list(islice(reversed(self._transitions), missed))[::-1]):
                    yield b"".join([_encode(each, service, scope) for each in batch])
            number = newest
            if missed:
                await asyncio.sleep(BATCH_INTERVAL)
            try:
                async with asyncio.timeout(HEARTBEAT):
                    await self._newest.wait_newer(newest)
            except TimeoutError:
                yield streams.KEEPALIVE

    def _can_resume_from(self, index: int) -> bool:
        """Returns whether all transitions after `index` are still retained."""
        newest = self._context.store.state.index
        if not self._transitions:
            return index == newest
        return self._transitions[0].since <= index <= newest


def _batches(transitions: list[Transition]) -> Iterator[list[Transition]]:
    return (transitions[at : at + BATCH_MAX] for at in range(0, len(transitions), BATCH_MAX))


def _encode(transition: Transition, service: str, scope: StackScope | None) -> bytes:
    """Encodes a transition. Only its last frame has the ID, so a partial one is resent in full."""
    if scope is not None:
        transition = _within(transition, scope)
    events = (frame for of, frame in transition.frames if not service or of == service)
    return b"".join((*events, transition.last_frame))


def _within(transition: Transition, scope: StackScope) -> Transition:
    """Returns the part of a transition that concerns the nodes, or the objects of these stacks."""
    changed = {
        kind: names if names is True or kind == "nodes" else list(filter(scope.owns, names))
        for kind, names in transition.changed.items()
    }
    return replace(
        transition,
        events=tuple(each for each in transition.events if scope.owns(each.service)),
        changed={kind: names for kind, names in changed.items() if names},
    )


def _changed(before: ClusterState, after: ClusterState) -> dict[str, Any]:
    """Returns the changed names by kind, or True for a kind with too many to list."""
    found: dict[str, Any] = {}
    for kind in _KINDS:
        if getattr(before, kind) is not getattr(after, kind):
            found[kind] = set(maps.changed_keys(getattr(before, kind), getattr(after, kind)))
    if before.tasks is not after.tasks:
        of_tasks = set(_services_of(before, after))
        found["services"] = found.get("services", set()) | of_tasks
    if before.rankings is not after.rankings:
        found["rankings"] = rankings.changed_names(before, after)
    if before.nodes is not after.nodes:
        found["nodes"] = set(_nodes(before, after))
    if before.cluster is not after.cluster:
        found["cluster"] = True
    if used_features.of(before) != used_features.of(after):
        found["used_features"] = True
    return {
        kind: names if names is True or len(names) <= NAMES_MAX else True
        for kind, names in ((kind, _listed(names)) for kind, names in found.items())
        if names
    }


def _listed(names: Any) -> Any:
    return names if names is True else sorted(names)


def _services_of(before: ClusterState, after: ClusterState) -> Iterator[str]:
    """Yields the services whose tasks were added, removed or changed."""
    for task_id in maps.changed_keys(before.tasks, after.tasks):
        task = after.tasks.get(task_id) or before.tasks[task_id]
        yield task.service


def _nodes(before: ClusterState, after: ClusterState) -> Iterator[str]:
    for node_id in maps.changed_keys(before.nodes, after.nodes):
        yield (after.nodes.get(node_id) or before.nodes[node_id]).spec.name


def _event(event: Event) -> dict[str, Any]:
    return {"index": event.index, **change_reports.event(event)}
