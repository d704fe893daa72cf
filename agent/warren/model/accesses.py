"""Defines user credentials. Node certificates are not covered here."""

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum
from typing import Annotated

from warren.model.constraints import DNS_LABEL, Pattern
from warren.model.errors import InvalidInput
from warren.model.services import Secret

USER_NAME = Pattern(
    r"[A-Za-z0-9][A-Za-z0-9._@-]{0,62}",
    "a user name (1 to 63 letters, digits, dots, hyphens, underscores or at signs)",
)
CONTROLS_MAX = 100
"""The maximum number of kinds that one credential controls."""
EXPIRED_RETENTION = timedelta(days=7)
"""The longest time for which an expired credential is still stored and listed."""
DEPLOYER_VERSION = 6
"""The command set version that introduced the role deployer."""
# These names were released. Warren no longer uses them.
DEPLOYER_NEEDS_UPGRADE = "the role deployer requires that all managers are upgraded"
CONTROLS_NEED_UPGRADE = "a credential that controls a kind requires that all managers are upgraded"


class AccessRole(Enum):
    """The role that determines a user's permissions."""

    OPERATOR = "operator"
    """The user has full access."""
    VIEWER = "viewer"
    """The user has read-only access."""
    BACKUP = "backup"
    """The user can back up the cluster."""
    DEPLOYER = "deployer"
    """The user can change workloads, but not the cluster, its credentials or its policies."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Access:
    """A user's credential, which covers the first certificate and all its renewals.

    Each certificate contains the credential's ID, and is accepted only while the credential exists.
    """

    id: str
    name: Annotated[str, USER_NAME]
    role: AccessRole = AccessRole.OPERATOR
    issued_at: datetime
    issued_by: str = ""
    valid: timedelta
    """The lifetime of each certificate."""
    expires_at: datetime
    """The expiry time of the newest certificate."""
    token_hash: str = ""
    """The hexadecimal SHA-256 of the bearer token, or empty if the credential uses certificates."""
    revoked: bool = False
    """True if all certificates with this name that predate credential IDs are revoked.

    Other credentials are revoked by deleting them.
    """
    controls: tuple[str, ...] = ()
    """The custom resource kinds whose status it may write, and whose removals it may finish."""

    @property
    def kept_until(self) -> datetime:
        """The time at which it is deleted. Short-lived credentials must not pile up."""
        if self.revoked:
            return self.expires_at
        return self.expires_at + min(self.valid, EXPIRED_RETENTION)


@dataclass(frozen=True, slots=True, kw_only=True)
class AccessToken:
    """A bearer token that the gateway accepts from clients without a certificate."""

    access: Access
    text: Secret
    """The token. It is returned only when the token is created."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SignIn:
    """A short-lived, single-use link that signs a browser in."""

    url: Secret
    """The URL, including the sign-in code."""
    ca_certificate: str = ""
    """The PEM of the CA that signed the gateway's certificate, or empty if the user supplied it."""


def controlled_kinds(kinds: Iterable[str], role: AccessRole) -> tuple[str, ...]:
    """Returns the value of `Access.controls` for the requested kinds, or raises InvalidInput.

    The kinds need not be defined yet, so that a credential can be issued before its controller is
    installed.
    """
    found = tuple(sorted(set(kinds)))
    if len(found) > CONTROLS_MAX:
        raise InvalidInput(f"must have at most {CONTROLS_MAX} kinds", path="controls")
    for kind in found:
        if error := DNS_LABEL.check(kind):
            raise InvalidInput(error, path="controls")
    if found and role not in (AccessRole.DEPLOYER, AccessRole.OPERATOR):
        message = f"requires the role deployer or operator, but the role is {role.value}"
        raise InvalidInput(message, path="controls")
    return found


def without_replaced(accesses: Collection[Access], now: datetime) -> list[Access]:
    """Leaves out each expired credential whose user has been given a newer one."""
    by_age = sorted(accesses, key=lambda each: each.issued_at)
    newest = {each.name: each for each in by_age if not each.revoked}
    return [each for each in accesses if now < each.expires_at or newest.get(each.name) is each]


def is_revoked(name: str, accesses: Iterable[Access]) -> bool:
    """Returns whether the user is already revoked, so that another revocation changes nothing."""
    return [each.revoked for each in accesses if each.name == name] == [True]


def id_before(name: str) -> str:
    """Returns the ID that represents a user's certificates from before credential IDs existed."""
    return f"name:{name}"
