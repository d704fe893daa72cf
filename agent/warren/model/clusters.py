"""Defines the cluster's identity, settings, CA and join tokens."""

from collections.abc import Mapping
from dataclasses import field
from datetime import datetime, timedelta
from enum import Enum
from ipaddress import IPv4Network
from typing import Annotated

from warren.model.backups import BackupSchedule, BackupStatus
from warren.model.certificates import AcmeSettings
from warren.model.constraints import (
    DNS_LABEL,
    DNS_NAME,
    ONE_LINE,
    STACK,
    DurationRange,
    NameServer,
    Network,
    OrNothing,
    Range,
)
from warren.model.identity_ca import DEFAULT_LIFETIME, IdentityCa
from warren.model.identity_providers import IdentityProvider
from warren.model.ingress_settings import IngressSettings
from warren.model.links import DEFAULT_BORDER_PORT, DEFAULT_LINK_NETWORK
from warren.model.nodes import NodeRole
from warren.model.notifications import NotificationSettings
from warren.model.provenance import Provenance
from warren.model.records import dataclass, replace
from warren.model.services import Secret
from warren.model.stack_settings import StackSettings

_IDENTITY_LIFETIMES = DurationRange(timedelta(seconds=30), timedelta(days=365))


class DefaultAccess(Enum):
    """Controls which tasks may connect to a service by default: all (OPEN) or its own (CLOSED)."""

    OPEN = "open"
    CLOSED = "closed"


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterSpec:
    """The user-configurable cluster settings. Of the networks, only the extra ones can change."""

    name: Annotated[str, DNS_LABEL] = "warren"
    mesh_network: str = "10.86.0.0/16"
    """The network for the nodes' mesh addresses."""
    task_network: str = "10.88.0.0/14"
    """The network for tasks, which is split into one subnet for each node."""
    extra_task_networks: tuple[Annotated[str, Network()], ...] = ()
    """More networks for tasks. New nodes get their subnets from them, in order, once
    `task_network` is full.
    """
    task_subnet_prefix: Annotated[int, Range(16, 29)] = 24
    vip_network: str = "10.92.0.0/16"
    """The network for the services' virtual IPs."""
    heartbeat_interval: timedelta = timedelta(seconds=1)
    node_down_after: timedelta = timedelta(seconds=5)
    """The time without heartbeats after which a node is down and its tasks are replaced."""
    api_port: Annotated[int, Range(1, 65535)] = 7443
    """The managers' TCP port for the API and worker sessions, over mTLS. It is immutable."""
    join_port: Annotated[int, Range(1, 65535)] = 7444
    """The managers' TCP port for joining, over TLS without a client certificate. It is
    immutable.
    """
    raft_port: Annotated[int, Range(1, 65535)] = 7445
    """The managers' TCP port for Raft, inside the mesh only. It is immutable."""
    mesh_port: Annotated[int, Range(1, 65535)] = 51820
    """The UDP port for WireGuard on every node. It is immutable."""
    gateway_port: Annotated[int, Range(0, 65535)] = 0
    """The managers' HTTPS port for browsers and REST, or 0 to disable it. It can be changed."""
    dns_domain: Annotated[str, DNS_NAME] = "warren.internal"
    """The domain for service discovery: services resolve as `<service>.<dns_domain>`."""
    dns_forwarders: tuple[Annotated[str, NameServer()], ...] = ()
    """The DNS servers for all other names. If empty, each host's own servers are used."""
    drain_timeout: timedelta = timedelta(seconds=3)
    """The timeout for nodes to confirm a traffic change.

    It applies when a stopping task is removed from load balancing, and at the end of a rollout.
    """
    mesh_mtu: Annotated[int, Range(0, 9000)] = 0
    """The MTU of the mesh and of tasks, or 0 for the smallest that any node's underlay allows."""
    task_history: Annotated[int, Range(0, 100)] = 3
    """The number of finished tasks retained for each slot, for `service ps` and logs."""
    default_access: DefaultAccess = DefaultAccess.OPEN
    """The access rule for services without `allow_from`."""
    acme: AcmeSettings = AcmeSettings()
    """The ACME CA from which route certificates are ordered."""
    trusted_proxies: tuple[Annotated[str, Network(ipv6=True)], ...] = ()
    """The networks of proxies in front of the ingress nodes.

    Only their `X-Forwarded-For` and `X-Forwarded-Proto` headers are trusted.
    """
    ingress: IngressSettings = IngressSettings()
    notifications: NotificationSettings = NotificationSettings()
    identity_lifetime: Annotated[timedelta, _IDENTITY_LIFETIMES] = timedelta()
    """The lifetime of the certificates of tasks, or 0 for 7 days."""
    link_network: Annotated[str, OrNothing(Network())] = ""
    """The network for the links to peered clusters, or empty for 10.94.0.0/15."""
    border_port: Annotated[int, Range(0, 65535)] = 0
    """The UDP port for links on border nodes, or 0 for 51821."""
    protect_nodes: bool = False
    """True if tasks are kept from link-local services and from the nodes' private ports.

    `warren_cluster` sets it for a new cluster. Those of earlier releases lack it.
    """
    state_backup: BackupSchedule | None = None
    """The schedule for backups of the state. Their target is a file on the managers, because they
    contain the key of the CA.
    """
    stacks: Mapping[Annotated[str, STACK], StackSettings] = field(default_factory=dict)
    """The stacks that credentials can be limited to, with their grants and quotas."""
    identity_providers: tuple[IdentityProvider, ...] = ()
    """The OpenID Connect providers with which people and pipelines sign in."""
    survive_loss_of: Annotated[str, ONE_LINE] = ""
    """`node`, or the key of a node label such as `zone`, if the cluster should survive the loss of
    any one of these. A dry run then warns about a change that makes such an outage worse.
    """

    @property
    def for_nodes(self) -> "ClusterSpec":
        """The settings without those that only the managers' API reads."""
        if not (self.stacks or self.identity_providers or self.survive_loss_of):
            return self
        return replace(self, stacks={}, identity_providers=(), survive_loss_of="")

    @property
    def effective_link_network(self) -> str:
        return self.link_network or DEFAULT_LINK_NETWORK

    @property
    def effective_border_port(self) -> int:
        return self.border_port or DEFAULT_BORDER_PORT

    @property
    def effective_identity_lifetime(self) -> timedelta:
        return self.identity_lifetime or DEFAULT_LIFETIME

    @property
    def task_networks(self) -> tuple[str, ...]:
        """All networks for tasks, in the order in which their subnets are allocated."""
        return (self.task_network, *self.extra_task_networks)

    def extra_task_network_of(self, subnet: str) -> str:
        """Returns the extra task network that contains a node's subnet, or an empty string."""
        return next(
            (
                network
                for network in self.extra_task_networks
                if IPv4Network(subnet).subnet_of(IPv4Network(network))
            ),
            "",
        )


class CaPhase(Enum):
    """The phase of a CA rotation."""

    TRUST = "trust"
    """Nodes start trusting the new CA in addition to the old one."""
    USERS = "users"
    """Users get certificates from the new CA.

    Managers still present certificates from the old CA, so that every user can connect to renew.
    """
    NODES = "nodes"
    """Nodes get certificates from the new CA. The old CA is then deleted."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CaRotation:
    """A CA rotation in progress."""

    phase: CaPhase
    since: datetime
    """The time at which the current phase started."""
    users_until: datetime
    """The time at which the `users` phase ends."""
    next_key: Secret = Secret("")
    """The PEM key of the second CA in `Cluster.ca_certificate`, until that CA signs everything."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CaTrust:
    """The CA information that a node needs."""

    step: int
    """The counter of CA changes. A node reports the last step that it has applied."""
    certificates: str
    """The PEM certificates of all trusted CAs."""
    signer: str
    """The hexadecimal key identifier of the CA that must have signed the node's certificate."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Cluster:
    """The stored cluster record. Its private keys never leave the managers."""

    id: str
    spec: ClusterSpec
    created_at: datetime
    version: int = 0
    ca_certificate: str
    """The PEM CA certificate. During a rotation there are two; the first signs node
    certificates.
    """
    ca_key: Secret
    """The PEM key of the first CA."""
    ca_rotation: CaRotation | None = None
    ca_step: int = 0
    """The counter of CA changes that nodes must apply."""
    provenance: Provenance | None = None
    identity_ca: IdentityCa | None = None
    """The CA of the tasks' identities. The leader creates it when a task first needs one."""
    former_peers: Mapping[str, str] = field(default_factory=dict)
    """The cluster ID of each removed peering, by name. Specs may still refer to the name."""
    restored_at: datetime | None = None
    """The time of the restore, until an operator confirms that this cluster replaces the original.

    The original may still exist, so a restored copy writes no backups and sends no heartbeat.
    """
    backups: BackupStatus | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class JoinToken:
    """A credential for joining the cluster. Only the hash of the secret is stored."""

    id: str
    """The first 8 hexadecimal digits of the secret's hash."""
    role: NodeRole
    """A manager token admits managers and workers, a worker token workers only."""
    secret_hash: str
    """The hexadecimal SHA-256 of the secret."""
    created_at: datetime
    expires_at: datetime
