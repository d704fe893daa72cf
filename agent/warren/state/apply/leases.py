"""Applies the commands that change leases.

A lease has one holder at a time, judged by the time in the command and never by a clock. Each grant
has a greater token than all earlier grants.
"""

from datetime import timedelta

from warren.model.leases import Lease, LeaseClaim
from warren.model.nodes import Availability, Node
from warren.model.records import replace
from warren.state import commands as c
from warren.state import leases, maps
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection

RETENTION = timedelta(days=1)
"""The time for which a free lease is retained after it expires, so its holder can still renew
it.
"""


def take(state: ClusterState, command: c.TakeLease) -> ClusterState:
    """Grants the lease, or rejects the command if the lease is held."""
    requested, held = command.lease, state.leases.get(command.lease.name)
    broke = ""
    if held is not None:
        seen = leases.view(state, held, command.now)
        if not leases.is_free(seen):
            if not command.break_because:
                raise Rejection("Conflict", leases.explain(seen))
            broke = f"{command.break_because} (it was {held.holder}'s)"
    granted = replace(requested, token=state.index, nodes=(), broke=broke)
    others = state.leases
    for each in state.leases.values():
        seen = leases.view(state, each, command.now - RETENTION)
        if leases.is_free(seen):
            others = maps.without(others, each.name)
    return _with_lease(replace(state, leases=others), granted)


def renew(state: ClusterState, command: c.RenewLease) -> ClusterState:
    """Extends the lease. It is never shortened, because the clocks of two leaders may differ."""
    lease = require_claim(state, command.claim)
    until = max(lease.expires_at, command.now + lease.valid)
    return _with_lease(state, replace(lease, expires_at=until))


def release(state: ClusterState, command: c.ReleaseLease) -> ClusterState:
    """Releases the lease. If one of its nodes is still drained or down, it is kept as expired."""
    lease = require_claim(state, command.claim)
    if leases.unrestored_nodes(state, lease):
        return _with_lease(state, replace(lease, expires_at=min(lease.expires_at, command.now)))
    return replace(state, leases=maps.without(state.leases, lease.name))


def record_node(state: ClusterState, claim: LeaseClaim | None, node: Node) -> ClusterState:
    """Checks the claim under which a node was changed, and records a drained node in the lease."""
    if claim is None:
        return state
    lease = require_claim(state, claim)
    if node.spec.availability is not Availability.DRAIN or node.id in lease.nodes:
        return state
    return _with_lease(state, replace(lease, nodes=(*lease.nodes, node.id)))


def require_claim(state: ClusterState, claim: LeaseClaim) -> Lease:
    """Returns the claimed lease, or rejects the command if the claim is no longer valid."""
    if error := leases.claim_error(state, claim):
        raise Rejection("FailedPrecondition", error)
    return state.leases[claim.name]


def _with_lease(state: ClusterState, lease: Lease) -> ClusterState:
    return replace(state, leases=maps.put(state.leases, lease.name, lease))
