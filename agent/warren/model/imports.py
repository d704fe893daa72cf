"""Defines imports: local names for the services that peered clusters export.

An import has its own virtual IP, unless a local service has the same name. It then shares that
service's virtual IP and `allow_from`, and gets its connections when the service has no ready task.
"""

from datetime import datetime
from typing import Annotated

from warren.model.constraints import DNS_LABEL, ONE_OR_MORE, STACK, Alias, Caller, OrNothing, Range
from warren.model.provenance import Provenance
from warren.model.records import dataclass
from warren.model.views import Change


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportSpec:
    """The settings of an import. Written by users only."""

    name: Annotated[str, DNS_LABEL]
    from_: Annotated[tuple[Annotated[str, DNS_LABEL], ...], ONE_OR_MORE] = ()
    """The peers in order of preference. The first with a ready task and a link gets all traffic."""
    service: Annotated[str, OrNothing(DNS_LABEL)] = ""
    """The name of the service in the peers, if it differs from `name`."""
    allow_from: tuple[Annotated[str, Caller()], ...] = ()
    """The services that may connect, besides nodes. If empty, `default_access` applies."""
    share: Annotated[int, Range(0, 100)] = 0
    """The percentage of connections that go to the peer although local tasks are ready."""
    stack: Annotated[str, OrNothing(STACK)] = ""
    """The stack whose tasks also resolve the short name. A local service's applies instead."""
    aliases: tuple[Annotated[str, Alias()], ...] = ()
    """The additional names in that stack."""

    @property
    def remote_name(self) -> str:
        """The name under which the peers export the service."""
        return self.service or self.name


@dataclass(frozen=True, slots=True, kw_only=True)
class Import:
    """An import as it is stored."""

    spec: ImportSpec
    version: int = 0
    """The log index of the last change to `spec`."""
    created_at: datetime
    updated_at: datetime
    vip: str = ""
    """The virtual IP, which is that of the local service with the same name if there is one."""
    provenance: Provenance | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportSourceView:
    """The status of one of an import's peers."""

    peering: str
    links: int = 0
    """The number of links that can carry traffic."""
    problem: str = ""
    """The reason why the peer cannot serve the import, or empty if it can."""
    heard_at: datetime | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportView:
    """An import as users see it."""

    spec: ImportSpec
    version: int = 0
    vip: str = ""
    has_local_service: bool = False
    local_tasks: int = 0
    """The number of ready tasks of the local service with the same name."""
    peering: str = ""
    """The first peer that can serve the import, or empty if none can."""
    peer_percent: int = 0
    """The percentage of new connections that go to that peer."""
    sources: tuple[ImportSourceView, ...] = ()
    """The status of each peer, in the order of `spec.from_`."""
    warnings: tuple[str, ...] = ()
    provenance: Provenance | None = None
    created_at: datetime | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportApplied:
    """The result of applying an import, or of a dry run."""

    changed: bool
    before: ImportSpec | None
    after: ImportSpec
    view: ImportView
    """The import as the change leaves it."""
    changes: tuple[Change, ...] = ()
    version: int = 0
    plan: tuple[str, ...] = ()
    """The status of each peer, one line each, also if nothing changes."""
    warnings: tuple[str, ...] = ()
    exposure: tuple[str, ...] = ()
    """What the change makes reachable or readable."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportDeleted:
    """The result of deleting an import. `changed` is False if it did not exist."""

    changed: bool
    plan: tuple[str, ...] = ()
