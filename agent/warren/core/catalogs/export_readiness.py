"""Decides whether peers are told that an exported service is ready.

The loss of the last ready task is announced at once. A recovery is announced after
`RECOVERY_DELAY`, so that a service that keeps crashing does not pull the peers' traffic back and
forth. A service that becomes ready for the first time has no such history, and does not wait.
"""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from warren.core.assignments.assignment import can_receive_traffic
from warren.model.nodes import NodeState
from warren.state.cluster import ClusterState

RECOVERY_DELAY = timedelta(seconds=5)


@dataclass(frozen=True, slots=True, kw_only=True)
class Readiness:
    """What peers are told about one service."""

    ready: bool = False
    has_failed: bool = False
    """True if the service has lost its last ready task before, or may have."""
    ready_at: datetime | None = None
    """The time at which a recovery in progress is announced."""


def has_ready_task(state: ClusterState, service: str) -> bool:
    """Returns whether the load balancers have a local endpoint for the service."""
    nodes = (state.nodes.get(t.node_id) for t in state.tasks_of(service) if can_receive_traffic(t))
    return any(node is not None and node.status.state is not NodeState.DOWN for node in nodes)


def advance(before: Readiness, now: datetime, *, has_task: bool) -> Readiness:
    """Returns the readiness at `now`."""
    if not has_task:
        return Readiness(has_failed=before.has_failed or before.ready)
    if before.ready or not before.has_failed:
        return Readiness(ready=True)
    if before.ready_at is None:
        return replace(before, ready_at=now + RECOVERY_DELAY)
    return Readiness(ready=True) if now >= before.ready_at else before
