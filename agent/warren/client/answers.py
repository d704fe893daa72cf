"""Answers of the API that are not stored objects or views: read by name from their messages."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime

from warren.model.clusters import ClusterSpec
from warren.model.declarations import PrunedObject
from warren.model.leases import LeaseView
from warren.model.nodes import NodeSpec, PinnedService
from warren.model.provenance import ManifestKeys, Provenance
from warren.model.route_views import RouteApplied
from warren.model.views import Change, ConfigApplied, SecretApplied, ServiceApplied, VolumeApplied


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceDeleted:
    """`changed` is False when it was being removed already, or never there."""

    changed: bool
    plan: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeApplied:
    """The same for a dry run."""

    changed: bool
    before: NodeSpec
    after: NodeSpec
    changes: tuple[Change, ...]
    pinned: tuple[PinnedService, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterApplied:
    """The same for a dry run."""

    changed: bool
    before: ClusterSpec
    after: ClusterSpec
    changes: tuple[Change, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class DeclarationApplied:
    """The same for a dry run. Each kind's answers are in the order in which they were declared."""

    changed: bool
    secrets: tuple[SecretApplied, ...] = ()
    configs: tuple[ConfigApplied, ...] = ()
    volumes: tuple[VolumeApplied, ...] = ()
    nodes: tuple[NodeApplied, ...] = ()
    cluster: ClusterApplied | None = None
    services: tuple[ServiceApplied, ...] = ()
    routes: tuple[RouteApplied, ...] = ()
    pruned: tuple[PrunedObject, ...] = ()
    provenances: Mapping[str, Provenance] = field(default_factory=dict)
    """Of what there was before, by `service web`."""
    undeclared_keys: tuple[ManifestKeys, ...] = ()
    """Keys that the owner declared earlier, that it omits now, and that keep their values."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OperatorCertificate:
    """What a context file needs besides the key. Certificates are PEM."""

    certificate: str
    ca_certificate: str
    endpoints: tuple[str, ...]
    cluster: str
    access: str = ""
    """Its id. Managers of an older release have none."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AccessRevoked:
    """What came of revoking an access."""

    changed: bool
    revoked: int
    """How many accesses it were. Certificates from before there were accesses are not counted."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaseTaken:
    """The caller's lease, or that of who has it."""

    taken: bool
    lease: LeaseView | None = None
    """None: who had it has just released it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaseReleased:
    """`changed` is False when it was somebody else's by then."""

    changed: bool
    unfinished: tuple[str, ...] = ()
    """Nodes that are still drained or down: until they are back the lease is not free."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LogLine:
    """One line that a task wrote, without its newline."""

    task_id: str
    time: datetime
    stderr: bool
    line: bytes
    revision: int = 0
    """The task's revision, or 0 if the manager is of an older release."""
    notice: str = ""
    """If set, this is a message from the manager, and not a line of a task."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Executed:
    """What a command in a task left behind."""

    stdout: bytes
    stderr: bytes
    exit_code: int
    task_id: str


@dataclass(frozen=True, slots=True, kw_only=True)
class StoppedTask:
    """A task that is on its way out. `changed`: it was not before."""

    task_id: str
    changed: bool
