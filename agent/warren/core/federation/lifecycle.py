"""Decides when an invitation can be redeemed, and what a restore does to peerings."""

from warren.model.peerings import Peering
from warren.state.cluster import ClusterState


def manager_addresses(state: ClusterState, peering: Peering, port: int) -> tuple[str, ...]:
    """Returns the `address:port` at which the dialer reaches each of this cluster's managers."""
    hosts = peering.spec.manager_addresses or (
        node.description.address for node in state.managers()
    )
    return tuple(sorted({f"{host}:{port}" for host in hosts if host}))
