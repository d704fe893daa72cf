"""Selects the blocks of links that this host can route into the mesh.

A route to a block that is also one of the host's own networks would cut the host off from that
network. Such a block is reported instead. A broader route through a gateway is not a conflict.
"""

from collections.abc import Iterable
from ipaddress import IPv4Network

from warren.drivers import netlink, netlink_dumps
from warren.model.assignments import Peer
from warren.model.links import BLOCK_PREFIX, BORDER_INTERFACE


def select(peers: Iterable[Peer], interface: str) -> tuple[list[str], list[str]]:
    """Returns the blocks to route through `interface`, and a message if any must be left out."""
    blocks = [block for peer in peers for block in peer.networks]
    if not blocks:
        return [], []
    networks = {block: IPv4Network(block) for block in blocks}
    first, last = min(networks.values())[0], max(networks.values())[-1]
    # A host has a route for each task, so those far from all blocks are dropped first.
    taken = [each for each in _host_networks(interface) if each[0] <= last and first <= each[-1]]
    conflicts = {
        block: other
        for block, network in networks.items()
        for other in taken
        if network.overlaps(other)
    }
    messages = [
        f"the link block {block} overlaps this host's network {other}, so this node cannot use the "
        "link; choose a free network with: warren cluster update --link-network CIDR"
        for block, other in conflicts.items()
    ]
    return [block for block in blocks if block not in conflicts], messages[:1]


def _host_networks(interface: str) -> set[IPv4Network]:
    """Returns the networks that the host is attached to, and its routes that are no broader than a
    block.
    """
    found = map(netlink_dumps.link, (interface, BORDER_INTERFACE))
    own = {each.index for each in found if each is not None}
    attached = (a for a in netlink_dumps.addresses() if a.link not in own)
    routed = (IPv4Network(r.network) for r in netlink.foreign_routes() if r.link not in own)
    return {
        *(IPv4Network((each.address, each.prefix_length), strict=False) for each in attached),
        *(network for network in routed if network.prefixlen >= BLOCK_PREFIX),
    }
