"""Batches the status reports of workers into log entries.

While one entry is being committed, newer reports accumulate for the next. Under load, entries grow
in size instead of number, and only a task's latest status is written.

A transitional state waits briefly for the state that follows it. A task start is then usually a
single entry for the managers to write, and for the leader to reconcile and send to the workers.
While a node is starting more tasks, a task's first running status also waits, to share an entry.
"""

import asyncio
import logging
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from itertools import islice

from warren.manager import log_entries
from warren.manager.context import ManagerContext
from warren.model.backoff import Backoff
from warren.model.constraints import Address
from warren.model.errors import WarrenError
from warren.model.tasks import Task, TaskState, TaskStatus
from warren.retrying import RetryBackoff
from warren.state import versions
from warren.state.commands import SetTaskStatus

logger = logging.getLogger(__name__)

BACKOFF = Backoff(first=timedelta(seconds=0.5), longest=timedelta(seconds=5))
BATCH_MAX = 500
TRANSITIONAL = (TaskState.PREPARING, TaskState.STARTING, TaskState.STOPPING)
TRANSITIONAL_WAIT = timedelta(milliseconds=500)
"""The time that a transitional state waits, which exceeds most starts and stops. `wait_written`
skips it.
"""
_BEFORE_START = (TaskState.ASSIGNED, TaskState.PREPARING, TaskState.STARTING)
_ADDRESS = Address()
_IMAGE_VOLUMES_SINCE = versions.FIELDS_SINCE[TaskStatus, "image_volumes"]


class StatusBatcher:
    """Buffers task statuses. Sessions add them, and the leader loop `run` commits them."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context
        self._statuses: dict[str, TaskStatus] = {}
        self._arrived = asyncio.Event()
        self._written = asyncio.Event()
        self._written.set()
        self._urgent = asyncio.Event()
        self._retrying = RetryBackoff(BACKOFF)
        self._withheld: dict[str, tuple[str, TaskStatus]] = {}
        """The nodes and statuses by task ID, with fields that some manager cannot store yet."""
        self._has_withheld = asyncio.Event()

    def add(
        self, node_id: str, statuses: Mapping[str, TaskStatus], *, more_follow: bool = False
    ) -> None:
        """Queues the statuses that a node reports for its own tasks, and ignores any others.

        A task that is already terminal in the state stays unchanged, and an unchanged status is not
        written. `more_follow` means that the node is starting more tasks.
        """
        tasks = self._context.store.state.tasks
        for task_id, reported in statuses.items():
            status, task = _sanitized(reported), tasks.get(task_id)
            if task is None or task.node_id != node_id or task.status.state.terminal:
                continue
            self._withheld.pop(task_id, None)
            if status.image_volumes and not self._context.store.knows(_IMAGE_VOLUMES_SINCE):
                self._withheld[task_id] = node_id, status
                self._has_withheld.set()
                status = replace(status, image_volumes=())
            if task.status == status and task_id not in self._statuses:
                continue
            self._statuses[task_id] = status
            self._written.clear()
            self._arrived.set()
            if not (_is_transitional(task, status) or (more_follow and _has_started(task, status))):
                self._urgent.set()

    async def wait_written(self) -> None:
        """Flushes the queued statuses immediately, and waits until the state has them."""
        if not self._written.is_set():
            self._urgent.set()
        await self._written.wait()

    async def run(self) -> None:
        """Runs until canceled. Queued statuses are then dropped; workers resend them all."""
        adding = asyncio.create_task(self._add_withheld())
        try:
            while True:
                await self._arrived.wait()
                await self._wait_urgent()
                self._arrived.clear()
                while self._statuses:
                    await self._write_batch()
                self._written.set()
        finally:
            adding.cancel()
            self._withheld.clear()
            self._statuses.clear()
            self._written.set()

    async def _add_withheld(self) -> None:
        """Adds the complete statuses once the last manager has been upgraded."""
        retrying = RetryBackoff(BACKOFF)
        while await self._has_withheld.wait():
            while not self._context.store.knows(_IMAGE_VOLUMES_SINCE):
                await retrying.wait()
            self._has_withheld.clear()
            withheld, self._withheld = self._withheld, {}
            for task_id, (node_id, status) in withheld.items():
                self.add(node_id, {task_id: status})

    async def _wait_urgent(self) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(TRANSITIONAL_WAIT.total_seconds()):
                await self._urgent.wait()
        self._urgent.clear()

    async def _write_batch(self) -> None:
        oldest = islice(self._statuses.items(), BATCH_MAX)
        commands = [SetTaskStatus(task_id=task_id, status=status) for task_id, status in oldest]
        entry = next(log_entries.batches(commands))
        taken = commands[: len(entry.commands)]
        batch = {each.task_id: self._statuses.pop(each.task_id) for each in taken}
        try:
            await self._context.store.propose(entry)
        except WarrenError as error:
            logger.warning("could not commit %d task statuses: %s", len(batch), error)
            self._statuses = {**batch, **self._statuses}
            await self._retrying.wait()
        else:
            self._retrying.succeeded()


def _is_transitional(task: Task, status: TaskStatus) -> bool:
    """Returns whether another state follows soon. A job's running state counts, since it gets no
    traffic and may already have ended.
    """
    return status.state in TRANSITIONAL or (task.run > 0 and status.state is TaskState.RUNNING)


def _has_started(task: Task, status: TaskStatus) -> bool:
    """Returns whether this is the first report that the task runs. Later reports never wait."""
    return status.state is TaskState.RUNNING and task.status.state in _BEFORE_START


def _sanitized(status: TaskStatus) -> TaskStatus:
    """Removes an invalid address from a status.

    Addresses go into the firewall of every node, where an invalid one would block updates for all
    other services.
    """
    if not status.address or not _ADDRESS.check(status.address):
        return status
    message = f"its node reported an invalid address: {status.address!r}"
    return replace(status, address="", message=message)
