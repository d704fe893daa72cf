"""Streams of how something is, to its end: read by who waits for a rollout or a run.

A view of many tasks takes milliseconds, here and of who reads it, and while they start or end there
may be a hundred changes a second. So a stream rests after each view as its length asks for.
"""

import asyncio
import time
from collections.abc import AsyncGenerator, Callable, Iterable
from typing import TypeVar

from google.protobuf.message import Message

from warren.api import convert, warren_pb2
from warren.manager.cluster import ManagerContext
from warren.model.tasks import Task
from warren.state.cluster import ClusterState

M = TypeVar("M", bound=Message)

REST_RATIO = 20.0
"""A stream takes a twentieth of a processor at most."""
REST_SECONDS_MAX = 0.2


class TaskMessages:
    """Of one stream: from one view to the next, most tasks stay as they are."""

    def __init__(self) -> None:
        self._known: dict[str, tuple[Task, warren_pb2.Task]] = {}

    def of(self, tasks: Iterable[Task]) -> list[warren_pb2.Task]:
        """In the same order. Only those that differ from the last time are converted."""
        before, self._known = self._known, {}
        for task in tasks:
            known = before.get(task.id)
            if known is None or known[0] != task:
                known = (task, convert.to_message(task))
            self._known[task.id] = known
        return [message for _, message in self._known.values()]


async def watch(
    context: ManagerContext, look: Callable[[ClusterState], tuple[M, bool]]
) -> AsyncGenerator[M, None]:
    """The view at once, then whenever it differs from the last one sent.

    `look` answers the view, and whether it may still change.
    """
    store = context.store
    state = await store.barrier()
    sent: M | None = None
    while True:
        count = store.changes.count
        began = time.thread_time()
        view, live = look(state)
        spent = time.thread_time() - began
        if view != sent:
            yield view
            sent = view
        if not live:
            return
        await rest(spent)
        await store.changes.wait_newer(count)
        context.require_lead()
        state = store.state


async def rest(spent: float) -> None:
    """After a view that took so many seconds of processor time. What changes meanwhile is in the
    next one."""
    await asyncio.sleep(min(spent * REST_RATIO, REST_SECONDS_MAX))
