"""Defines the configuration of an ingress node's proxy: sites, server pools and map entries.

`core/edge/` computes it and `drivers/edge/` applies it. Changing a `Site` requires a reload;
everything else is updated at run time.
"""

from collections.abc import Mapping
from dataclasses import field
from datetime import datetime
from enum import Enum

from warren.model.assignments import PinnedSources
from warren.model.edges import EdgeRoute
from warren.model.ingress_settings import IngressSettings
from warren.model.records import dataclass
from warren.model.routes import RouteProtocol, RouteTls

NEW = ":new"
"""The name suffix of the pool for a rollout's new tasks."""
WAITING = ":wait"
"""The name suffix of the pool in which requests wait for the first task."""
READY_PATH = "/.well-known/warren/ready"
"""The path at which ingress nodes say whether a host has ready tasks in this cluster."""


class RouteMode(Enum):
    """Determines how a route treats requests. SECURE redirects plain HTTP clients to HTTPS."""

    SECURE = "secure"
    PLAIN = "plain"
    PENDING = "pending"
    """The certificate is not issued yet, so plain HTTP clients are told to retry later."""
    CLOSED = "closed"
    """The route is in maintenance mode."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Server:
    """A task in a server slot of a pool."""

    address: str
    port: int
    weight: int = 100
    """The weight, from 0 to 256."""


Slots = tuple[Server | None, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class PasswordHash:
    """A user whose password is stored as a bcrypt or SHA-crypt hash."""

    user: str
    value: str = field(repr=False)
    digest: str = field(repr=False)
    """The entry of `Users.sums` that keeps this hash valid."""
    cost_ms: int
    """The estimated CPU time of one verification."""
    password_bytes_max: int
    """A longer password is rejected without being hashed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CaBundle:
    """CA certificates that verify clients or tasks."""

    pem: str = field(repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class Site:
    """The settings of a route that only a reload can change."""

    name: str
    route: EdgeRoute
    """The route, without the settings that are updated at run time."""
    virtual: str = ""
    """The service's virtual IP and port, which are used as the last resort."""
    by_source: bool = False
    """True if each client address sticks to one task."""
    pin: PinnedSources | None = None
    auth_address: str = ""
    """The virtual address of the `forward_auth` service; empty if there is no such service."""
    hashes: tuple[PasswordHash, ...] = ()
    """The hashed passwords of `users_secret`."""
    is_http2_port: bool = False
    """True if the service declares the port as `http2` or `grpc`."""
    is_guarded: bool = False
    """True if a tunnel to the service could reach more than its routes admit."""

    @property
    def may_use_http2(self) -> bool:
        """True if requests may reach the tasks over HTTP/2."""
        route = self.route.route
        if self.route.redirect or route.tls is RouteTls.PASSTHROUGH:
            return False
        return self.is_http2_port or route.protocol is not RouteProtocol.HTTP


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxyCertificate:
    """A certificate that the proxy presents to clients."""

    version: int
    pem: str = field(repr=False)
    """The chain and the key, without blank lines."""
    names: tuple[str, ...]
    """The host names that the certificate covers."""
    expires_at: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class Users:
    """The users that may sign in with basic auth."""

    version: int
    sums: frozenset[str] = field(default=frozenset(), repr=False)
    """The SHA-256 of each full `Authorization` header in HAProxy's format, and the `hashes`
    digests.

    Removing an entry revokes the credential without a reload.
    """
    hashes: tuple[PasswordHash, ...] = ()
    problem: str = field(default="", compare=False)
    """The reason why a line of the secret was skipped."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TrafficSplit:
    """The share of clients that a rollout sends to its new tasks."""

    service: str
    """The service. All its routes send the same clients to the new tasks."""
    share: int
    """The share of clients, out of 10,000."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HostState:
    """What the proxy itself answers about a host."""

    is_ready: bool = False
    """True if this cluster can serve the host without a peer."""
    thumbprint: str = ""
    """The ACME account thumbprint of the peer that orders the host's certificate, if one does."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxyConfig:
    """The complete configuration of an ingress proxy."""

    sites: Mapping[str, Site] = field(default_factory=dict)
    pools: Mapping[str, Slots] = field(default_factory=dict)
    """The server pools, by site name plus an optional suffix (`NEW`, `WAITING`)."""
    doors: Mapping[str, RouteMode] = field(default_factory=dict)
    """The route modes by site name. `trials` has the same keys."""
    trials: Mapping[str, TrafficSplit] = field(default_factory=dict)
    waiting: frozenset[str] = frozenset()
    """The sites whose requests wait for the first task."""
    certificates: Mapping[str, ProxyCertificate] = field(default_factory=dict)
    """The certificates by secret name."""
    hosts: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The hosts for which each certificate is presented, by secret name."""
    users: Mapping[str, Users] = field(default_factory=dict)
    """The basic auth users by secret name."""
    thumbprint: str = ""
    trusted_proxies: tuple[str, ...] = ()
    """The trusted networks. The client is the last address in `X-Forwarded-For` outside of them."""
    settings: IngressSettings = IngressSettings()
    ca_bundles: Mapping[str, CaBundle] = field(default_factory=dict)
    """The CA bundles by secret name."""
    default_certificate: str = ""
    """The secret that is served to clients without SNI, or with an unknown name."""
    unserved: frozenset[tuple[str, str]] = frozenset()
    """The host and path of each skipped route.

    They return 503, so that their requests do not reach a route with a shorter path, which may lack
    their access rules.
    """
    host_states: Mapping[str, HostState] = field(default_factory=dict)
    """The state of each host that has a route."""


# These names were released and remain as aliases.
Door = RouteMode
Certificate = ProxyCertificate
Trial = TrafficSplit
Served = ProxyConfig
