"""Evaluates a lease at a point in time, for `apply` and for the API before it proposes.

An expired lease is free, unless a node that was drained under it is still drained or down. In that
case the holder may have crashed midway, and the next holder would take down a second node.
"""

from datetime import datetime

from warren.model.leases import MAINTENANCE, Lease, LeaseClaim, LeaseView
from warren.model.nodes import Availability, NodeState
from warren.state.cluster import ClusterState


def view(state: ClusterState, lease: Lease, now: datetime) -> LeaseView:
    """Returns the status of the lease at `now`."""
    return LeaseView(
        lease=lease, expired=lease.expires_at <= now, unfinished=unrestored_nodes(state, lease)
    )


def is_free(seen: LeaseView) -> bool:
    """Returns True if another holder may take the lease."""
    return seen.expired and not seen.unfinished


def unrestored_nodes(state: ClusterState, lease: Lease) -> tuple[str, ...]:
    """Describes each node that was drained under the lease and is still drained or down."""
    found = []
    for node in filter(None, map(state.nodes.get, lease.nodes)):
        if node.status.state is NodeState.DOWN:
            found.append(f"{node.spec.name} is down")
        elif node.spec.availability is Availability.DRAIN:
            found.append(f"{node.spec.name} is drained")
    return tuple(sorted(found))


def in_maintenance(state: ClusterState, now: datetime) -> frozenset[str]:
    """Returns the IDs of the nodes that the current holder of the maintenance lease has drained."""
    lease = state.leases.get(MAINTENANCE)
    if lease is None or lease.expires_at <= now:
        return frozenset()
    nodes = filter(None, map(state.nodes.get, lease.nodes))
    return frozenset(node.id for node in nodes if node.spec.availability is Availability.DRAIN)


def explain(seen: LeaseView) -> str:
    """Returns a one-line reason why the lease is not available."""
    lease = seen.lease
    what = f" for {lease.reason!r}" if lease.reason else ""
    job = f" ({lease.job})" if lease.job else ""
    if not seen.expired:
        until = lease.expires_at.isoformat(" ", "seconds")
        return f"lease {lease.name} is held by {lease.holder}{what}{job} until {until}"
    left = ", ".join(seen.unfinished)
    return f"lease {lease.name} of {lease.holder}{what}{job} has expired, but {left}"


def claim_error(state: ClusterState, claim: LeaseClaim) -> str:
    """Returns the reason why a claim is no longer valid, or an empty string if it is valid.

    An expired claim stays valid until someone else takes the lease, so that its holder can still
    bring a node back.
    """
    lease = state.leases.get(claim.name)
    if lease is None:
        return f"lease {claim.name} is no longer held; take it again"
    if lease.token != claim.token:
        return f"lease {claim.name} was lost: {lease.holder} now holds it"
    return ""
