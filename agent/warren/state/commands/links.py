"""Defines the commands that change the links and export numbers of a peering."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from warren.model.links import Link
from warren.state.commands.versioning import since


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetLinks:
    """Replaces the links of a peering. Proposed by the leader."""

    peering: str
    cluster_id: str
    """The ID of the peer, so that the links cannot reach a later peering with the same name."""
    links: tuple[Link, ...] = ()


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetExportNumbers:
    """Replaces the numbers of the services that are exported to a peer. Proposed by the leader."""

    peering: str
    numbers: Mapping[str, int] = field(default_factory=dict)
    freed: tuple[int, ...] = ()
