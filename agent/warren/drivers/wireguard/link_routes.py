"""Selects the blocks of links that this host can route into the mesh.

A route to a block that is also one of the host's own networks would cut the host off from that
network. Such a block is reported instead. A broader route through a gateway is not a conflict.
"""

from collections.abc import Iterable, Sequence
from ipaddress import IPv4Network

from warren.drivers.host import netlink, netlink_dumps
from warren.model.assignments import Peer
from warren.model.links import BLOCK_PREFIX, BORDER_INTERFACE


def select(peers: Iterable[Peer], interface: str) -> tuple[list[str], list[str]]:
    """Returns the blocks to route through `interface`, and a message if any must be left out."""
    blocks = [block for peer in peers for block in peer.networks]
    found = conflicts(blocks, interface)
    return [block for block in blocks if block not in found], list(found.values())[:1]


def conflicts(blocks: Sequence[str], interface: str = BORDER_INTERFACE) -> dict[str, str]:
    """Returns a message for each block that overlaps a network on another interface."""
    taken = _host_networks(interface) if blocks else ()
    return {
        block: f"the link block {block} overlaps this host's network {other}, so this node cannot "
        "use the link; choose a free network with: warren cluster update --link-network CIDR"
        for block, network in zip(blocks, map(IPv4Network, blocks), strict=True)
        for other in taken
        if network.overlaps(other)
    }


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
