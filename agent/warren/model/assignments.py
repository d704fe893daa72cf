"""Defines the assignment that the leader sends to a node: its tasks, peers and service traffic.

`core/assignments/assignment.py` computes it, `manager/workers/dispatcher.py` sends it, and the
worker stores it on disk.
"""

from collections.abc import Mapping
from dataclasses import asdict, field
from datetime import timedelta

from warren.model.catalogs import ExportedPort
from warren.model.clusters import ClusterSpec
from warren.model.edges import EdgeRoute, EdgeTable
from warren.model.floating_addresses import FloatingMember
from warren.model.links import BorderTable
from warren.model.nodes import NodeMesh, NodeRole
from warren.model.proxies import MtlsMode, TrafficPolicy
from warren.model.pushed_images import ImageSource
from warren.model.records import dataclass
from warren.model.services import Affinity, Port
from warren.model.tasks import Task
from warren.model.volumes import Volume


@dataclass(frozen=True, slots=True, kw_only=True)
class ManagerAddress:
    """The addresses that a manager listens on."""

    node_id: str
    name: str
    api: str
    """The `address:port` on the underlay network."""
    raft: str
    """The `address:port` in the mesh."""
    public_api: str = ""
    """The `address:port` outside the manager's private network, if it differs from `api`."""

    @property
    def for_clients(self) -> str:
        """The `address:port` that contexts hold."""
        return self.public_api or self.api

    def as_stored(self) -> dict[str, str]:
        """Returns the entry for node.json, in which older agents reject keys that they lack."""
        return {key: value for key, value in asdict(self).items() if value or key != "public_api"}


@dataclass(frozen=True, slots=True, kw_only=True)
class Peer:
    """Another node in the mesh. Its WireGuard AllowedIPs are `address`/32 and `subnet`."""

    node_id: str
    name: str
    public_key: str
    endpoint: str
    address: str
    subnet: str
    next_public_key: str = ""
    """The peer's next key, while a key rotation is in progress."""
    switching: bool = False
    """True if the peer may start using the next key at any moment."""
    seen_endpoint: str = ""
    """The endpoint that managers observe, if it differs from `endpoint`. The two are tried in
    turn.
    """
    networks: tuple[str, ...] = ()
    """The blocks of the links of a border node, which are routed to it as well."""
    public_endpoint: str = ""
    """The endpoint for nodes outside the peer's private network, if it differs from `endpoint`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Endpoint:
    """A task that may receive traffic, on every port of its service."""

    address: str
    task_id: str
    node_id: str
    slot: int
    weight: int = 100
    """The weight relative to the service's other endpoints. 0 gets no traffic unless all are 0."""
    pinned: bool = False
    """True if the service's pinned clients are sent here. They reach only pinned endpoints."""
    new: bool = False
    """True if the task belongs to the service's `new_revision`."""
    proxied: bool = False
    """True if the task has a proxy, so that it accepts mutual TLS and can call with it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SlotHolder:
    """The task that holds a slot of a stateful service, whether or not it is ready."""

    slot: int
    task_id: str
    address: str = ""
    """The task's address, or empty while it has none."""
    host_name: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class PinnedSources:
    """The clients that a rollout sends to its new tasks.

    While no new task is an endpoint, these clients are treated like all others.
    """

    networks: tuple[str, ...]
    """The non-overlapping source networks. If empty, only requests through a route can be
    pinned.
    """
    headers: Mapping[str, str] = field(default_factory=dict)
    """The header values, by header name, that pin a request on ingress nodes."""
    cookies: Mapping[str, str] = field(default_factory=dict)
    revision: int
    """The revision of the tasks that pinned clients are sent to."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportedTraffic:
    """The addresses at which a peered cluster serves an import."""

    peering: str = ""
    """The peer that serves the import, or empty if none can."""
    endpoints: tuple[Endpoint, ...] = ()
    """The export's address on each usable link. `node_id` is the link's local border node."""
    ports: tuple[ExportedPort, ...] = ()
    open_ports: bool = False
    share: int = 0
    """The percentage of connections that go to `endpoints` although local tasks are ready.

    It is 100 while all of those tasks are on silent nodes.
    """
    standby: tuple[str, ...] = ()
    """The export's other addresses on links that are up. They only keep their open connections."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceTraffic:
    """A service's addresses and the endpoints behind them. Without endpoints, connections are
    refused.
    """

    name: str
    vip: str = ""
    ports: tuple[Port, ...] = ()
    affinity: Affinity = Affinity.NONE
    endpoints: tuple[Endpoint, ...] = ()
    """The endpoints, sorted by slot and then by task ID."""
    divided: bool = False
    """True if a rollout splits traffic by revision.

    A task that is not an endpoint yet then has no weight until the leader assigns one.
    """
    draining: tuple[Endpoint, ...] = ()
    """The tasks that get no new connections but may still have open ones, sorted like `endpoints`.

    They include the ready tasks on silent nodes, unless the service has no other ready task.
    Older managers do not send this; see `Assignment.tells_draining`.
    """
    pin: PinnedSources | None = None
    new_revision: int = 0
    """The revision being rolled out while traffic is split or pinned, and otherwise 0."""
    allow_from: tuple[str, ...] = ()
    """The `allow_from` of the service's spec."""
    starting: tuple[Endpoint, ...] = ()
    """The running tasks that are not ready yet, sorted like `endpoints`.

    They receive no traffic but may call other services. They are sent only where access rules need
    to identify this service's tasks.
    """
    stack: str = ""
    """The stack in whose scope the service also has DNS names, or empty for none."""
    aliases: tuple[str, ...] = ()
    """The `aliases` of the service's spec."""
    open_ports: bool = False
    """True if the virtual IP forwards every port to the tasks."""
    labels: Mapping[str, str] = field(default_factory=dict)
    """The `labels` of the service's spec, which nodes add to the metadata of its logs."""
    scoped_ports: tuple[Port, ...] = ()
    """The port ranges, and the ports that are published on one address. A range is published under
    its own numbers.

    Older agents would publish only the first port of a range, and on every address. `ports`
    therefore has only the first target of each of these, unpublished.
    """
    holders: tuple[SlotHolder, ...] = ()
    """The placed, live tasks of a stateful service, sorted by slot. They have DNS names."""
    proxied: bool = False
    """True if the service's spec has a proxy. Each endpoint says whether its own task has one."""
    mtls: MtlsMode = MtlsMode.PERMISSIVE
    traffic_policy: TrafficPolicy | None = None
    """The `traffic_policy` of the service's spec, or None for the defaults."""
    imported: ImportedTraffic | None = None
    """The import with this name, if any. `endpoints` always lists local tasks only."""
    lost_proxy: bool = False
    """True if a rollback has removed the service's proxy. Strict callees still admit its tasks."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Assignment:
    """Everything that a node needs to know, as of the state's `index`."""

    index: int
    tasks: tuple[Task, ...] = ()
    """Every task in the state that is assigned to the node, including finished ones.

    The node keeps no container or log for a task that is not listed.
    """
    peers: tuple[Peer, ...] = ()
    services: Mapping[str, ServiceTraffic] = field(default_factory=dict)
    """The services by name. Successive assignments of a session share unchanged entries."""
    spec: ClusterSpec
    mesh: NodeMesh
    managers: tuple[ManagerAddress, ...] = ()
    roles: tuple[NodeRole, ...] = ()
    """The node's roles. When they change, the worker requests a matching certificate."""
    mtu: int = 0
    """The mesh MTU, which is the smallest that any node's underlay allows, or 0 if not known
    yet.
    """
    mesh_keepalive: timedelta = timedelta()
    """The `mesh_keepalive` of the node's spec."""
    weight: int = 100
    """The weight of the endpoints on this node."""
    tells_draining: bool = False
    """True if the manager reports draining tasks, which older managers do not.

    If so, connections to any other former endpoint are stale.
    """
    labels: Mapping[str, str] = field(default_factory=dict)
    """The node's labels, for config templates."""
    volumes: tuple[Volume, ...] = ()
    """The volumes on this node and those not bound to any node, sorted by name."""
    edge: EdgeTable | None = None
    """The ingress routing table, or None if the node is not an ingress node."""
    images: tuple[ImageSource, ...] = ()
    """The pushed images of the node's unfinished tasks, sorted by digest."""
    border: BorderTable | None = None
    """The node's links to peered clusters, or None if the node is not a border node."""
    floating_members: tuple[FloatingMember, ...] = ()
    """The nodes that compete for floating addresses, if this node is one of them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EndpointChanges:
    """The changed endpoints of a service that is otherwise unchanged.

    A task is in at most one list of its `ServiceTraffic`, so listing it here in one removes it from
    the others.
    """

    service: str
    endpoints: tuple[Endpoint, ...] = ()
    draining: tuple[Endpoint, ...] = ()
    starting: tuple[Endpoint, ...] = ()
    gone: tuple[str, ...] = ()
    """The IDs of the tasks that are no longer in any list."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AssignmentDelta:
    """The changes since the assignment at index `base`.

    Entries listed in a `…_gone` field are removed. Entries that are not mentioned are unchanged.
    """

    base: int
    index: int
    tasks: tuple[Task, ...] = ()
    tasks_gone: tuple[str, ...] = ()
    """The IDs of removed tasks."""
    services: tuple[ServiceTraffic, ...] = ()
    services_gone: tuple[str, ...] = ()
    """The names of removed services."""
    peers: tuple[Peer, ...] = ()
    peers_gone: tuple[str, ...] = ()
    """The node IDs of removed peers."""
    volumes: tuple[Volume, ...] = ()
    volumes_gone: tuple[str, ...] = ()
    """The names of removed volumes."""
    edge_routes: tuple[EdgeRoute, ...] = ()
    """The changed routes. The four `edge_` fields update `Assignment.edge` on ingress nodes
    only.
    """
    edge_routes_gone: tuple[str, ...] = ()
    """The IDs of removed routes."""
    edge_secrets: Mapping[str, int] = field(default_factory=dict)
    edge_secrets_gone: tuple[str, ...] = ()
    """The names of removed secrets."""
    endpoint_changes: tuple[EndpointChanges, ...] = ()
    settings: Assignment | None = None
    """The assignment without its tasks, peers, services, volumes and routes, if it has changed."""
