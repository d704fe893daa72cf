"""Defines user credentials. Node certificates are not covered here."""

from collections.abc import Collection, Iterable
from datetime import UTC, datetime, timedelta
from enum import Enum

from warren.model import units
from warren.model.constraints import DNS_LABEL, Pattern
from warren.model.errors import InvalidInput
from warren.model.records import dataclass
from warren.model.services import Secret

USER_NAME = Pattern(
    r"[A-Za-z0-9][A-Za-z0-9._@-]{0,62}",
    "a user name (1 to 63 letters, digits, dots, hyphens, underscores or at signs)",
)
CONTROLS_MAX = 100
"""The maximum number of kinds that one credential controls."""
LIFETIME_MIN, LIFETIME_MAX = timedelta(minutes=10), timedelta(days=3650)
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
    PLANNER = "planner"
    """The user can read, and can make the dry runs that a deployer can make."""


_LESSER = {
    AccessRole.PLANNER: (AccessRole.VIEWER,),
    AccessRole.DEPLOYER: (AccessRole.VIEWER, AccessRole.PLANNER),
}


@dataclass(frozen=True, slots=True, kw_only=True)
class ProviderLogin:
    """The sign-in with an identity provider that a credential came from."""

    provider: str
    issuer: str
    sub: str
    """The provider's permanent ID of the user."""
    rule: str
    """The expression of the rule that matched."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Access:
    """A user's credential, which covers the first certificate and all its renewals.

    Each certificate contains the credential's ID, and is accepted only while the credential exists.
    """

    id: str
    name: str
    """A `USER_NAME`, or for a sign-in the provider's name, a colon and the user's name."""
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
    not_after: datetime | None = None
    """The final date, which no renewal passes."""
    stacks: tuple[str, ...] = ()
    """The stacks that it is limited to, or empty for the whole cluster."""
    login: ProviderLogin | None = None
    issued_with: str = ""
    """The ID of the issuing operator's credential, if that came from a sign-in."""

    @property
    def lifetime(self) -> timedelta:
        """The lifetime of the first certificate, or of the token."""
        return self.expiry_from(self.issued_at) - self.issued_at

    @property
    def is_final(self) -> bool:
        """True if it expires at its final date, so that a renewal would gain nothing."""
        return self.expires_at == self.not_after

    def expiry_from(self, now: datetime) -> datetime:
        """Returns the expiry of a certificate or a token that is issued at `now`."""
        return min(now + self.valid, self.not_after or now + self.valid)

    def exceeds(
        self,
        role: AccessRole,
        controls: Iterable[str],
        not_after: datetime | None,
        stacks: Collection[str] = (),
    ) -> bool:
        """Returns whether it allows anything that a credential with these limits does not."""
        # Only a deployer that is limited to stacks can run commands in tasks.
        enters_tasks = self.role is role is AccessRole.DEPLOYER and self.stacks and not stacks
        return (
            not (role in (self.role, AccessRole.OPERATOR) or self.role in _LESSER.get(role, ()))
            or bool(enters_tasks)
            or bool(stacks and not (self.stacks and set(self.stacks) <= set(stacks)))
            or not set(self.controls) <= set(controls)
            or (not_after is not None and (self.not_after is None or not_after < self.not_after))
        )

    @property
    def kept_until(self) -> datetime:
        """The time at which it is deleted. Short-lived credentials must not pile up."""
        if self.revoked:
            return self.expires_at
        retention = EXPIRED_RETENTION if self.login is None else LIFETIME_MIN
        return self.expires_at + min(self.lifetime, retention)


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


def limited_stacks(
    stacks: Iterable[str], role: AccessRole, configured: Collection[str], path: str = "stacks"
) -> tuple[str, ...]:
    """Returns the value of `Access.stacks` for the requested stacks, or raises InvalidInput."""
    found = tuple(sorted(set(stacks)))
    if found and role in (AccessRole.OPERATOR, AccessRole.BACKUP):
        message = f"requires the role deployer, planner or viewer, but the role is {role.value}"
        raise InvalidInput(message, path=path)
    for stack in found:
        if stack not in configured:
            remedy = "add it to warren_stacks, or run warren stack configure"
            raise InvalidInput(
                f"the cluster's settings have no stack {stack!r}; {remedy}", path=path
            )
    return found


def check_validity(valid: timedelta, not_after: datetime | None, now: datetime) -> None:
    """Raises InvalidInput unless a credential can be issued with this lifetime and final date."""
    if not LIFETIME_MIN <= valid <= LIFETIME_MAX:
        raise InvalidInput("must be at least 10 minutes and at most 10 years", path="valid")
    if not_after is not None and not_after <= now:
        raise InvalidInput(f"{units.format_time(not_after)} has already passed", path="not_after")


def parse_final_date(text: str) -> datetime:
    """Parses a date or a time, which is in UTC unless it has an offset. Raises InvalidInput."""
    try:
        moment = datetime.fromisoformat(text).replace(microsecond=0)
        return (moment if moment.tzinfo else moment.replace(tzinfo=UTC)).astimezone(UTC)
    except (ValueError, OverflowError):
        message = f"{text!r} is not a date such as 2027-03-01 or 2027-03-01T18:00+01:00"
        raise InvalidInput(message, path="not_after") from None


def without_replaced(accesses: Collection[Access], now: datetime) -> list[Access]:
    """Leaves out each expired credential whose user has been given a newer one."""
    by_age = sorted(accesses, key=lambda each: each.issued_at)
    newest = {each.name: each for each in by_age if not each.revoked}
    return [each for each in accesses if now < each.expires_at or newest.get(each.name) is each]


def is_revoked(name: str, accesses: Iterable[Access]) -> bool:
    """Returns whether the user is already revoked, so that another revocation changes nothing."""
    return [each.revoked for each in accesses if each.name == name] == [True]


def is_login_name(name: str) -> bool:
    """Returns whether this is the name of a user of an identity provider."""
    return ":" in name


def id_before(name: str) -> str:
    """Returns the ID that represents a user's certificates from before credential IDs existed."""
    return f"name:{name}"
