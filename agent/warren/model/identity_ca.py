"""Defines the identity CA, and what workers and the leader exchange about identities.

The log stores the CA and nothing else. A worker sends the public key of a task on its session, gets
the certificate back, and reports which certificates its tasks are using.
"""

from dataclasses import field
from datetime import datetime, timedelta
from enum import Enum

from warren.model.records import dataclass
from warren.model.services import Secret

DEFAULT_LIFETIME = timedelta(days=7)
BACKDATED = timedelta(minutes=10)
"""The time by which a certificate is valid before it is issued, for clocks that are behind."""
REQUESTS_MAX = 100
"""The maximum number of requests in one message."""


class IdentityCaPhase(Enum):
    """The phase of a rotation of the identity CA. Each ends when the nodes have applied it."""

    STABLE = "stable"
    """No rotation is in progress."""
    TRUST = "trust"
    """Tasks start trusting the new CA in addition to the old one, which still signs."""
    REISSUE = "reissue"
    """Tasks get certificates from the new CA."""
    RETIRE = "retire"
    """Tasks stop trusting the old CA."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IdentityCa:
    """The stored CA that signs the certificates of tasks. Its keys never leave the managers."""

    certificates: str
    """The PEM certificates of the trusted CAs. The first one signs."""
    key: Secret = field(repr=False)
    """The PEM key of the first CA."""
    next_key: Secret = field(default=Secret(""), repr=False)
    """The PEM key of the second CA, during the `trust` phase."""
    phase: IdentityCaPhase = IdentityCaPhase.STABLE
    since: datetime
    """The time at which the phase started."""
    overlap_until: datetime | None = None
    """The time before which the `trust` phase does not end, if the operator has chosen one."""
    step: int
    """The counter of changes, from 1."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IdentityTrust:
    """The CAs that tasks must trust. The latest one on a session replaces all earlier ones."""

    step: int
    certificates: str
    """The PEM certificates of all trusted CAs."""
    signer: str
    """The hexadecimal key identifier of the CA that must have signed each task's certificate."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IdentityRequest:
    """A worker's request for the certificate of one of its tasks."""

    task_id: str
    public_key: str
    """The task's EC P-256 public key, in PEM format."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IssuedIdentity:
    """The leader's response to an `IdentityRequest`."""

    task_id: str
    public_key: str
    """The key from the request."""
    certificate: str = ""
    """The PEM certificate, or empty if there is an `error`."""
    error: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServedIdentity:
    """The certificate that a task is using. For a task with a proxy, it is the proxy's."""

    task_id: str
    issued_at: datetime
    expires_at: datetime
    problem: str = ""
    """The reason why the last renewal failed, if it did."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IdentityReport:
    """The identities of all tasks of a node. It replaces the node's previous report."""

    step: int = 0
    """The last `IdentityTrust.step` that the node has applied.

    All its tasks and proxies trust those CAs, and use certificates from that signer.
    """
    identities: tuple[ServedIdentity, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class IdentityCaView:
    """The identity CA as users see it."""

    trust_domain: str
    """The SPIFFE trust domain, which is the cluster's ID."""
    lifetime: timedelta
    """The lifetime of the certificates that the CA issues."""
    certificates: str = ""
    """The PEM certificates to trust, or empty if no task has needed an identity yet."""
    fingerprint: str = ""
    """The hexadecimal SHA-256 of the CA certificate that signs."""
    created_at: datetime | None = None
    expires_at: datetime | None = None
    phase: IdentityCaPhase = IdentityCaPhase.STABLE
    overlap_until: datetime | None = None
    nodes_left: tuple[str, ...] = ()
    """The names of the nodes that a rotation is waiting for."""
    warnings: tuple[str, ...] = ()


class IdentityState(Enum):
    """The state of a task's certificate."""

    UNKNOWN = "unknown"
    """The task's node has not reported to this leader, for example because it is not connected."""
    PENDING = "pending"
    """The task has no certificate yet."""
    VALID = "valid"
    OVERDUE = "overdue"
    """More than half of the lifetime has passed, so a renewal has failed."""
    EXPIRED = "expired"


@dataclass(frozen=True, slots=True, kw_only=True)
class IdentityView:
    """The identity of a task as users see it."""

    task: str
    """The task's name, such as `web.1`."""
    task_id: str
    service: str
    node: str
    spiffe_id: str
    state: IdentityState
    issued_at: datetime | None = None
    expires_at: datetime | None = None
    problem: str = ""
