"""Keeps this manager's latest events in memory.

Every manager derives events from changes to the state. A restarted manager starts with none;
earlier events remain in the memory of the other managers and in the daemons' logs.

Each category of events has its own limit, which grows with the cluster. The many task events
of a large deployment or a failed rack therefore do not displace the events that explain them.
"""

from collections import defaultdict, deque
from collections.abc import Awaitable, Callable, Iterator
from itertools import takewhile
from typing import NamedTuple

from warren.core.views import events
from warren.manager.context import ManagerContext
from warren.model.errors import WarrenError
from warren.model.events import Event, EventKind
from warren.retrying import RetryBackoff
from warren.state.cluster import ClusterState
from warren.store.watch import Watch

EVENTS_MIN, EVENTS_PER_NODE, EVENTS_MAX = 1000, 5, 10_000
"""The number of events that are retained in each category."""
_TASK_PROBLEMS = (
    EventKind.TASK_PENDING,
    EventKind.TASK_UNHEALTHY,
    EventKind.TASK_RESTARTING,
    EventKind.TASK_FAILED,
    EventKind.TASK_LOST,
    EventKind.TASK_PREEMPTED,
)


class NumberedEvent(NamedTuple):
    """An event with its sequence number, which is local to one manager."""

    number: int
    event: Event


Subscriber = Callable[[ClusterState, ClusterState, tuple[Event, ...]], None]
"""A callback that receives two consecutively observed states and the events between them."""


class EventLog:
    """Derives events from each state change and retains the latest."""

    def __init__(self, context: ManagerContext, *subscribers: Subscriber) -> None:
        self._context = context
        self._subscribers = subscribers
        self._events: defaultdict[str, deque[NumberedEvent]] = defaultdict(deque)
        """The retained events by category, oldest first."""
        self.newest = Watch(0)
        """The number of the latest event."""

    def after(self, number: int) -> Iterator[NumberedEvent]:
        """Returns the retained events with higher numbers, oldest first."""
        found: list[NumberedEvent] = []
        for kept in self._events.values():
            found += takewhile(lambda entry: entry.number > number, reversed(kept))
        return iter(sorted(found, key=lambda entry: entry.number))

    async def run(self, catch_up: Callable[[], Awaitable[object]]) -> None:
        """Runs until canceled. `catch_up` waits until a follower has the leader's state."""
        await self._wait_current(catch_up)
        store = self._context.store
        before, leader = store.state, self._context.leader()
        while True:
            count = store.changes.count
            after, now = store.state, self._context.now()
            found = events.derive(before, after, now)
            current_leader = self._context.leader()
            if current_leader is not None and current_leader != leader:
                found += (events.leader_changed(after, current_leader.name, now),)
                leader = current_leader
            self._append(*found)
            for subscriber in self._subscribers:
                subscriber(before, after, found)
            before = after
            await store.changes.wait_newer(count)

    async def _wait_current(self, catch_up: Callable[[], Awaitable[object]]) -> None:
        """Waits out the replay of the log, whose changes would look as if they happened now."""
        retrying = RetryBackoff()
        while True:
            await self._context.wait_leader()
            try:
                if not self._context.is_leader():
                    await catch_up()
            except WarrenError:
                await retrying.wait()
            else:
                return

    def _append(self, *found: Event) -> None:
        if not found:
            return
        nodes = len(self._context.store.state.nodes)
        limit = min(max(EVENTS_MIN, EVENTS_PER_NODE * nodes), EVENTS_MAX)
        for number, event in enumerate(found, self.newest.value + 1):
            kept = self._events[_category(event)]
            kept.append(NumberedEvent(number, event))
            while len(kept) > limit:
                kept.popleft()
        self.newest.set(self.newest.value + len(found))


def _category(event: Event) -> str:
    if event.resource_kind:
        return "custom resources"
    if event.task:
        return "task problems" if event.kind in _TASK_PROBLEMS else "tasks"
    return "nodes" if event.node and event.kind is not EventKind.LEADER_CHANGED else "others"
