"""The cluster itself: its identity, its settings, and the tokens that let nodes join."""

from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum
from typing import Annotated

from warren.model.certificates import AcmeSettings
from warren.model.constraints import DNS_LABEL, DNS_NAME, NameServer, Network, Range
from warren.model.ingress_settings import IngressSettings
from warren.model.nodes import NodeRole
from warren.model.provenance import Provenance
from warren.model.services import Secret


class DefaultAccess(Enum):
    """Whom a service answers that does not say it. OPEN: every task. CLOSED: its own tasks."""

    OPEN = "open"
    CLOSED = "closed"


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterSpec:
    """Settings that users may give. The networks are fixed when the cluster is created."""

    name: Annotated[str, DNS_LABEL] = "warren"
    mesh_network: str = "10.86.0.0/16"
    """Addresses of the nodes inside the mesh."""
    task_network: str = "10.88.0.0/14"
    """Cut into one subnet per node."""
    task_subnet_prefix: Annotated[int, Range(16, 29)] = 24
    vip_network: str = "10.92.0.0/16"
    """Virtual addresses of services."""
    heartbeat_interval: timedelta = timedelta(seconds=1)
    node_down_after: timedelta = timedelta(seconds=5)
    """A node that missed heartbeats for so long is down, and its tasks are replaced."""
    api_port: Annotated[int, Range(1, 65535)] = 7443
    """TCP, on every manager: API and worker sessions, over mTLS. Fixed at creation, as are:"""
    join_port: Annotated[int, Range(1, 65535)] = 7444
    """TCP, on every manager: joining, TLS without a client certificate."""
    raft_port: Annotated[int, Range(1, 65535)] = 7445
    """TCP, on every manager, inside the mesh only."""
    mesh_port: Annotated[int, Range(1, 65535)] = 51820
    """UDP, on every node: WireGuard."""
    gateway_port: Annotated[int, Range(0, 65535)] = 0
    """TCP, on every manager: HTTPS, for browsers and REST; 0: nobody listens. It can be changed."""
    dns_domain: Annotated[str, DNS_NAME] = "warren.internal"
    """Services are found as `<service>.<dns_domain>`."""
    dns_forwarders: tuple[Annotated[str, NameServer()], ...] = ()
    """Addresses that answer for all other names; empty: those that each host itself uses."""
    drain_timeout: timedelta = timedelta(seconds=3)
    """How long a stop waits for nodes to say that they send the task no more connections, and the
    end of a rollout until they follow it."""
    mesh_mtu: Annotated[int, Range(0, 9000)] = 0
    """Of the mesh and of tasks; 0: the smallest that any node's underlay leaves."""
    task_history: Annotated[int, Range(0, 100)] = 3
    """Ended tasks kept per slot, for `service ps` and logs."""
    default_access: DefaultAccess = DefaultAccess.OPEN
    """Of services without `allow_from`."""
    acme: AcmeSettings = AcmeSettings()
    """Where certificates of routes are ordered."""
    trusted_proxies: tuple[Annotated[str, Network(ipv6=True)], ...] = ()
    """Networks of proxies in front of the edge nodes. Only their `X-Forwarded-For` and
    `X-Forwarded-Proto` headers are trusted."""
    ingress: IngressSettings = IngressSettings()


class CaPhase(Enum):
    """How far the replacement of a cluster's CA has come."""

    TRUST = "trust"
    """Nodes learn to trust the next CA beside the old one."""
    USERS = "users"
    """Users get certificates that the next one signed. Managers still show those of the old one, so
    that everybody can come for theirs."""
    NODES = "nodes"
    """Nodes get theirs. After that the old CA is forgotten."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CaRotation:
    """The replacement of a cluster's CA, while it is under way."""

    phase: CaPhase
    since: datetime
    """Of the phase."""
    users_until: datetime
    """The phase `users` lasts until then."""
    next_key: Secret = Secret("")
    """PEM; of the second CA in `Cluster.ca_certificate`, until that signs all."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CaTrust:
    """What a node must know of the cluster's CAs."""

    step: int
    """Counts the changes; the node says which of them it has followed."""
    certificates: str
    """PEM, of all that are trusted."""
    signer: str
    """Key identifier of the CA that the node's own certificate must be of, hexadecimal."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Cluster:
    """The cluster as it is stored. The keys leave the managers never."""

    id: str
    spec: ClusterSpec
    created_at: datetime
    version: int = 0
    ca_certificate: str
    """PEM. While the CA is being replaced there are two: the first signs nodes' certificates."""
    ca_key: Secret
    """PEM, of the first."""
    ca_rotation: CaRotation | None = None
    ca_step: int = 0
    """Counts the changes of the CA that nodes have to follow."""
    provenance: Provenance | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class JoinToken:
    """A credential to join. Only the hash of the secret is stored."""

    id: str
    """First 8 hexadecimal digits of the secret's hash."""
    role: NodeRole
    """A manager token admits managers and workers, a worker token workers only."""
    secret_hash: str
    """SHA-256 of the secret, hexadecimal."""
    created_at: datetime
    expires_at: datetime
