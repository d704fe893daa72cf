"""Simulates the tasks of one node. They start and stop after fixed delays, and never fail."""

import itertools
from collections.abc import Iterable
from dataclasses import dataclass
from functools import partial
from typing import Any

from warren.api import warren_pb2

from tests.bench.scale.event_loop import Callback, EventLoop

START_SECONDS = 0.2
STOP_SECONDS = 0.05
IMAGE_DIGEST = "sha256:" + "ab" * 32

_PREPARING, _RUNNING = warren_pb2.TASK_STATE_PREPARING, warren_pb2.TASK_STATE_RUNNING
_TERMINAL = {
    warren_pb2.TASK_STATE_STOPPED,
    warren_pb2.TASK_STATE_COMPLETE,
    warren_pb2.TASK_STATE_FAILED,
    warren_pb2.TASK_STATE_LOST,
}


@dataclass(slots=True, kw_only=True)
class _Task:
    service: str
    status: warren_pb2.TaskStatus
    is_stopping: bool = False


class SimulatedTasks:
    """Follows the tasks in a node's assignment, and collects their status changes."""

    def __init__(self, loop: EventLoop, on_change: Callback) -> None:
        self._loop, self._on_change = loop, on_change
        self._last_octets = itertools.cycle(range(2, 255))
        self._tasks: dict[str, _Task] = {}
        self._unreported: set[str] = set()
        self.subnet = ""
        """The node's /24 subnet for task addresses."""
        self.running: set[str] = set()
        """The IDs of the tasks that are running and have not been asked to stop."""
        self.lost = 0
        """The number of tasks that the leader took away without asking them to stop."""

    def replace_all(self, tasks: Iterable[Any]) -> None:
        """Applies the tasks of a full assignment."""
        self.update(tasks, gone=self._tasks.keys() - {task.id for task in tasks})

    def update(self, tasks: Iterable[Any], *, gone: Iterable[str]) -> None:
        """Applies the tasks of a delta."""
        for task_id in gone:
            self._remove(task_id)
        for task in tasks:
            status = warren_pb2.TaskStatus.FromString(task.status)
            if status.state in _TERMINAL:
                self._remove(task.id)
            elif task.desired == warren_pb2.DESIRED_STATE_STOPPED:
                self._stop(task.id, _Task(service=task.service, status=status))
            elif task.id not in self._tasks:
                self._start(task.id, _Task(service=task.service, status=status))

    def toggle_health(self, service: str) -> bool:
        """Makes a task of the service unhealthy, or reverts that. Returns False if none runs."""
        task_id = min((t for t in self.running if self._tasks[t].service == service), default="")
        if not task_id:
            return False
        status = self._tasks[task_id].status
        is_unhealthy = status.health == warren_pb2.HEALTH_UNHEALTHY
        status.health = warren_pb2.HEALTH_NONE if is_unhealthy else warren_pb2.HEALTH_UNHEALTHY
        self._mark_changed(task_id)
        return True

    def full_report(self) -> warren_pb2.StatusReport:
        """Returns the status of all tasks, with which a session starts."""
        self._unreported.clear()
        return self._report(self._tasks)

    def take_changes(self) -> warren_pb2.StatusReport | None:
        """Returns the statuses that have changed since the last report, if there are any."""
        if not self._unreported:
            return None
        report = self._report(self._unreported)
        report.more_follow = sum(t.status.state == _PREPARING for t in self._tasks.values()) > 1
        self._unreported.clear()
        return report

    def _report(self, task_ids: Iterable[str]) -> warren_pb2.StatusReport:
        return warren_pb2.StatusReport(
            tasks=[
                warren_pb2.TaskReport(task_id=task_id, status=self._tasks[task_id].status)
                for task_id in task_ids
            ]
        )

    def _start(self, task_id: str, task: _Task) -> None:
        self._tasks[task_id] = task
        if task.status.state == _RUNNING:  # The cluster was started from a snapshot with tasks.
            self.running.add(task_id)
            return
        self._set_state(task_id, _PREPARING)
        self._loop.call_later(START_SECONDS, partial(self._finish_start, task_id))

    def _finish_start(self, task_id: str) -> None:
        task = self._tasks.get(task_id)
        if task is None or task.is_stopping:
            return
        task.status.address = f"{self.subnet.rpartition('.')[0]}.{next(self._last_octets)}"
        task.status.image_digest = IMAGE_DIGEST
        self.running.add(task_id)
        self._set_state(task_id, _RUNNING)

    def _stop(self, task_id: str, assigned: _Task) -> None:
        task = self._tasks.setdefault(task_id, assigned)
        if not task.is_stopping:
            task.is_stopping = True
            self.running.discard(task_id)
            self._loop.call_later(STOP_SECONDS, partial(self._finish_stop, task_id))

    def _finish_stop(self, task_id: str) -> None:
        if task_id in self._tasks:
            self._tasks[task_id].status.address = ""
            self._set_state(task_id, warren_pb2.TASK_STATE_STOPPED)

    def _remove(self, task_id: str) -> None:
        task = self._tasks.pop(task_id, None)
        self.lost += task is not None and not task.is_stopping
        self.running.discard(task_id)
        self._unreported.discard(task_id)

    def _set_state(self, task_id: str, state: "warren_pb2.TaskState.ValueType") -> None:
        status = self._tasks[task_id].status
        status.state = state
        status.since.GetCurrentTime()
        self._mark_changed(task_id)

    def _mark_changed(self, task_id: str) -> None:
        self._unreported.add(task_id)
        self._on_change()
