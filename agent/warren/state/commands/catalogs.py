"""Defines the commands that store what the leader learns from a peer. Proposed by the leader.

Each names the peering's `access_id`, and is rejected if a new invitation has replaced that.
"""

from dataclasses import dataclass

from warren.model.catalogs import Catalog
from warren.model.peerings import DialerCredential
from warren.state.commands.versioning import since


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetPeeringCatalog:
    """Replaces the catalog of a peer."""

    name: str
    access_id: str
    catalog: Catalog


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetPeeringProblem:
    """Stores the reason why no catalogs are exchanged with a peer, or clears it."""

    name: str
    access_id: str
    problem: str


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetDialerCredential:
    """Stores a renewed certificate, or the acceptor's new managers or CAs."""

    name: str
    access_id: str
    credential: DialerCredential
