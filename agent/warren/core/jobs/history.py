"""Decides which tasks of finished runs to delete, along with their logs. `reaper.py` calls this.

A run's result is stored in its own record, so only diagnostic details are lost.
"""

from collections import defaultdict
from collections.abc import Iterable
from datetime import datetime

from warren.core.base.decisions import Decision, earliest
from warren.model.services import Run, Service
from warren.model.tasks import Task, TaskState
from warren.state.commands import RemoveTask

RETAINED_TASKS_MAX = 100
"""The number of tasks retained per run. Unsuccessful tasks are preferred, then the newest."""


def decide_service(service: Service, tasks: Iterable[Task], now: datetime) -> Decision:
    """Deletes one job's ended tasks that exceed the limit, or whose run has expired or was
    deleted.
    """
    runs = {run.number: run for run in service.runs}
    ended: defaultdict[int, list[Task]] = defaultdict(list)
    for task in tasks:
        if task.status.state.terminal:
            ended[task.run].append(task)
    commands: list[RemoveTask] = []
    wake_ups: list[datetime] = []
    for number, found in sorted(ended.items()):
        run = runs.get(number)
        if run is not None and run.live:
            continue
        end = _expires_at(run)
        kept = 0
        if end is not None and end > now:
            kept = RETAINED_TASKS_MAX
            wake_ups.append(end)
        if len(found) > kept:
            found.sort(key=_retention_key, reverse=True)
            commands += (RemoveTask(task_id=task.id) for task in found[kept:])
    return Decision(commands=tuple(commands), wake_at=earliest(wake_ups))


def _expires_at(run: Run | None) -> datetime | None:
    if run is None or run.ended_at is None:
        return None
    return run.ended_at + run.policy.keep_for


def _retention_key(task: Task) -> tuple[bool, datetime, str]:
    return task.status.state is not TaskState.COMPLETE, task.created_at, task.id
