"""Defines the commands that change tasks."""

from dataclasses import dataclass
from datetime import datetime

from warren.model.tasks import DesiredState, Nomination, Preemption, Task, TaskStatus
from warren.state.commands.versioning import since


@dataclass(frozen=True, slots=True, kw_only=True)
class CreateTask:
    """Creates a PENDING task. Proposed by the orchestrator."""

    task: Task


@dataclass(frozen=True, slots=True, kw_only=True)
class AssignTask:
    """Assigns a pending task to a node. Proposed by the scheduler."""

    task_id: str
    node_id: str
    now: datetime


@since(1, nomination=7)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetTaskDesired:
    """Sets a task's desired state.

    Proposed by the orchestrator, or by the drainer for the step from DRAINING to STOPPED.
    """

    task_id: str
    desired: DesiredState
    now: datetime | None = None
    """The current time, which is required with DRAINING."""
    nomination: Nomination | None = None
    """The node for the task's successor, or None to keep the stored one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class WithdrawTask:
    """Records that no reachable node sends connections to a draining task. Proposed by the
    drainer.
    """

    task_id: str
    now: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class SetTaskStatus:
    """Records a task's status.

    Proposed for the task's worker, by the scheduler for PENDING, and by the node loop for LOST.
    """

    task_id: str
    status: TaskStatus


@dataclass(frozen=True, slots=True, kw_only=True)
class ReplaceTask:
    """Marks a task to be replaced by a new one and then stopped. Proposed by the API."""

    task_id: str


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class QueueRestart:
    """Queues a service's tasks for replacement, and frees the slots of those that failed
    permanently. Proposed by the API.
    """

    service: str
    expected_version: int
    """The version that the service must have, or 0 for any."""


@since(5)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetPreemption:
    """Records which tasks are preempted for a pending task.

    Proposed by the scheduler, together with the commands that stop those tasks.
    """

    task_id: str
    preemption: Preemption


@dataclass(frozen=True, slots=True, kw_only=True)
class RemoveTask:
    """Deletes a finished task. Proposed by the reaper."""

    task_id: str
