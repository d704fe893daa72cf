"""Defines peerings: the relationships with other clusters that share services and secrets.

The two clusters are equals. Each stores its own `Peering` under a name that it chooses, and
identifies the other by its cluster ID.
"""

from collections.abc import Mapping
from dataclasses import field
from datetime import datetime, timedelta
from enum import Enum
from typing import Annotated

from warren.model.catalogs import Catalog
from warren.model.constraints import DNS_LABEL, Address
from warren.model.links import Link, LinkReport, PeeringRole
from warren.model.records import dataclass
from warren.model.services import Secret


@dataclass(frozen=True, slots=True, kw_only=True)
class PeeringSpec:
    """The settings of a peering. Written by users only."""

    name: Annotated[str, DNS_LABEL]
    """The local name of the other cluster."""
    paused: bool = False
    """True if nothing is exchanged with the peer and no link carries traffic."""
    manager_addresses: tuple[Annotated[str, Address()], ...] = ()
    """The addresses at which the dialer reaches an acceptor's managers, if not at their own."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Invitation:
    """An acceptor's latest invitation. Only the hash of its secret is stored."""

    secret_hash: str
    expires_at: datetime
    redeemed: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class DialerCredential:
    """What a dialer needs to connect to the acceptor's managers.

    The API writes it when an invitation is accepted, and the leader keeps it current.
    """

    managers: tuple[str, ...]
    """The `address:port` of each of the acceptor's managers."""
    ca_certificates: str
    certificate: str
    key: Secret


@dataclass(frozen=True, slots=True, kw_only=True)
class Peering:
    """A peering as it is stored."""

    spec: PeeringSpec
    version: int = 0
    """The log index of the last change by a user."""
    role: PeeringRole
    """The role of this cluster."""
    created_at: datetime
    cluster_id: str = ""
    """The ID of the other cluster, or empty until the first invitation has been redeemed."""
    invitation: Invitation | None = None
    access_id: str = ""
    """The ID in the dialer's certificates. A redeemed invitation changes it in both clusters."""
    restored: bool = False
    """True if the peering was paused by a restore from a backup, and has not been resumed."""
    credential: DialerCredential | None = None
    catalog: Catalog | None = None
    """The last valid catalog from the peer. It stays in effect while the peer is unreachable."""
    problem: str = ""
    """The reason why no catalogs are exchanged, or empty if they are. Written by the leader."""
    links: tuple[Link, ...] = ()
    """The links, sorted by block. Written by the leader."""
    export_numbers: Mapping[str, int] = field(default_factory=dict)
    """The number of each service that is exported to the peer. Written by the leader."""
    freed_numbers: tuple[int, ...] = ()
    """The numbers of former exports, in the order of their release. Written by the leader."""


class PeeringState(Enum):
    """Summarizes the connection between the managers of two clusters."""

    PENDING = "pending"
    """The invitation has not been redeemed."""
    CONNECTED = "connected"
    DISCONNECTED = "disconnected"
    PAUSED = "paused"


@dataclass(frozen=True, slots=True, kw_only=True)
class PeeringContact:
    """What the leader knows about a peer from its own memory."""

    connected: bool = False
    heard_at: datetime | None = None
    """The time of the peer's last message, or None if this leader has received none."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkView:
    """A link as users see it."""

    block: str
    node: str
    """The name of the local border node."""
    remote_node: str
    up: bool
    since: datetime | None = None
    round_trip: timedelta = timedelta()


@dataclass(frozen=True, slots=True, kw_only=True)
class PeeringView:
    """A peering as users see it, without its credentials."""

    spec: PeeringSpec
    version: int = 0
    role: PeeringRole
    state: PeeringState
    created_at: datetime
    cluster_id: str = ""
    access_id: str = ""
    """The ID of the dialer's credential, which is the same in both clusters while it is valid."""
    invitation_expires_at: datetime | None = None
    """The expiry time of the invitation, or None if there is none or it has been redeemed."""
    heard_at: datetime | None = None
    problems: tuple[str, ...] = ()
    """The reasons why catalogs are not exchanged or links are missing."""
    links: tuple[LinkView, ...] = ()
    exports: tuple[str, ...] = ()
    """The local services that are exported to the peer."""
    catalog: Catalog | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class PeeringChange:
    """The result of a request that changes a peering, or the prediction of a dry run."""

    changed: bool
    before: PeeringView | None = None
    after: PeeringView | None = None
    token: Secret = Secret("")
    """The invitation token. It is returned only when the invitation is created."""
    exposure: tuple[str, ...] = ()
    """What the change makes reachable or readable."""


LinkReports = Mapping[str, LinkReport]
"""The latest report of each link, by block."""
