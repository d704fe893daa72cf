"""Defines tasks. A task is one instance of a service revision, in a slot, on one node.

A task never moves; it is replaced. Its state only advances in the order of `TaskState`, except that
RESTARTING returns to PREPARING on the same node. A terminal state is final.

    PENDING -> ASSIGNED -> PREPARING -> STARTING -> RUNNING -> STOPPING -> STOPPED
                               ^            |           |
                               +------- RESTARTING <----+--> COMPLETE | FAILED
    (any live state) -> LOST when its node is down or gone
"""

import hashlib
from datetime import datetime
from enum import Enum

from warren.model.records import dataclass
from warren.model.services import RestartCondition, TaskTemplate

HOST_NAME_MAX = 64
"""The maximum length of a Linux host name, in bytes."""


class TaskState(Enum):
    """The lifecycle state of a task. The scheduler writes it up to ASSIGNED, then the worker
    does.
    """

    PENDING = "pending"
    ASSIGNED = "assigned"
    PREPARING = "preparing"
    STARTING = "starting"
    RUNNING = "running"
    RESTARTING = "restarting"
    STOPPING = "stopping"
    STOPPED = "stopped"
    COMPLETE = "complete"
    FAILED = "failed"
    LOST = "lost"

    @property
    def terminal(self) -> bool:
        """True if the task has no process and will never have one again."""
        return self in _TERMINAL


_TERMINAL = (TaskState.STOPPED, TaskState.COMPLETE, TaskState.FAILED, TaskState.LOST)
"""The terminal states. A tuple is faster than a set here, because hashing an enum member is
slow.
"""


class DesiredState(Enum):
    """The state that the orchestrator wants a task to have. It only advances in this order.

    A DRAINING task keeps running but gets no new connections. Once all nodes have confirmed that
    and `drain_delay` has passed, the leader sets STOPPED.
    """

    RUNNING = "running"
    DRAINING = "draining"
    STOPPED = "stopped"


class Health(Enum):
    """The health of a running task. NONE means that it has no check and counts as healthy."""

    NONE = "none"
    STARTING = "starting"
    HEALTHY = "healthy"
    UNHEALTHY = "unhealthy"


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskStatus:
    """The observed state of a task. `message` tells the user in one line why it waits or failed."""

    state: TaskState
    since: datetime
    """The time at which the task entered `state`."""
    message: str = ""
    exit_code: int | None = None
    """The exit code of the last process that exited."""
    failures: int = 0
    """The number of consecutive exits or failed starts. Outlasting the restart window resets it."""
    last_log: str = ""
    """The last log line of the last failed process, at most 500 characters."""
    address: str = ""
    """The IPv4 address on the task network, while the task has one."""
    image_digest: str = ""
    health: Health = Health.NONE
    health_output: str = ""
    """The output of the last failed check, at most 500 characters. A successful check clears it."""
    image_volumes: tuple[str, ...] = ()
    """The image's volumes whose data is in a running container instead of a mount, in the form of
    `image_volumes.qualified`.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class Preemption:
    """A record that lower-priority tasks were stopped to make room for a pending task."""

    at: datetime
    node_id: str
    victims: tuple[str, ...]
    """The IDs of the preempted tasks."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Nomination:
    """The node that had room and the images for a task's successor when the task was stopped."""

    node_id: str
    revision: int
    """The successor's revision. A task of another one may need another node."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Task:
    """An instance of a service revision in a slot."""

    id: str
    """The ID, in the form `<service>-<slot>-<random>`. It is never reused."""
    service: str
    slot: int
    """The slot, from 1. For a global service it is the node's number
    (`core/placement/eligibility.py`).
    """
    revision: int
    template: TaskTemplate
    created_at: datetime
    version: int = 0
    """The log index of the last change."""
    node_id: str = ""
    """The ID of the task's node. The scheduler sets it once."""
    desired: DesiredState = DesiredState.RUNNING
    """The desired state. The orchestrator writes it, and the drainer sets STOPPED after a drain."""
    draining_since: datetime | None = None
    """The time at which `desired` became DRAINING."""
    withdrawn_at: datetime | None = None
    """The time by which all reachable nodes had stopped sending connections. Written by the
    drainer.
    """
    leaving: bool = False
    """True if a user requested a replacement for the task."""
    restart_queued: bool = False
    """True if a restart of the service replaces the task when its turn comes."""
    node: str = ""
    """The name of the only node that a global service's task may run on. It is set at creation."""
    preemption: Preemption | None = None
    """The latest preemption made for this task. Written by the scheduler."""
    nomination: Nomination | None = None
    """Where the successor will run. Written by the orchestrator when it stops the task first."""
    run: int = 0
    """The number of the job run that the task belongs to, or 0."""
    status: TaskStatus

    @property
    def name(self) -> str:
        """The display name: `web.3`, `web.w1` for a global service, or `backup.7.1` for a job
        run.
        """
        return f"{self.service}.{self._name_suffix}"

    @property
    def host_name(self) -> str:
        """The container's host name: the service's `hostname` if set, and otherwise the task's
        name.

        A name that is too long is truncated in both parts, with a hash to keep it unique.
        """
        if self.template.hostname:
            return self.template.hostname
        if len(self.name) <= HOST_NAME_MAX:
            return self.name
        digest = hashlib.sha256(self.name.encode()).hexdigest()[:8]
        suffix = self._name_suffix[:14].rstrip("-.")
        return f"{self.service[:40]}-{digest}.{suffix}"

    @property
    def _name_suffix(self) -> str:
        return f"{self.run}.{self.slot}" if self.run else self.node or str(self.slot)

    @property
    def wanted(self) -> bool:
        """True if the task is desired to run and is not in a terminal state."""
        return self.desired is DesiredState.RUNNING and self.status.state not in _TERMINAL

    @property
    def done(self) -> bool:
        """True if the task completed successfully and its restart policy does not restart it."""
        if self.status.state is not TaskState.COMPLETE:
            return False
        return self.template.restart.condition is not RestartCondition.ANY

    @property
    def health(self) -> Health:
        """The health to show. A lost task's status keeps the last result that its node sent."""
        return Health.NONE if self.status.state.terminal else self.status.health

    @property
    def ready(self) -> bool:
        """True if the task is running and passes its health check, if any, so it may receive
        traffic.
        """
        return self.status.state is TaskState.RUNNING and self.status.health in (
            Health.NONE,
            Health.HEALTHY,
        )
