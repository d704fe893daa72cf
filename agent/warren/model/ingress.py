"""What an edge node serves, in the terms of its proxy: sites, pools of slots, entries of maps.

`core/edge/` makes it, `drivers/edge/` serves it. What stands in a `Site` changes by a reload
alone; all else changes while requests go on.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from enum import Enum

from warren.model.assignments import PinnedSources
from warren.model.edges import EdgeRoute
from warren.model.ingress_settings import IngressSettings

NEW = ":new"
"""Of the name of a pool: the tasks that a rollout brings."""
WAITING = ":wait"
"""Of the name of a pool: requests wait in it for the first task."""


class Door(Enum):
    """What a request meets before the tasks. SECURE: clients without TLS are sent to HTTPS."""

    SECURE = "secure"
    PLAIN = "plain"
    PENDING = "pending"
    """There is no certificate yet, so clients without TLS are told to come back."""
    CLOSED = "closed"
    """Maintenance."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Server:
    """A task in a slot."""

    address: str
    port: int
    weight: int = 100
    """0 to 256."""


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
    """A route, as far as only a reload can change it."""

    name: str
    route: EdgeRoute
    """Without what changes at any moment."""
    virtual: str = ""
    """Address and port of the service for all of the cluster: the last resort."""
    by_source: bool = False
    """A client address stays with its task."""
    pin: PinnedSources | None = None
    auth_address: str = ""
    """The virtual address of the `forward_auth` service; empty if there is no such service."""
    hashes: tuple[PasswordHash, ...] = ()
    """The hashed passwords of `users_secret`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Certificate:
    """What is served to clients that ask for one of the hosts."""

    version: int
    pem: str = field(repr=False)
    """Chain and key, without a blank line."""
    names: tuple[str, ...]
    """That it is made out to."""
    expires_at: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class Users:
    """Who may sign in."""

    version: int
    sums: frozenset[str] = field(default=frozenset(), repr=False)
    """SHA-256 of the whole `Authorization` header, as HAProxy writes it, and the digest of each of
    `hashes`. Removing an entry revokes the credential without a reload."""
    hashes: tuple[PasswordHash, ...] = ()
    problem: str = field(default="", compare=False)
    """Why a line of the secret was skipped."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Trial:
    """Part of the clients meets the new tasks."""

    service: str
    """Its routes lead the same clients there."""
    share: int
    """Of 10,000."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Served:
    """All of it."""

    sites: Mapping[str, Site] = field(default_factory=dict)
    pools: Mapping[str, Slots] = field(default_factory=dict)
    """By the name of the site, and what is added to it."""
    doors: Mapping[str, Door] = field(default_factory=dict)
    """By site, as all below but secrets."""
    trials: Mapping[str, Trial] = field(default_factory=dict)
    waiting: frozenset[str] = frozenset()
    """Sites whose requests wait for the first task."""
    certificates: Mapping[str, Certificate] = field(default_factory=dict)
    """By secret."""
    hosts: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By secret: for whom its certificate is shown."""
    users: Mapping[str, Users] = field(default_factory=dict)
    """By secret."""
    thumbprint: str = ""
    trusted_proxies: tuple[str, ...] = ()
    """Networks. The client is the last address in `X-Forwarded-For` that is in none of them."""
    settings: IngressSettings = IngressSettings()
    ca_bundles: Mapping[str, CaBundle] = field(default_factory=dict)
    """By secret."""
    default_certificate: str = ""
    """The secret that is served to clients without SNI, or with an unknown name."""
    unserved: frozenset[tuple[str, str]] = frozenset()
    """Host and path of routes that are left out. They answer 503, so that their requests do not
    reach a route with a shorter path, which may lack their access rules."""
