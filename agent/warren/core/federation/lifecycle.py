"""Decides whether two clusters can be peered, and what a backup and a restore do to peerings."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from ipaddress import IPv4Network

from warren.model.clusters import ClusterSpec
from warren.model.errors import FailedPrecondition
from warren.model.links import BLOCK_PREFIX
from warren.model.peerings import Peering, PeeringSpec
from warren.state.cluster import ClusterState


def manager_addresses(state: ClusterState, peering: Peering, port: int) -> tuple[str, ...]:
    """Returns the `address:port` at which the dialer reaches each of this cluster's managers."""
    return _addresses(state, peering.spec, port)


def join_addresses(state: ClusterState, spec: PeeringSpec) -> tuple[str, ...]:
    """Returns the `address:port` of each join port at which an invitation can be redeemed."""
    return _addresses(state, spec, cluster_spec(state).join_port)


def blocks_of_others(state: ClusterState, name: str) -> tuple[str, ...]:
    """Returns the blocks of all peerings except `name`."""
    others = (peering for key, peering in state.peerings.items() if key != name)
    return tuple(sorted(link.block for peering in others for link in peering.links))


def require_common_block(
    state: ClusterState, name: str, network: str, taken: Collection[str] = ()
) -> None:
    """Raises FailedPrecondition unless a block is free both here and in the peer `name`.

    `network` is the peer's link network, and `taken` are the blocks that it uses.
    """
    own, other = IPv4Network(cluster_spec(state).effective_link_network), IPv4Network(network)
    common = max(own, other, key=lambda each: each.prefixlen)
    if own.overlaps(other) and common.prefixlen <= BLOCK_PREFIX:
        used = {*taken, *blocks_of_others(state, name)}
        if any(str(block) not in used for block in common.subnets(new_prefix=BLOCK_PREFIX)):
            return
    raise FailedPrecondition(
        f"the link networks {own} and {other} have no free /{BLOCK_PREFIX} block in common; run "
        "`warren cluster update --link-network CIDR` in both clusters, and invite again"
    )


def without_credentials(state: ClusterState) -> Mapping[str, Peering]:
    """Returns the peerings for a backup without the CA key. Each needs a new invitation.

    A dialer's key would let the holder of the backup fetch the peer's current secrets, and an
    acceptor's certificates are worthless under the new CA that such a backup is restored with.
    """
    return {
        name: replace(peering, access_id="", credential=None)
        for name, peering in state.peerings.items()
    }


def restored(state: ClusterState) -> Mapping[str, Peering]:
    """Returns the peerings for a cluster that is restored from `state`.

    They are paused, because a copy for tests must neither dial as the original nor be sent its
    secrets. Invitations are dropped like join tokens, and links because all nodes get new IDs.
    """
    return {
        name: replace(
            peering,
            spec=replace(peering.spec, paused=True),
            restored=True,
            invitation=None,
            problem="",
            links=(),
        )
        for name, peering in state.peerings.items()
    }


def _addresses(state: ClusterState, spec: PeeringSpec, port: int) -> tuple[str, ...]:
    hosts = spec.manager_addresses or (node.description.client_address for node in state.managers())
    return tuple(sorted({f"{host}:{port}" for host in hosts if host}))


def cluster_spec(state: ClusterState) -> ClusterSpec:
    """Returns the settings of a cluster that has or is getting a peering."""
    assert state.cluster is not None, "a peering exists only in an initialized cluster"
    return state.cluster.spec
