"""Determines the command set version that a manager must support to apply a command.

During an upgrade, managers of two Warren versions run side by side and must derive the same state
from the log. Every command, type and field that older managers lack therefore has a version. A
command declares its own with `@since`; model types and their fields are listed here. `store/`
writes the version into the log with the command, proposes it only when all members support it, and
stops a member that does not.

The types that such commands leave in the state are listed too, because a log that starts from a
restored state has no commands to carry the version. A version never changes once it is assigned:
new behavior needs a new command.

Clients check their requests against these tables, so this module must not import the commands,
which is slow. Each command adds its own rows when it is defined.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import MISSING, Field, fields, is_dataclass
from datetime import datetime, timedelta
from enum import Enum
from functools import cache
from itertools import compress, count
from operator import is_not
from typing import Any, NamedTuple

from warren.model.accesses import Access, AccessRole
from warren.model.admission import AdmissionPolicy, AdmissionPolicySpec
from warren.model.audit import AuditLine
from warren.model.certificates import AcmeSettings, Certificate, CertificateOrder
from warren.model.clusters import CaRotation, Cluster, ClusterSpec
from warren.model.conditions import NodeCondition
from warren.model.custom_resources import (
    CustomResource,
    CustomResourceDefinition,
    CustomResourceDefinitionSpec,
    CustomResourceSpec,
)
from warren.model.identity_providers import UsedToken
from warren.model.image_tags import ImageTag
from warren.model.imports import Import, ImportSpec
from warren.model.jobs import Calendar, JobPolicy
from warren.model.leases import Lease
from warren.model.nodes import ImagePruning, Node, NodeDescription, NodeSpec, NodeStatus
from warren.model.notifications import ReceiverStatus
from warren.model.peerings import Peering
from warren.model.provenance import ObjectKind, Provenance
from warren.model.pushed_images import PushedImage
from warren.model.rankings import Ranking, RankingSpec
from warren.model.records import tuple_getter
from warren.model.resources import ResourceReservations
from warren.model.rollouts import Pin, Rollout, UpdatePolicy
from warren.model.routes import NamedRoute, Route, RouteProtocol, RouteTls, StoredRoute
from warren.model.secrets import (
    ConfigReference,
    ConfigSpec,
    KeyEncryptionKey,
    KeyLock,
    SecretKeys,
    SecretReference,
    SecretSpec,
    VersionedConfig,
    VersionedSecret,
)
from warren.model.security import Allowances, Security
from warren.model.services import (
    Placement,
    Port,
    Revision,
    Run,
    Service,
    ServiceSpec,
    TaskTemplate,
)
from warren.model.sidecars import Sidecar
from warren.model.tasks import Nomination, Preemption, Task, TaskStatus
from warren.model.volume_drivers import DriverTraits
from warren.model.volumes import MountSpec, Volume, VolumeSpec
from warren.state.cluster import ClusterState

COMMANDS_VERSION = 7
"""The newest version that this manager supports. Raise it when a command or field is added."""
SINCE: dict[type, int] = {
    Rollout: 2,
    Revision: 2,
    SecretReference: 3,
    ConfigReference: 3,
    SecretKeys: 3,
    VersionedSecret: 3,
    VersionedConfig: 3,
    MountSpec: 4,
    Volume: 4,
    KeyLock: 4,
    ImagePruning: 5,
    Access: 5,
    Preemption: 5,
    CaRotation: 5,
    JobPolicy: 5,
    Calendar: 5,
    Run: 5,
    Lease: 5,
    StoredRoute: 5,
    Certificate: 5,
    Provenance: 5,
    AuditLine: 5,
    NodeCondition: 6,
    PushedImage: 6,
    Peering: 6,
    Import: 6,
    ImportSpec: 6,
    Ranking: 6,
    RankingSpec: 6,
    AdmissionPolicy: 6,
    AdmissionPolicySpec: 6,
    CustomResourceDefinition: 6,
    CustomResourceDefinitionSpec: 6,
    CustomResource: 6,
    CustomResourceSpec: 6,
    Nomination: 7,
    ReceiverStatus: 7,
    ImageTag: 7,
    UsedToken: 7,
}
"""The version of each command and model type that was added after version 1."""
_ROUTE_FIELDS_V6 = (
    "default_certificate",
    "client_ca_secret",
    "forward_auth",
    "allow_preflight",
    "path_match",
    "task_ca_secret",
    "task_server_name",
    "proxy_protocol",
    "max_body_size",
    "compression",
    "hsts",
    "error_pages",
    "tls_export_to",
    "tls_from",
)
FIELDS_SINCE: dict[tuple[type, str], int] = {
    (Access, "controls"): 6,
    (Access, "not_after"): 7,
    (Access, "stacks"): 7,
    (ClusterSpec, "stacks"): 7,
    (ServiceSpec, "update"): 2,
    (UpdatePolicy, "pin"): 3,
    (Pin, "headers"): 5,
    (Pin, "cookies"): 5,
    (UpdatePolicy, "promote_deadline"): 5,
    (UpdatePolicy, "before"): 5,
    (UpdatePolicy, "after"): 5,
    (UpdatePolicy, "on_rollback"): 5,
    (ServiceSpec, "mode"): 3,
    (Task, "node"): 3,
    (Rollout, "started_because"): 3,
    (Rollout, "slots_before"): 3,
    (Rollout, "prepared"): 5,
    (Rollout, "job_run"): 5,
    (Rollout, "job_failures"): 5,
    (MountSpec, "from_image"): 5,
    (NodeDescription, "volume_drivers"): 4,
    (NodeDescription, "bind_paths"): 4,
    (NodeDescription, "allows"): 5,
    (KeyEncryptionKey, "locked"): 4,
    (SecretKeys, "lock"): 4,
    (ServiceSpec, "registry_secret"): 4,
    (TaskTemplate, "registry_secret"): 4,
    (ServiceSpec, "shm_size"): 5,
    (TaskTemplate, "shm_size"): 5,
    (ServiceSpec, "oom_score_adj"): 5,
    (TaskTemplate, "oom_score_adj"): 5,
    (ServiceSpec, "init"): 5,
    (TaskTemplate, "init"): 5,
    (ServiceSpec, "hostname"): 5,
    (TaskTemplate, "hostname"): 5,
    (ServiceSpec, "extra_hosts"): 5,
    (TaskTemplate, "extra_hosts"): 5,
    (ServiceSpec, "security"): 5,
    (TaskTemplate, "security"): 5,
    (Placement, "spread"): 5,
    (Placement, "pack"): 5,
    (Placement, "with_"): 5,
    (Placement, "apart_from"): 5,
    (ServiceSpec, "architectures"): 5,
    (TaskTemplate, "architectures"): 5,
    (ServiceSpec, "stack"): 5,
    (TaskTemplate, "stack"): 5,
    (ServiceSpec, "resolve"): 5,
    (Node, "image_pruning"): 5,
    (Node, "drain_deadline"): 5,
    (Cluster, "ca_step"): 5,
    (ServiceSpec, "allow_from"): 5,
    (ServiceSpec, "priority"): 5,
    (ServiceSpec, "preempts"): 5,
    (ServiceSpec, "job"): 5,
    (ServiceSpec, "routes"): 5,
    (ServiceSpec, "aliases"): 5,
    (ServiceSpec, "open_ports"): 5,
    (NodeSpec, "edge"): 5,
    (Task, "run"): 5,
    (Service, "last_run"): 5,
    (Task, "restart_queued"): 6,
    (ClusterSpec, "default_access"): 5,
    (ClusterSpec, "acme"): 5,
    (ClusterSpec, "trusted_proxies"): 5,
    (ClusterSpec, "gateway_port"): 5,
    (Access, "token_hash"): 5,
    (ClusterState, "edge_problems"): 5,
    (ClusterState, "audit"): 5,
    (ServiceSpec, "hostname_aliases"): 6,
    (TaskTemplate, "hostname_aliases"): 6,
    (ServiceSpec, "sidecars"): 6,
    (TaskTemplate, "sidecars"): 6,
    (ServiceSpec, "network_mode"): 6,
    (TaskTemplate, "network_mode"): 6,
    **{(Placement, name): 6 for name in ("ranking", "ranking_required")},
    (Port, "target_end"): 6,
    (Port, "address"): 6,
    (Allowances, "host_network"): 6,
    (Security, "groups"): 6,
    (Security, "apparmor"): 6,
    (Allowances, "apparmor_profiles"): 6,
    (NodeDescription, "host_runtime"): 6,
    (NodeDescription, "devices"): 6,
    (ResourceReservations, "gpus"): 6,
    (ResourceReservations, "devices"): 6,
    (Node, "conditions"): 6,
    (Node, "moves_volumes"): 6,
    (Volume, "move"): 6,
    (Volume, "leftovers"): 6,
    (Volume, "traits"): 6,
    (DriverTraits, "exclusive"): 7,
    **{(Volume, name): 7 for name in ("data", "copies", "hold", "backups")},
    (NodeDescription, "custom_volume_drivers"): 6,
    (NodeStatus, "silent_since"): 6,
    (Calendar, "elapsed"): 6,
    (ClusterSpec, "ingress"): 6,
    (ClusterSpec, "identity_lifetime"): 6,
    (Cluster, "identity_ca"): 6,
    (ClusterSpec, "extra_task_networks"): 6,
    **{(kind, name): 6 for kind in (Route, NamedRoute) for name in _ROUTE_FIELDS_V6},
    (Certificate, "directory"): 6,
    (Certificate, "retry_after"): 6,
    (CertificateOrder, "directory"): 6,
    **{(AcmeSettings, name): 7 for name in ("dns_zones", "wildcards")},
    (Rollout, "policy_overridden"): 6,
    (Provenance, "declared_keys"): 6,
    (ServiceSpec, "autoscale"): 6,
    (Service, "last_scaling"): 6,
    (Service, "autoscale_problem"): 6,
    (Service, "stopped"): 7,
    (Service, "started_at"): 7,
    **{(kind, "stateful"): 6 for kind in (ServiceSpec, TaskTemplate)},
    **{(kind, "placeholders"): 6 for kind in (ServiceSpec, TaskTemplate)},
    **{(kind, "pushed"): 6 for kind in (ServiceSpec, TaskTemplate)},
    **{(kind, "host_pid"): 6 for kind in (ServiceSpec, TaskTemplate)},
    **{(kind, "host_ipc"): 6 for kind in (ServiceSpec, TaskTemplate)},
    (MountSpec, "file"): 6,
    (ServiceSpec, "slot_order"): 6,
    **{(MountSpec, name): 6 for name in ("per_slot", "uid", "gid")},
    (NodeDescription, "features"): 6,
    (SecretReference, "env"): 6,
    (ServiceSpec, "depends_on"): 6,
    **{(kind, "identity"): 6 for kind in (ServiceSpec, TaskTemplate)},
    **{(kind, "proxy"): 6 for kind in (ServiceSpec, TaskTemplate)},
    (ServiceSpec, "mtls"): 6,
    (ServiceSpec, "traffic_policy"): 6,
    (Port, "app_protocol"): 6,
    (ServiceSpec, "export_to"): 6,
    **{(NodeSpec, name): 6 for name in ("border", "border_address")},
    (NodeDescription, "border_key"): 6,
    **{(ClusterSpec, name): 6 for name in ("link_network", "border_port")},
    **{(SecretSpec, name): 6 for name in ("export_to", "from_", "delay")},
    **{(ConfigSpec, name): 6 for name in ("export_to", "from_", "delay")},
    **{(kind, "imported"): 6 for kind in (VersionedSecret, VersionedConfig)},
    **{(ServiceSpec, name): 7 for name in ("keep_image_volumes", "disposable_paths")},
    **{(kind, "one_off"): 7 for kind in (ServiceSpec, TaskTemplate)},
    (Sidecar, "optional"): 7,
    (PushedImage, "settings"): 7,
    (TaskStatus, "image_volumes"): 7,
    (Task, "nomination"): 7,
    (NodeDescription, "reserved_ports"): 7,
    (NodeDescription, "protection"): 7,
    (ClusterSpec, "protect_nodes"): 7,
    (ClusterSpec, "notifications"): 7,
    (Rollout, "lost_proxy"): 7,
    (Rollout, "held_weight"): 7,
    **{(Cluster, name): 7 for name in ("former_peers", "restored_at", "backups")},
    (ClusterSpec, "state_backup"): 7,
    (ClusterSpec, "identity_providers"): 7,
    (ClusterSpec, "survive_loss_of"): 7,
    (Access, "login"): 7,
    (Access, "issued_with"): 7,
    (ServiceSpec, "slot_backup"): 7,
    (SecretSpec, "backup_target"): 7,
    (VolumeSpec, "backup"): 7,
    **{(kind, "subpaths_only"): 7 for kind in (Route, NamedRoute)},
    (ImportSpec, "stack"): 7,
    (ImportSpec, "aliases"): 7,
    **{(NodeDescription, name): 7 for name in ("public_address", "keepalive_peers")},
    (NodeDescription, "floating_addresses"): 7,
}
"""The version of each field added after its type. It applies only to non-default values."""
VALUES_SINCE: Mapping[Enum, int] = {
    AccessRole.VIEWER: 5,
    AccessRole.BACKUP: 5,
    RouteTls.PASSTHROUGH: 6,
    RouteProtocol.HTTPS: 6,
    AccessRole.DEPLOYER: 6,
    AccessRole.PLANNER: 7,
    ObjectKind.IMPORT: 6,
    ObjectKind.ADMISSION_POLICY: 6,
    ObjectKind.CUSTOM_RESOURCE_DEFINITION: 6,
    ObjectKind.CUSTOM_RESOURCE: 6,
}
"""The version of each enum member that was added after its type."""


_V1_CONSTRAINT_SYNTAX = re.compile(
    r"(node\.name|node\.role|node\.arch|node\.labels\.[^\s=!]+)\s*(==|!=)\s*(\S.*)"
)
"""The constraint syntax that managers before version 5 can parse.

They treat any other constraint as matching no node, and would stop the tasks of a global service.
"""


def version_of(value: object) -> int:
    """Returns the oldest command set version that supports everything in `value`."""
    return _required_version(value, {})


def first_newer(value: object, version: int, path: str = "") -> str | None:
    """Returns the path of the first key in `value` that `version` lacks, or None if there is none.

    `path` is the path of `value` itself.
    """
    if version_of(value) <= version:
        return None
    kind: type = type(value)
    if SINCE.get(kind, 1) > version:
        return path
    if is_dataclass(value):
        for name, since, default in _fields_of(kind).added.values():
            if since > version and getattr(value, name) != default:
                return path_of(path, name)
    found = (first_newer(part, version, inner) for inner, part in _parts(value, path))
    return next((each for each in found if each is not None), path)


def path_of(parent: str, field: str, value: object = None) -> str:
    """Returns the path of a field as in a manifest, where it starts at the name of a spec."""
    if field == "spec" and (name := getattr(value, "name", None)) is not None:
        return "cluster" if type(value).__name__ == ClusterSpec.__name__ else str(name)
    return f"{parent}.{field.rstrip('_')}".removeprefix(".")


def _parts(value: object, path: str) -> Iterator[tuple[str, object]]:
    """Yields the fields or items of a value, each with its path."""
    if isinstance(value, tuple):
        yield from ((path and f"{path}[{index}]", item) for index, item in enumerate(value))
    elif is_dataclass(value):
        for each in fields(value):
            part = getattr(value, each.name)
            yield path if each.name == "commands" else path_of(path, each.name, part), part


_PLAIN_TYPES = frozenset((str, int, float, bool, bytes, type(None), datetime, timedelta))


def _required_version(value: object, templates: dict[int, int]) -> int:
    """`templates` holds the result for each template by its `id`, because tasks share them."""
    if isinstance(value, Enum):
        return VALUES_SINCE.get(value, 1)
    if isinstance(value, TaskTemplate):
        if id(value) not in templates:
            templates[id(value)] = _record_version(value, templates)
        return templates[id(value)]
    if isinstance(value, tuple | frozenset):
        return _newest_of(value, templates)
    if hasattr(value, "__dataclass_fields__"):
        return _record_version(value, templates)
    return _newest_of(value.values(), templates) if isinstance(value, Mapping) else 1


def _newest_of(values: Iterable[object], templates: dict[int, int]) -> int:
    found = [_required_version(v, templates) for v in values if type(v) not in _PLAIN_TYPES]
    return max(found, default=1)


def _record_version(value: object, templates: dict[int, int]) -> int:
    kind: type = type(value)
    newest = SINCE.get(kind, 1)
    if isinstance(value, Placement):
        newest = max((_constraint_version(text) for text in value.constraints), default=1)
    values_of, usual, added = _fields_of(kind)
    values = values_of(value)
    # Most fields hold the default object itself, and this skips them without a loop in Python.
    for at in compress(count(), map(is_not, values, usual)):
        each = values[at]
        if at in added and added[at].since > newest and each != added[at].default:
            newest = added[at].since
        if type(each) not in _PLAIN_TYPES:
            newest = max(newest, _required_version(each, templates))
    return newest


class _AddedField(NamedTuple):
    name: str
    since: int
    default: object


class _Fields(NamedTuple):
    values_of: Callable[[Any], tuple[object, ...]]
    usual: tuple[object, ...]
    """For each field, its default if all versions support that, and otherwise `MISSING`."""
    added: Mapping[int, _AddedField]
    """The fields that are newer than their class, by position."""


@cache
def _fields_of(kind: Any) -> _Fields:
    known = fields(kind)
    return _Fields(
        values_of=tuple_getter(tuple(each.name for each in known)),
        usual=tuple(each.default if version_of(each.default) == 1 else MISSING for each in known),
        added={
            at: _AddedField(each.name, FIELDS_SINCE[kind, each.name], _default(each))
            for at, each in enumerate(known)
            if (kind, each.name) in FIELDS_SINCE
        },
    )


def _constraint_version(text: str) -> int:
    return 1 if _V1_CONSTRAINT_SYNTAX.fullmatch(text.strip()) else 5


def _default(field: "Field[Any]") -> object:
    return field.default if field.default_factory is MISSING else field.default_factory()
