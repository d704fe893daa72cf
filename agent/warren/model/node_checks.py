"""Defines the node check, which proves with a throwaway task that a node can run services."""

from datetime import timedelta
from enum import Enum

from warren.model.records import dataclass

DEFAULT_TIMEOUT = timedelta(seconds=20)
"""The time after which a step of a check fails."""
TIMEOUT_MAX = timedelta(hours=1)
TASK_PORT = 8080
"""The port on which the task responds."""


class NodeCheckStep(Enum):
    """What a check tests, in order."""

    START = "start"
    VOLUME = "volume"
    DNS = "dns"
    VIRTUAL_IP = "virtual_ip"
    PUBLISHED_PORT = "published_port"
    OTHER_NODE = "other_node"
    CLEANUP = "cleanup"


class NodeCheckOutcome(Enum):
    """The result of a check."""

    FAILED = "failed"
    PASSED = "passed"
    SKIPPED = "skipped"
    """The request was a dry run, or the host has not changed since it passed."""
    UNSUPPORTED = "unsupported"
    """The node's agent is too old."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeCheckResult:
    """The result of one step."""

    step: NodeCheckStep
    error: str = ""
    """The cause of the failure, or empty if the step passed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeCheck:
    """The check of one node."""

    node: str
    outcome: NodeCheckOutcome
    results: tuple[NodeCheckResult, ...] = ()
    """The steps that ran."""
    message: str = ""
    """What failed and how to fix it, or why something was not checked."""
    duration: timedelta = timedelta()


class NodeCheckAction(Enum):
    """What the leader asks of a worker."""

    START = "start"
    """Start the task, and run the steps that need no other node."""
    CONNECT = "connect"
    """Connect to another node's task."""
    END = "end"
    """Remove the task."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeCheckOrder:
    """The leader's request to a worker."""

    action: NodeCheckAction
    id: str
    """The ID of the check, which its task has too and responds with."""
    timeout: timedelta
    skip_unchanged: bool = False
    """With START, true if a host that has not changed since it passed starts no task."""
    endpoints: tuple[str, ...] = ()
    """With CONNECT, each `ADDRESS:PORT` to connect to."""
    passed: bool = False
    """With END, true if the node has passed all steps so far."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeCheckReport:
    """A worker's response. It has no results if the host is unchanged."""

    results: tuple[NodeCheckResult, ...] = ()
    address: str = ""
    """The address of the task."""
    port: int = 0
    """The published port of the task."""
