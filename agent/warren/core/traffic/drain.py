"""Drains a task's connections before stopping it, so that no request is lost.

Every step is stored in the state, so a new leader continues from it:

    DRAINING                                  no assignment contains its endpoint anymore
    all ready nodes have applied that,
      or drain_timeout has elapsed            -> withdrawn
    withdrawn, and drain_delay has elapsed    -> STOPPED: its worker stops it gracefully
    it is no longer running                   -> its worker ends it; nothing more to do

A task that is reported as restarting gets no shortcut. It may run again and receive connections
from its own node before that node learns of the drain. The timeout keeps a node that hangs, but is
not down yet, from blocking all others.
"""

import sys
from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from itertools import repeat

from warren.core.base import index
from warren.core.base.decisions import Decision, earliest, is_in_future
from warren.core.base.index import TasksByService
from warren.core.cluster import nodes
from warren.model.nodes import Node
from warren.model.services import Service
from warren.model.tasks import DesiredState, Health, Nomination, Task, TaskState
from warren.state.cluster import ClusterState
from warren.state.commands import Command, SetTaskDesired, SetTaskStatus, WithdrawTask


def must_drain(service: Service, task: Task) -> bool:
    """Returns whether the task may have open connections, so it cannot be stopped immediately."""
    return (
        service.spec.receives
        and task.status.state is TaskState.RUNNING
        and task.status.health is not Health.STARTING
    )


def stop(
    service: Service, task: Task, now: datetime, nomination: Nomination | None = None
) -> tuple[Command, ...]:
    """Returns the commands that stop a task. A PENDING one has no worker, so it is ended
    directly.
    """
    desired = SetTaskDesired(task_id=task.id, desired=DesiredState.STOPPED, nomination=nomination)
    if must_drain(service, task):
        return (replace(desired, desired=DesiredState.DRAINING, now=now),)
    if task.status.state is not TaskState.PENDING:
        return (desired,)
    status = replace(task.status, state=TaskState.STOPPED, since=now)
    return desired, SetTaskStatus(task_id=task.id, status=status)


def decide(
    state: ClusterState,
    now: datetime,
    applied: Mapping[str, int],
    among: TasksByService | None = None,
) -> Decision:
    """Advances the draining tasks of the services in `among`, or of all services.

    `applied` is the log index that each node has applied to its traffic rules, by node ID.
    """
    commands: list[Command] = []
    wake_ups: list[datetime] = []
    awaits: set[int] = set()
    draining = [task for task in index.tasks_of(state, among) if is_draining(task)]
    everywhere = applied_by_all(state, applied) if draining else 0
    for stored in sorted(draining, key=lambda task: task.id):
        task = _without_future_times(stored, now)
        withdrawn_at = _withdrawn_at(state, task, now, everywhere)
        if withdrawn_at > now:
            wake_ups.append(withdrawn_at)
            awaits.add(task.version)
            continue
        if task.withdrawn_at is None:
            commands.append(WithdrawTask(task_id=task.id, now=now))
        stop_at = withdrawn_at + task.template.drain_delay
        if stop_at > now:
            wake_ups.append(stop_at)
        else:
            commands.append(SetTaskDesired(task_id=task.id, desired=DesiredState.STOPPED))
    return Decision(commands=tuple(commands), wake_at=earliest(wake_ups), awaits=frozenset(awaits))


def is_draining(task: Task) -> bool:
    """Returns whether the task is draining and has not ended yet."""
    return task.desired is DesiredState.DRAINING and not task.status.state.terminal


def applied_by_all(state: ClusterState, applied: Mapping[str, int]) -> int:
    """Returns the highest log index that all ready nodes have applied to their traffic rules."""
    return min(map(applied.get, state.ready_node_ids(), repeat(0)), default=sys.maxsize)


def waiting_for(state: ClusterState, task: Task, applied: Mapping[str, int]) -> tuple[Node, ...]:
    """Returns the nodes that may still send connections to the draining task, sorted by name."""
    behind = nodes.lagging_nodes(state, task.version, applied)
    return tuple(sorted(behind, key=lambda node: node.spec.name))


def _without_future_times(task: Task, now: datetime) -> Task:
    """Resets the drain times if they were set while the clock was ahead, so the task is withdrawn
    now.
    """
    if is_in_future(task.withdrawn_at or task.draining_since, now):
        return replace(task, draining_since=None, withdrawn_at=None)
    return task


def _withdrawn_at(state: ClusterState, task: Task, now: datetime, everywhere: int) -> datetime:
    """Returns when the last node stopped sending connections. A future time is the drain
    timeout.
    """
    if task.withdrawn_at is not None:
        return task.withdrawn_at
    if task.draining_since is None or task.version <= everywhere:
        return now
    assert state.cluster is not None, "a task exists only in an initialized cluster"
    ceiling = task.draining_since + state.cluster.spec.drain_timeout
    return max(ceiling, now)
