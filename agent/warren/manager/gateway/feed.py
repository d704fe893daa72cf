"""What changes, for browsers that are told of it: worked out once, sent to all of them.

Each look at the state makes one transition: its events, and the names of what is another now. The
last ones are kept, so whoever was away for a moment is told what it missed, by this manager or
another: each is known by the index of the log. Who has missed more is told to read everything anew.
"""

import asyncio
from collections import deque
from collections.abc import AsyncGenerator, Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from warren.client import reports
from warren.manager.cluster import ManagerContext
from warren.manager.gateway import streams
from warren.model.errors import WarrenError
from warren.model.events import Event
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.store.watch import Watch

KEPT = 1000
HEARTBEAT = 15.0
"""Seconds of silence after which a stream says that it lives."""
NAMED_MAX = 200
"""Names that a transition has of a kind; of more it says that it is all of them."""

_KINDS = ("services", "secrets", "configs", "volumes", "routes", "leases")


@dataclass(frozen=True, slots=True, kw_only=True)
class Transition:
    """From one state to the next that was looked at."""

    since: int
    """Index of the state before."""
    index: int
    events: tuple[tuple[str, bytes], ...]
    """With the service that each is about."""
    changed: Mapping[str, Any]


class Feed:
    """Of one manager. `EventLog` tells it what it has seen."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context
        self._transitions: deque[Transition] = deque(maxlen=KEPT)
        self._newest = Watch(0)
        """Number of the last transition."""

    def keep(self, before: ClusterState, after: ClusterState, found: Iterable[Event]) -> None:
        """One more transition."""
        events = tuple((event.service, streams.event("event", _event(event))) for event in found)
        changed = _changed(before, after)
        if not events and not changed:
            return
        self._transitions.append(
            Transition(since=before.index, index=after.index, events=events, changed=changed)
        )
        self._newest.set(self._newest.value + 1)

    async def frames(
        self, after: int | None, service: str = "", require: Callable[[], None] = lambda: None
    ) -> AsyncGenerator[bytes, None]:
        """Server-sent events for one browser, until it may no longer have them: `require` raises
        then. `after`: the last index that it was told of; `service`: only events of that one."""
        number, index = self._newest.value, self._context.store.state.index
        if after is None:
            yield streams.event(
                "hello", {"index": index, "manager": self._context.membership.name}, index
            )
        elif self._knows(after):
            number -= sum(transition.index > after for transition in self._transitions)
        else:
            yield streams.event("reset", {"index": index}, index)
        while True:
            try:
                require()
            except WarrenError:  # when it asks again, it is told why
                return
            newest, kept = self._newest.value, tuple(self._transitions)
            missed = newest - number
            if missed > len(kept):
                index = self._context.store.state.index
                yield streams.event("reset", {"index": index}, index)
            else:
                for transition in kept[len(kept) - missed :]:
                    yield _told(transition, service)
            number = newest
            try:
                async with asyncio.timeout(HEARTBEAT):
                    await self._newest.wait_newer(newest)
            except TimeoutError:
                yield streams.ALIVE

    def _knows(self, index: int) -> bool:
        """Nothing that came after it was forgotten."""
        newest = self._context.store.state.index
        if not self._transitions:
            return index == newest
        return self._transitions[0].since <= index <= newest


def _told(transition: Transition, service: str) -> bytes:
    """All of it at once. Only its end has the id: who loses the middle gets all of it again."""
    events = (frame for of, frame in transition.events if not service or of == service)
    end = streams.event(
        "change", {"index": transition.index, **transition.changed}, transition.index
    )
    return b"".join((*events, end))


def _changed(before: ClusterState, after: ClusterState) -> dict[str, Any]:
    """Names by kind; true: more than can be named."""
    found: dict[str, Any] = {}
    for kind in _KINDS:
        if getattr(before, kind) is not getattr(after, kind):
            found[kind] = set(maps.changed_keys(getattr(before, kind), getattr(after, kind)))
    if before.tasks is not after.tasks:
        of_tasks = set(_services_of(before, after))
        found["services"] = found.get("services", set()) | of_tasks
    if before.nodes is not after.nodes:
        found["nodes"] = set(_nodes(before, after))
    if before.cluster is not after.cluster:
        found["cluster"] = True
    return {
        kind: names if names is True or len(names) <= NAMED_MAX else True
        for kind, names in ((kind, _listed(names)) for kind, names in found.items())
        if names
    }


def _listed(names: Any) -> Any:
    return names if names is True else sorted(names)


def _services_of(before: ClusterState, after: ClusterState) -> Iterator[str]:
    """Whose tasks are others, or in another state."""
    for task_id in maps.changed_keys(before.tasks, after.tasks):
        task = after.tasks.get(task_id) or before.tasks[task_id]
        yield task.service


def _nodes(before: ClusterState, after: ClusterState) -> Iterator[str]:
    for node_id in maps.changed_keys(before.nodes, after.nodes):
        yield (after.nodes.get(node_id) or before.nodes[node_id]).spec.name


def _event(event: Event) -> dict[str, Any]:
    return {"index": event.index, **reports.event(event)}
