"""Applies the commands that change tasks."""

from typing import assert_never

from warren.model.nodes import NodeState
from warren.model.records import replace
from warren.model.tasks import DesiredState, Task, TaskState
from warren.state import commands as c
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing

_DESIRED_ORDER = {desired: position for position, desired in enumerate(DesiredState)}


def change(state: ClusterState, tasks: maps.Draft[Task], command: c.TaskCommand) -> None:
    """Applies a task command to `tasks`.

    Tasks are read from `tasks` and never from `state`, whose tasks are out of date within a batch.
    """
    match command:
        case c.CreateTask():
            _create_task(state, tasks, command)
        case c.AssignTask():
            _assign_task(state, tasks, command)
        case c.SetTaskDesired():
            _set_task_desired(state, tasks, command)
        case c.WithdrawTask():
            task = existing(tasks, command.task_id, "task")
            tasks.put(task.id, replace(task, withdrawn_at=command.now))
        case c.SetTaskStatus():
            _set_task_status(state, tasks, command)
        case c.ReplaceTask():
            task = existing(tasks, command.task_id, "task")
            tasks.put(task.id, replace(task, leaving=True, version=state.index))
        case c.SetPreemption():
            task = existing(tasks, command.task_id, "task")
            if task.status.state is not TaskState.PENDING:
                raise Rejection("Conflict", f"task {task.id} is {task.status.state.value}")
            tasks.put(task.id, replace(task, preemption=command.preemption, version=state.index))
        case c.RemoveTask():
            _remove_task(tasks, command)
        case _:
            assert_never(command)


def queue_restart(state: ClusterState, command: c.QueueRestart) -> ClusterState:
    """Returns the state in which all tasks of the service are due to be replaced."""
    service = existing(state.services, command.service, "service")
    if command.expected_version not in (0, service.version):
        raise Rejection(
            "Conflict",
            f"service {command.service} was modified: its version is {service.version}, "
            f"expected {command.expected_version}",
        )
    changed = {
        task.id: replace(task, restart_queued=True, version=state.index)
        if task.wanted
        else replace(task, desired=DesiredState.STOPPED, version=state.index)
        for task in filter(is_restartable, state.tasks_of(command.service))
    }
    return replace(state, tasks=maps.updated(state.tasks, changed))


def is_restartable(task: Task) -> bool:
    """Returns whether the task is desired to run, or has failed permanently."""
    has_failed = task.desired is DesiredState.RUNNING and task.status.state is TaskState.FAILED
    return task.wanted or has_failed


def _create_task(state: ClusterState, tasks: maps.Draft[Task], command: c.CreateTask) -> None:
    task = command.task
    if tasks.get(task.id) is not None:
        raise Rejection("AlreadyExists", f"task {task.id} already exists")
    if task.status.state is not TaskState.PENDING or task.node_id:
        raise Rejection("InvalidInput", f"new task {task.id} must be pending and have no node")
    service = existing(state.services, task.service, "service")
    if service.removing:
        raise Rejection("FailedPrecondition", f"service {task.service} is being removed")
    tasks.put(task.id, replace(task, version=state.index))


def _assign_task(state: ClusterState, tasks: maps.Draft[Task], command: c.AssignTask) -> None:
    task = existing(tasks, command.task_id, "task")
    node = existing(state.nodes, command.node_id, "node")
    if task.status.state is not TaskState.PENDING:
        raise Rejection("Conflict", f"task {task.id} is {task.status.state.value}")
    if not task.wanted:
        raise Rejection("Conflict", f"task {task.id} is no longer desired to run")
    if node.status.state is NodeState.DOWN:
        raise Rejection("Conflict", f"node {node.spec.name} is down")
    status = replace(task.status, state=TaskState.ASSIGNED, since=command.now, message="")
    # A task that starts after a restart was requested does not need one.
    placed = replace(
        task, node_id=node.id, status=status, restart_queued=False, version=state.index
    )
    tasks.put(task.id, placed)


def _set_task_desired(
    state: ClusterState, tasks: maps.Draft[Task], command: c.SetTaskDesired
) -> None:
    """Moves the desired state forward only, so that overlapping leaders cannot revive a task."""
    task = existing(tasks, command.task_id, "task")
    if _DESIRED_ORDER[command.desired] < _DESIRED_ORDER[task.desired]:
        raise Rejection(
            "Conflict", f"task {task.id} already has desired state {task.desired.value}"
        )
    since = task.draining_since
    if command.desired is DesiredState.DRAINING:
        if command.now is None:
            raise Rejection("InvalidInput", f"the command to drain task {task.id} has no timestamp")
        if task.desired is not DesiredState.DRAINING:
            since = command.now
    changed = replace(
        task,
        desired=command.desired,
        draining_since=since,
        nomination=command.nomination or task.nomination,
        version=state.index,
    )
    tasks.put(task.id, changed)


def _set_task_status(
    state: ClusterState, tasks: maps.Draft[Task], command: c.SetTaskStatus
) -> None:
    task = existing(tasks, command.task_id, "task")
    if task.status.state.terminal:
        raise Rejection("Conflict", f"task {task.id} is {task.status.state.value}, which is final")
    is_pending = task.status.state is TaskState.PENDING
    if command.status.state is TaskState.PENDING and not is_pending:
        raise Rejection("Conflict", f"task {task.id} is {task.status.state.value}, not pending")
    if is_pending and not (
        command.status.state is TaskState.PENDING or command.status.state.terminal
    ):
        raise Rejection(
            "Conflict", f"task {task.id} is not assigned to a node, so it cannot have this status"
        )
    tasks.put(task.id, replace(task, status=command.status, version=state.index))


def _remove_task(tasks: maps.Draft[Task], command: c.RemoveTask) -> None:
    task = tasks.get(command.task_id)
    if task is None:
        return
    if not task.status.state.terminal:
        raise Rejection("FailedPrecondition", f"task {task.id} is {task.status.state.value}")
    tasks.put(task.id, None)
