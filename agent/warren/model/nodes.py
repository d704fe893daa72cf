"""Defines nodes, the hosts of the cluster, with the data that the mesh and the scheduler need."""

from collections.abc import Mapping
from dataclasses import field
from datetime import datetime, timedelta
from enum import Enum
from typing import Annotated

from warren.model.conditions import NodeCondition
from warren.model.constraints import (
    DNS_LABEL,
    MESH_KEY,
    Address,
    Network,
    OrNothing,
    Range,
    SocketAddress,
)
from warren.model.devices import NodeDevices
from warren.model.floating_addresses import FloatingAddress
from warren.model.host_runtimes import HostRuntime
from warren.model.protection import ProtectionPolicy
from warren.model.provenance import Provenance
from warren.model.records import dataclass
from warren.model.reserved_ports import ReservedPort
from warren.model.security import Allowances
from warren.model.services import Bytes, Protocol
from warren.model.volume_drivers import DriverStatus

DEFAULT_MESH_KEEPALIVE = timedelta(seconds=25)
REMOVED = "it was removed"
"""The end of each error with which a manager of any version refuses a former node."""


class NodeRole(Enum):
    """A manager takes part in Raft and serves the API; a worker runs tasks. A node may be both."""

    MANAGER = "manager"
    WORKER = "worker"


class Availability(Enum):
    """ACTIVE nodes accept new tasks, PAUSE nodes only keep theirs, and DRAIN nodes evict them."""

    ACTIVE = "active"
    PAUSE = "pause"
    DRAIN = "drain"


class NodeState(Enum):
    """The liveness of a node, which is UNKNOWN until its worker first reports."""

    UNKNOWN = "unknown"
    READY = "ready"
    DOWN = "down"


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeSpec:
    """The desired configuration of a node. Written by users only."""

    name: Annotated[str, DNS_LABEL]
    roles: tuple[NodeRole, ...] = (NodeRole.WORKER,)
    labels: Mapping[str, str] = field(default_factory=dict)
    availability: Availability = Availability.ACTIVE
    weight: Annotated[int, Range(0, 1000)] = 100
    """The share of new connections for this node's tasks, relative to those on other nodes.

    With 0, they get none as long as tasks on other nodes are ready.
    """
    mesh_keepalive: timedelta = DEFAULT_MESH_KEEPALIVE
    """The interval of WireGuard keepalives, or 0 to disable them.

    They keep a path through NAT open. With the default interval, the host's configuration may limit
    them to such paths. Any other interval applies to all peers.
    """
    edge: bool = False
    """True if the node is an ingress node, which serves routes on ports 80 and 443."""
    border: bool = False
    """True if the node is a border node, which carries the traffic to and from peered clusters."""
    border_address: Annotated[str, OrNothing(Address())] = ""
    """The address at which peers reach a border node, if it differs from the node's own."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeDescription:
    """The properties of the host. Written by its worker at the start of each session."""

    address: str = ""
    """The underlay address at which other nodes reach the node."""
    cpus: float = 0.0
    memory: Bytes = Bytes(0)
    architecture: str = ""
    os: str = ""
    kernel: str = ""
    runtime: str = ""
    """The name and version of the container runtime."""
    warren: str = ""
    """The version of the agent."""
    mtu: int = 0
    """The mesh MTU that the underlay allows, or 0 if unknown."""
    volume_drivers: tuple[str, ...] = ()
    """The volume drivers that the host supports. Older agents report none and have none."""
    bind_paths: tuple[str, ...] = ()
    """The host paths that tasks may bind-mount, including everything below them."""
    allows: Allowances = Allowances()
    """The other privileges that the host allows tasks. Devices are listed only if they exist."""
    host_runtime: HostRuntime = HostRuntime()
    """The system or portable runtime. The worker also reports changes during a session."""
    features: tuple[str, ...] = ()
    """The task features that the agent supports (`model/features.py`). Older agents report none."""
    devices: NodeDevices = NodeDevices()
    """The counted devices, such as GPUs. The worker also reports changes during a session."""
    border_key: Annotated[str, OrNothing(MESH_KEY)] = ""
    """The public WireGuard key for links. The worker reports it once the node is a border node."""
    custom_volume_drivers: tuple[DriverStatus, ...] = ()
    """The state of each custom driver. The worker also reports changes during a session."""
    reserved_ports: tuple[ReservedPort, ...] = ()
    """The ports of Warren's components that only the host's configuration knows, such as etcd's.
    The worker also reports changes during a session.
    """
    protection: ProtectionPolicy = ProtectionPolicy()
    """The host's own settings for node protection."""
    public_address: Annotated[str, OrNothing(Address())] = ""
    """The address for clients and for nodes in other networks, if it differs from `address`."""
    keepalive_peers: str = ""
    """The host's `mesh_keepalive_peers`, for its successor. Older agents report none."""
    floating_addresses: tuple[FloatingAddress, ...] = ()
    """The addresses that the node competes for. The worker also reports changes in a session."""

    @property
    def client_address(self) -> str:
        """The address at which clients and peered clusters reach the node."""
        return self.public_address or self.address


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeMesh:
    """The node's identity in the WireGuard mesh. Its addresses are assigned once, when it joins."""

    public_key: Annotated[str, MESH_KEY]
    """The public key in base64, as printed by `wg pubkey`."""
    endpoint: Annotated[str, SocketAddress()]
    """The `address:port` that peers send to."""
    address: Annotated[str, Address()]
    """The mesh address, without a prefix length."""
    subnet: Annotated[str, Network()]
    """The subnet of the node's tasks, in CIDR notation."""
    next_public_key: Annotated[str, OrNothing(MESH_KEY)] = ""
    """The key that the node will switch to once its peers know it, during a rotation."""
    rotating: bool = False
    """True from the API's request for a key rotation until the node has switched keys."""
    switching: bool = False
    """True once every reachable node knows the next key, so the node may use it. Set by the
    leader.
    """
    offered_index: int = 0
    """The log index at which the next key was offered."""
    key_since: datetime | None = None
    """The time of the last key rotation, or None if the node still has the key it joined with."""
    seen_address: Annotated[str, OrNothing(Address())] = ""
    """The source address of the worker's connection, as recorded by the dispatcher.

    It differs from the endpoint's address if the node is behind NAT.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeStatus:
    """The observed state of a node. The leader sets READY and DOWN from heartbeats."""

    state: NodeState = NodeState.UNKNOWN
    since: datetime
    message: str = ""
    silent_since: datetime | None = None
    """The time of the last heartbeat of a READY node that the leader is waiting for, or None.

    A silent node keeps its tasks. It gets no new ones, and no traffic that other nodes can serve.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class ImagePruning:
    """The result of a node's most recently reported image pruning."""

    at: datetime
    removed: int = 0
    """The number of images removed."""
    freed: int = 0
    """The disk space freed, in bytes."""
    used_percent: int = 0
    """The disk usage after pruning, in percent."""
    trouble: str = ""
    """The reason why the disk is still full, or empty if it is not."""


IPV6_ONLY = "IPv6: "


@dataclass(frozen=True, slots=True, kw_only=True)
class HeldPort:
    """A published port that a node does not serve, because a process on its host uses it."""

    service: str
    port: int
    protocol: Protocol
    holder: str
    """The process name and PID, such as `sshd (pid 812)`.

    If only IPv6 clients are affected, this is `IPV6_ONLY` followed by the reason.
    """

    @property
    def ipv6_reason(self) -> str:
        """The reason why IPv6 clients are not served, or empty if IPv4 clients are affected too."""
        return self.holder.removeprefix(IPV6_ONLY) if self.holder.startswith(IPV6_ONLY) else ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Node:
    """A host in the cluster."""

    id: str
    version: int = 0
    """The log index of the last change to `spec`."""
    spec: NodeSpec
    description: NodeDescription = NodeDescription()
    mesh: NodeMesh
    status: NodeStatus
    joined_at: datetime
    held_ports: tuple[HeldPort, ...] = ()
    """The held ports, sorted by port, protocol and service. The worker reports them on change."""
    image_pruning: ImagePruning | None = None
    """The latest pruning result. The worker reports it when it removes images or cannot free
    space.
    """
    drain_deadline: datetime | None = None
    """The time at which a draining node's remaining tasks stop, even without replacements.

    None means no deadline. Written by users only.
    """
    moves_volumes: bool = False
    """True if the node's drain moves its local volumes to other nodes. Written by users only."""
    provenance: Provenance | None = None
    conditions: tuple[NodeCondition, ...] = ()
    """The condition of each subsystem. Written by the dispatcher for the worker.

    Workers of older releases report none.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class PinnedService:
    """A service whose tasks on a drained node stop because no other node can run them."""

    service: str
    tasks: int
    reason: str
    """The reason why the tasks cannot move, such as `volume data is on w1`."""
