"""Defines the facts that the security rules read.

`ClusterFacts` come from the API, and `HostFacts` from the module `warren_security_facts`. A source
that could not be read has its default here, and its reason in `errors` or `skipped`.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime

from warren.model.accesses import Access
from warren.model.nodes import Node
from warren.model.route_views import RouteView
from warren.model.services import ServiceSpec
from warren.model.tasks import Task
from warren.model.views import ClusterView, JoinTokenView


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterFacts:
    """The cluster as a viewer can read it."""

    now: datetime
    cluster: ClusterView | None = None
    nodes: tuple[Node, ...] = ()
    services: tuple[ServiceSpec, ...] = ()
    routes: tuple[RouteView, ...] = ()
    secrets: int = 0
    join_tokens: tuple[JoinTokenView, ...] = ()
    accesses: tuple[Access, ...] = ()
    audit_trail: tuple[str, ...] = ()
    """The gaps and modifications in the recent entries."""
    tasks: tuple[Task, ...] = ()
    """The tasks of all services. They are read only for the isolation tests, as are `vips`."""
    vips: Mapping[str, str] = field(default_factory=dict)
    errors: Mapping[str, str] = field(default_factory=dict)
    skipped: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class Listener:
    """A socket that accepts clients from other hosts."""

    protocol: str
    port: int
    program: str
    unit: str = ""
    """The systemd unit of the process."""
    is_warren: bool = False
    """True if the process is a task, or belongs to one of Warren's units."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HostFile:
    """The permissions of a file, directory or socket."""

    path: str
    mode: int
    uid: int
    gid: int
    private: bool
    """True if other users must not read it. Otherwise they only must not write to it."""
    runtime: bool = False
    """True if it belongs to containerd."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Confinement:
    """The kernel's means to confine tasks."""

    seccomp: bool
    apparmor_enabled: bool
    apparmor_usable: bool
    apparmor_loaded: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class Probe:
    """A TCP connection from a task that must fail, and its outcome once a host has tried it."""

    check: str
    object: str
    item: str
    node_id: str
    task_id: str
    task: str
    """The name of the task."""
    source: str
    """The address of the task."""
    control: str
    """The address of the node that the task must be able to reach."""
    address: str
    port: int
    reached: bool | None = None
    """True if the task connected, or None if the test has no result."""
    skipped: str = ""
    """The reason why there was nothing to test, such as a port that nothing listens on."""
    error: str = ""
    """The reason why the test itself failed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HostFacts:
    """One host as root can read it."""

    cluster_id: str = ""
    """The ID of the host's cluster, or empty if the host is not a node."""
    node: str = ""
    sshd: Mapping[str, str] = field(default_factory=dict)
    """The effective settings, by their lowercase names."""
    firewall: bool | None = None
    """True if a rule or policy drops incoming connections."""
    listeners: tuple[Listener, ...] = ()
    sysctls: Mapping[str, int] = field(default_factory=dict)
    clock: bool | None = None
    """True if the clock is synchronized."""
    updates: tuple[str, ...] = ()
    """The packages that have a pending security update."""
    reboot: bool = False
    files: tuple[HostFile, ...] = ()
    swap: tuple[str, ...] = ()
    """The swap devices and files that are not encrypted."""
    registries: tuple[str, ...] = ()
    """The registries for which containerd accepts HTTP or any certificate."""
    confinement: Confinement | None = None
    metrics: str = ""
    """The `metrics_address` of a manager, or empty if node protection closes its port."""
    certificates: Mapping[str, str] = field(default_factory=dict)
    """The PEM certificates of the node and of etcd, by path."""
    probes: tuple[Probe, ...] = ()
    errors: Mapping[str, str] = field(default_factory=dict)
    skipped: Mapping[str, str] = field(default_factory=dict)
