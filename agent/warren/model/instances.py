"""Defines instances: the sandbox and container of a task in a host's container runtime.

The drivers find instances by their labels, and `core/tasks/lifecycle.py` uses them to decide the
next step. They never leave the host, so they have no protobuf message.
"""

from datetime import datetime
from enum import Enum

from warren.model.records import dataclass


class InstanceState(Enum):
    """The state of an instance's container."""

    CREATED = "created"
    RUNNING = "running"
    EXITED = "exited"
    BROKEN = "broken"
    """The sandbox has no usable container, or the runtime has lost track of its state."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Instance:
    """A single attempt to run one of a task's containers, with the sandbox that it is in."""

    task_id: str
    container: str = ""
    """The name of the sidecar, or empty for the service's own container."""
    attempt: int
    """The attempt number, which starts at 0 and grows with every start of the container."""
    sandbox_id: str
    container_id: str = ""
    state: InstanceState
    address: str = ""
    exit_code: int | None = None
    started_at: datetime | None = None
    finished_at: datetime | None = None
    message: str = ""
    """The termination reason that the runtime reports, such as `OOMKilled`."""
    image_digest: str = ""
    image_volumes: tuple[tuple[str, str], ...] = ()
    """Each path in the container whose data is deleted with it, and its directory on the host."""
