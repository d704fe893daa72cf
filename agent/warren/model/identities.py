"""Defines workload identities: the X.509 certificates with which tasks prove their service.

A certificate is a SPIFFE X509-SVID. The identity CA signs it, never the cluster CA, because a
service's DNS names could otherwise match those of the managers.
"""

from dataclasses import field
from datetime import datetime
from typing import Annotated

from warren.model.constraints import OrNothing, Pattern, Range, Signal
from warren.model.field_docs import FieldDoc, Switch
from warren.model.records import dataclass

DIRECTORY = "/run/warren/identity"
"""The directory in which a container finds `cert.pem`, `key.pem` and `ca.pem`."""
_MODE = Pattern(r"0[0-7]{3}", 'a file mode in quotes, such as "0600"')
_ID_MAX = 2**31 - 1


@dataclass(frozen=True, slots=True, kw_only=True)
class IdentitySettings(Switch):
    """The settings of a task's identity."""

    signal: Annotated[
        str, Signal(), FieldDoc("signal that the process receives after each renewal, such as HUP")
    ] = ""
    uid: Annotated[
        int,
        Range(0, _ID_MAX),
        FieldDoc("owner of key.pem; without uid, gid and mode, the container's user can read it"),
    ] = 0
    gid: Annotated[int, Range(0, _ID_MAX), FieldDoc("group of key.pem")] = 0
    mode: Annotated[
        str, OrNothing(_MODE), FieldDoc("mode of key.pem; 0600 with uid, and otherwise 0640")
    ] = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskIdentity:
    """The PEM credentials of one task. The key never leaves the task's node."""

    certificate: str
    key: str = field(repr=False)
    trusted_cas: str
    """The certificates of the identity CA. There are two during a rotation."""
    expires_at: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredIdentity:
    """A task's identity, with what its worker needs to renew it after an agent restart."""

    identity: TaskIdentity
    public_key: str
    signer: str
    """The key identifier of the CA that signed the certificate."""
    aliases: tuple[str, ...] = ()
    """The aliases that the service had when the certificate was requested."""
    issued_at: datetime
    """The time of issue by the leader's clock."""
    received_at: datetime
    """The time of arrival by the worker's clock."""
    needs_signal: bool = False
    """True if the files have changed since the task's process was started or signaled."""


@dataclass(frozen=True, slots=True, kw_only=True)
class KeyAccess:
    """The owner and mode of `key.pem` in a container."""

    uid: int
    gid: int
    mode: int


def key_access(settings: IdentitySettings) -> KeyAccess | None:
    """Returns the key's owner and mode as the user set them, or None to follow the container."""
    if not (settings.uid or settings.gid or settings.mode):
        return None
    mode = settings.mode or ("0600" if settings.uid else "0640")
    return KeyAccess(uid=settings.uid, gid=settings.gid, mode=int(mode, 8))


def spiffe_id(cluster_id: str, service: str) -> str:
    """Returns the URI in the certificates of a service's tasks."""
    return f"spiffe://{cluster_id}/service/{service}"


def proxy_domain(cluster_id: str, service: str) -> str:
    """Returns the domain for which the certificates of a service's tasks have a wildcard name."""
    return f"{service}.{cluster_id}.warren"


def server_name(cluster_id: str, service: str, port: int) -> str:
    """Returns the TLS server name with which a proxy calls a port of a service."""
    return f"{port}.{proxy_domain(cluster_id, service)}"
