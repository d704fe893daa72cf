"""Nodes: the hosts of the cluster, and what the mesh and the scheduler know of them."""

from collections.abc import Mapping
from dataclasses import dataclass, field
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
from warren.model.provenance import Provenance
from warren.model.security import Allowances
from warren.model.services import Bytes, Protocol


class NodeRole(Enum):
    """A manager takes part in Raft and serves the API; a worker runs tasks. A node may be both."""

    MANAGER = "manager"
    WORKER = "worker"


class Availability(Enum):
    """ACTIVE takes tasks; PAUSE keeps those it has; DRAIN gives them up."""

    ACTIVE = "active"
    PAUSE = "pause"
    DRAIN = "drain"


class NodeState(Enum):
    """UNKNOWN until its worker first reports."""

    UNKNOWN = "unknown"
    READY = "ready"
    DOWN = "down"


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeSpec:
    """What the user wants of a node. Written by users only."""

    name: Annotated[str, DNS_LABEL]
    roles: tuple[NodeRole, ...] = (NodeRole.WORKER,)
    labels: Mapping[str, str] = field(default_factory=dict)
    availability: Availability = Availability.ACTIVE
    weight: Annotated[int, Range(0, 1000)] = 100
    """Share of new connections that tasks here receive, relative to those of other nodes; 0: none
    as long as others are ready."""
    mesh_keepalive: timedelta = timedelta(seconds=25)
    """How often it sends to each peer even if there is nothing to say, so that a path through NAT
    stays open and a broken one is noticed; 0: never."""
    edge: bool = False
    """It answers for the routes of services, on ports 80 and 443."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeDescription:
    """What the host is. Written by its worker at the start of each session."""

    address: str = ""
    """Underlay address that other nodes reach it by."""
    cpus: float = 0.0
    memory: Bytes = Bytes(0)
    architecture: str = ""
    os: str = ""
    kernel: str = ""
    runtime: str = ""
    """Name and version of the container runtime."""
    warren: str = ""
    """Version of the agent."""
    mtu: int = 0
    """What the underlay leaves for packets of the mesh; 0: not known."""
    volume_drivers: tuple[str, ...] = ()
    """Names of those that the host has. Older agents do not say, and have none."""
    bind_paths: tuple[str, ...] = ()
    """What the host's owner lets tasks mount, with all below."""
    allows: Allowances = Allowances()
    """What else the host's owner lets tasks have; of devices, those that are there."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeMesh:
    """The node's place in the WireGuard mesh. Addresses are given once, at joining, and kept."""

    public_key: Annotated[str, MESH_KEY]
    """Base64, as `wg pubkey` prints it."""
    endpoint: Annotated[str, SocketAddress()]
    """`address:port` that peers send to."""
    address: Annotated[str, Address()]
    """Mesh address, without prefix length."""
    subnet: Annotated[str, Network()]
    """Subnet of the node's tasks, CIDR."""
    next_public_key: Annotated[str, OrNothing(MESH_KEY)] = ""
    """During a rotation: the key that the node will use once its peers know it."""
    rotating: bool = False
    """A rotation was asked for and is not done. By the API; the change of the key ends it."""
    switching: bool = False
    """Every node that is there knows the next key: the node may use it. By the leader."""
    offered_index: int = 0
    """Log index at which the next key became known."""
    key_since: datetime | None = None
    """When the last rotation was done; None: the key is as old as the membership."""
    seen_address: Annotated[str, OrNothing(Address())] = ""
    """Address that the managers see the node's worker come from. Another than the endpoint's when
    it is behind NAT. By the dispatcher."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeStatus:
    """What is. Written by the leader: heartbeats decide READY and DOWN."""

    state: NodeState = NodeState.UNKNOWN
    since: datetime
    message: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class ImagePruning:
    """What a node has last said of images that nothing needs."""

    at: datetime
    removed: int = 0
    """How many."""
    freed: int = 0
    """Bytes on the disk."""
    used_percent: int = 0
    """Of that disk, afterwards."""
    trouble: str = ""
    """Why the disk stays full; empty: it is not."""


IPV6_ONLY = "IPv6: "


@dataclass(frozen=True, slots=True, kw_only=True)
class HeldPort:
    """A published port that a node leaves to a process of its own host."""

    service: str
    port: int
    protocol: Protocol
    holder: str
    """Name of the process, and its number: `sshd (pid 812)`. If only IPv6 clients are not
    answered, it is `IPV6_ONLY` followed by the reason."""

    @property
    def ipv6_reason(self) -> str:
        """Why IPv6 clients are not answered; empty if IPv4 clients are not answered either."""
        return self.holder.removeprefix(IPV6_ONLY) if self.holder.startswith(IPV6_ONLY) else ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Node:
    """A host in the cluster."""

    id: str
    version: int = 0
    """Log index of the last change of `spec`."""
    spec: NodeSpec
    description: NodeDescription = NodeDescription()
    mesh: NodeMesh
    status: NodeStatus
    joined_at: datetime
    held_ports: tuple[HeldPort, ...] = ()
    """By port, protocol and service. Written by its worker, when they change."""
    image_pruning: ImagePruning | None = None
    """Written for its worker, when it has removed images or cannot."""
    drain_deadline: datetime | None = None
    """On DRAIN: when tasks that are left stop, whether or not others have taken over. None: they
    have all the time that they need. Written by users only."""
    provenance: Provenance | None = None
    conditions: tuple[NodeCondition, ...] = ()
    """One for each subsystem that the node has. Written by the dispatcher, for its worker. Workers
    of older releases report none."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PinnedService:
    """A service whose tasks on a drained node stop because no other node can run them."""

    service: str
    tasks: int
    reason: str
    """Why they cannot move, such as `volume data is on w1`."""
