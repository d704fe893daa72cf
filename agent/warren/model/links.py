"""Defines the WireGuard links between the border nodes of two peered clusters.

Each link has a /24 block of the link network. The acceptor uses its lower half and the dialer its
upper half. In each half, address 1 belongs to the border node, and addresses 2 to 126 to the
services that the cluster exports. No other address crosses a link, so the clusters' own networks
may overlap.
"""

from collections.abc import Mapping
from dataclasses import field
from datetime import datetime, timedelta
from enum import Enum

from warren.model.records import dataclass

DEFAULT_LINK_NETWORK = "10.94.0.0/15"
DEFAULT_BORDER_PORT = 51821
BORDER_INTERFACE = "warren1"
BORDER_NODES_MAX = 2
BLOCK_PREFIX = 24
BORDER_NUMBER = 1
"""The position of the border node's address in its half of a block."""
EXPORT_NUMBERS = range(2, 127)
"""The positions of the exports' addresses in a half of a block."""
_HALF = 128


class PeeringRole(Enum):
    """The ACCEPTOR creates the invitation. The DIALER redeems it and opens all connections."""

    ACCEPTOR = "acceptor"
    DIALER = "dialer"

    @property
    def opposite(self) -> "PeeringRole":
        return PeeringRole.DIALER if self is PeeringRole.ACCEPTOR else PeeringRole.ACCEPTOR


@dataclass(frozen=True, slots=True, kw_only=True)
class BorderNode:
    """A border node, as its cluster describes it to a peer."""

    node_id: str
    name: str
    public_key: str
    """The node's WireGuard key for links, which differs from its mesh key."""
    endpoint: str
    """The `address:port` at which peers reach the node."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Link:
    """A link between a local border node and one of a peer. Written by the leader."""

    block: str
    """The link's /24 network, which identifies it in both clusters."""
    node_id: str
    """The local border node."""
    remote: BorderNode
    up: bool = False
    """True if the local border node last reported that the remote one answers pings."""
    since: datetime | None = None
    """The time at which `up` last changed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkReport:
    """A border node's observation of one of its links."""

    block: str
    up: bool
    round_trip: timedelta = timedelta()


@dataclass(frozen=True, slots=True, kw_only=True)
class BorderReport:
    """What a border node tells the leader. Another node's report is empty."""

    public_key: str = ""
    links: tuple[LinkReport, ...] = ()
    """The links whose state the node knows. Any other link keeps its stored state."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BorderLink:
    """A link as it is assigned to its border node."""

    peering: str
    role: PeeringRole
    """The role of the local cluster. Only a dialer sends to `remote.endpoint`."""
    block: str
    remote: BorderNode
    exports: Mapping[str, int] = field(default_factory=dict)
    """The number of each local service that the peer may reach, by service name."""
    other_link_up: bool = False
    """True if another link of the peering is up, on any local node."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BorderTable:
    """Everything that a border node needs to serve its links."""

    links: tuple[BorderLink, ...] = ()
    """The links, sorted by block."""


def address_in(block: str, role: PeeringRole, number: int) -> str:
    """Returns the address of a border node or an export, in the half of the side with `role`."""
    offset = _HALF if role is PeeringRole.DIALER else 0
    return f"{block.rpartition('.')[0]}.{offset + number}"


def half_of(block: str, role: PeeringRole) -> str:
    """Returns the /25 network of the side with `role`."""
    return f"{address_in(block, role, 0)}/25"
