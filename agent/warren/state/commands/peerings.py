"""Defines the commands that create, pause and remove peerings."""

from dataclasses import dataclass
from datetime import datetime

from warren.model.peerings import DialerCredential, Invitation, PeeringSpec
from warren.state.commands.versioning import since


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutInvitation:
    """Stores an acceptor's invitation, and creates the peering if `expected_version` is 0.

    An earlier invitation becomes invalid. An established peering keeps working until the new
    invitation is redeemed. Proposed by the API.
    """

    spec: PeeringSpec
    invitation: Invitation
    expected_version: int
    now: datetime


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class RedeemInvitation:
    """Admits an acceptor's dialer, and revokes its previous credential. Proposed by the API."""

    name: str
    cluster_id: str
    access_id: str
    expected_version: int


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class AcceptInvitation:
    """Stores a dialer's credential, and creates the peering if it is new. Proposed by the API."""

    name: str
    cluster_id: str
    access_id: str
    credential: DialerCredential
    expected_version: int
    now: datetime


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutPeeringSpec:
    """Changes the settings of an existing peering. Proposed by the API."""

    spec: PeeringSpec
    expected_version: int


@since(6, remember=7)
@dataclass(frozen=True, slots=True, kw_only=True)
class RemovePeering:
    """Removes a peering with its links and its credential. Proposed by the API."""

    name: str
    expected_version: int
    remember: bool = False
    """True to record the peer's cluster ID in `Cluster.former_peers`."""


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class ForgetPeer:
    """Lets another cluster take the name of a removed peering. Proposed by the API."""

    name: str
