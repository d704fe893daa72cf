"""Executes the moves that `placement/rebalancing.py` finds.

As in a rolling update, a few tasks of each service move at a time, and `orchestrator.py` stops an
old task when its replacement is ready.
"""

from collections.abc import Callable, Iterable, Sequence
from datetime import datetime

from warren.core.base import amounts
from warren.core.placement.rebalancing import TaskMove
from warren.model.tasks import Task, TaskState, TaskStatus
from warren.state.cluster import ClusterState
from warren.state.commands import AssignTask, Command, CreateTask, ReplaceTask


def first_batch(state: ClusterState, moves: Iterable[TaskMove]) -> tuple[TaskMove, ...]:
    """Returns the moves that may run concurrently, up to each service's update parallelism."""
    left: dict[str, int] = {}
    found = []
    for move in moves:
        spec = state.services[move.task.service].spec
        if left.setdefault(spec.name, amounts.parallelism(spec.policy, spec.replicas)):
            left[spec.name] -= 1
            found.append(move)
    return tuple(found)


def commands(
    moves: Sequence[TaskMove], now: datetime, new_id: Callable[[], str]
) -> tuple[Command, ...]:
    """Returns the commands for one batch. If a target node is gone, the scheduler picks another."""
    made: list[Command] = []
    for move in moves:
        old = move.task
        successor = Task(
            id=f"{old.service}-{old.slot}-{new_id()}",
            service=old.service,
            slot=old.slot,
            revision=old.revision,
            template=old.template,
            created_at=now,
            status=TaskStatus(state=TaskState.PENDING, since=now),
        )
        made += (
            ReplaceTask(task_id=old.id),
            CreateTask(task=successor),
            AssignTask(task_id=successor.id, node_id=move.target.id, now=now),
        )
    return tuple(made)
