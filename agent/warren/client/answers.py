"""API responses that are neither stored objects nor views.

Their fields are matched by name with those of the protobuf messages.
"""

from collections.abc import Mapping
from dataclasses import field

from warren.model.admission import AdmissionPolicyApplied
from warren.model.clusters import ClusterSpec
from warren.model.custom_resources import CustomResourceApplied, CustomResourceDefinitionApplied
from warren.model.declarations import PrunedObject
from warren.model.imports import ImportApplied
from warren.model.leases import LeaseView
from warren.model.nodes import NodeSpec, PinnedService
from warren.model.provenance import ManifestKeys, Provenance
from warren.model.records import dataclass
from warren.model.route_views import RouteApplied
from warren.model.stack_settings import StackUsage
from warren.model.views import Change, ConfigApplied, SecretApplied, ServiceApplied, VolumeApplied
from warren.model.views import LogLine as LogLine


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceDeleted:
    """The result of deleting a service.

    `changed` is False if the service was already being removed or did not exist.
    """

    changed: bool
    plan: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeApplied:
    """The result of applying a node spec, or of a dry run."""

    changed: bool
    before: NodeSpec
    after: NodeSpec
    changes: tuple[Change, ...]
    pinned: tuple[PinnedService, ...] = ()
    moving_volumes: tuple[str, ...] = ()
    """The volumes that the node's drain has yet to move."""
    plan: tuple[str, ...] = ()
    """The tasks that start, stop or move, for a dry run that changes the availability."""
    warnings: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterApplied:
    """The result of applying the cluster settings, or of a dry run."""

    changed: bool
    before: ClusterSpec
    after: ClusterSpec
    changes: tuple[Change, ...]
    warnings: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class DeclarationApplied:
    """The result of applying a declaration, or of a dry run.

    The results for each kind of object are in declaration order.
    """

    changed: bool
    secrets: tuple[SecretApplied, ...] = ()
    configs: tuple[ConfigApplied, ...] = ()
    volumes: tuple[VolumeApplied, ...] = ()
    nodes: tuple[NodeApplied, ...] = ()
    cluster: ClusterApplied | None = None
    services: tuple[ServiceApplied, ...] = ()
    routes: tuple[RouteApplied, ...] = ()
    imports: tuple[ImportApplied, ...] = ()
    admission_policies: tuple[AdmissionPolicyApplied, ...] = ()
    custom_resource_definitions: tuple[CustomResourceDefinitionApplied, ...] = ()
    custom_resources: tuple[CustomResourceApplied, ...] = ()
    pruned: tuple[PrunedObject, ...] = ()
    provenances: Mapping[str, Provenance] = field(default_factory=dict)
    """The provenance of the objects that already existed, with keys such as `service web`."""
    undeclared_keys: tuple[ManifestKeys, ...] = ()
    """The keys that the owner declared earlier and now omits. They keep their values."""
    quotas: tuple[StackUsage, ...] = ()
    """In a dry run, the usage that the services' stacks would have, if they have a quota."""
    exposure: tuple[str, ...] = ()
    """What the change makes reachable or readable."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OperatorCertificate:
    """Everything that a context file needs except the private key. Certificates are PEM."""

    certificate: str
    ca_certificate: str
    endpoints: tuple[str, ...]
    cluster: str
    access: str = ""
    """The credential's ID. It is empty if the manager runs an older release."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AccessRevoked:
    """The result of revoking credentials."""

    changed: bool
    revoked: int
    """The number of revoked credentials, without certificates that predate credential records."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaseTaken:
    """The result of a lease request: the caller's new lease, or that of the current holder."""

    taken: bool
    lease: LeaseView | None = None
    """The lease, or None if its holder has just released it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaseReleased:
    """The result of releasing a lease. `changed` is False if someone else held it by then."""

    changed: bool
    unfinished: tuple[str, ...] = ()
    """The nodes that are still drained or down. The lease is not free until they are back."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Executed:
    """The output and exit code of a command that ran in a task."""

    stdout: bytes
    stderr: bytes
    exit_code: int
    task_id: str


@dataclass(frozen=True, slots=True, kw_only=True)
class StoppedTask:
    """The result of stopping a task. `changed` is False if it was already stopping."""

    task_id: str
    changed: bool
    plan: tuple[str, ...] = ()
    """The tasks that start and stop, for a dry run."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServicesActed:
    """The result of stopping or starting a service or a stack."""

    changed: bool
    services: tuple[str, ...] = ()
    """The services that the call has stopped or started, in the order in which they do so."""
    plan: tuple[str, ...] = ()
    """The tasks that stop or start, for a dry run, and the warnings."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceRestarted:
    """The result of requesting a restart. `changed` is False if the service has no tasks."""

    changed: bool
    plan: tuple[str, ...] = ()
    """The replacements in their order, for a dry run."""
