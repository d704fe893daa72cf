"""Streams an object's status until it finishes, for clients that wait for a rollout or a run.

A view of many tasks takes milliseconds to build and to read, and there can be 100 changes per
second while tasks start or stop. A stream therefore pauses after each view, in proportion to its
cost.
"""

import asyncio
import time
from collections.abc import AsyncGenerator, Callable, Iterable
from typing import TypeVar, cast

from google.protobuf.message import Message

from warren.api import convert, warren_pb2
from warren.manager.context import ManagerContext
from warren.manager.time_slices import map_sliced
from warren.model.records import replace
from warren.model.services import TaskTemplate
from warren.model.tasks import Task
from warren.state.cluster import ClusterState

M = TypeVar("M", bound=Message)

THROTTLE_RATIO = 20.0
"""The ratio of pause to CPU time, which limits a stream to about 5% of a CPU."""
THROTTLE_SECONDS_MAX = 0.2


class TaskMessageCache:
    """Caches the task messages of one service, because most tasks do not change between views, and
    most share their template.
    """

    def __init__(self) -> None:
        self._known: dict[str, tuple[Task, warren_pb2.Task]] = {}
        self._templates: dict[int, tuple[TaskTemplate, warren_pb2.TaskTemplate]] = {}
        """The latest template of each revision, with its message."""

    async def of(self, tasks: Iterable[Task]) -> list[warren_pb2.Task]:
        """Returns the tasks' messages in order, converting only the tasks that have changed."""
        found = await map_sliced(self._entry, tasks)
        self._known = {task.id: (task, message) for task, message in found}
        return [message for _, message in found]

    def _entry(self, task: Task) -> tuple[Task, warren_pb2.Task]:
        known = self._known.get(task.id)
        if known is not None and (known[0] is task or known[0] == task):
            return known
        shared = self._templates.get(task.revision)
        if shared is None or (shared[0] is not task.template and shared[0] != task.template):
            shared = task.template, convert.to_message(task.template)
            self._templates[task.revision] = shared
        message = convert.to_message(replace(task, template=cast("TaskTemplate", None)))
        message.template.CopyFrom(shared[1])
        return task, message


async def watch(
    context: ManagerContext, snapshot: Callable[[ClusterState], tuple[M, bool]]
) -> AsyncGenerator[M, None]:
    """Yields the current view, and then each view that differs from the last one sent.

    `snapshot` returns the view, and whether it can still change.
    """
    store = context.store
    state = await store.barrier()
    sent: M | None = None
    while True:
        count = store.changes.count
        began = time.thread_time()
        view, live = snapshot(state)
        spent = time.thread_time() - began
        if view != sent:
            yield view
            sent = view
        if not live:
            return
        await throttle(spent)
        await store.changes.wait_newer(count)
        context.require_leadership()
        state = store.state


async def throttle(spent: float) -> None:
    """Pauses after a view that took `spent` seconds of CPU time. The next view catches up."""
    await asyncio.sleep(min(spent * THROTTLE_RATIO, THROTTLE_SECONDS_MAX))
