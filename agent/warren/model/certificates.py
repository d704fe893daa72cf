"""Defines the ACME settings and the status of ingress certificates.

A certificate is stored as a secret in PEM format, with the chain followed by the key, and each
renewal is a new version. The types here hold its public metadata: hosts, validity and order status.
"""

from collections.abc import Collection, Sequence
from dataclasses import field
from datetime import datetime
from enum import Enum
from typing import Annotated

from warren.model.constraints import ABSOLUTE_PATH, DNS_LABEL, ONE_LINE, Domain, OrNothing, Pattern
from warren.model.field_docs import FieldDoc
from warren.model.records import dataclass
from warren.model.secrets import SecretVersion
from warren.model.web_addresses import ANY_HOST, clean_host

LETS_ENCRYPT = "https://acme-v02.api.letsencrypt.org/directory"
DNS_HOOK = "/opt/warren/venv/bin/warren-dns-hook"
"""The DNS hook that comes with Warren."""
DNS_HOOK_SETTINGS = "/etc/warren/acme-dns.json"
"""The file on each manager from which that hook reads the zones and their credentials."""
_NAMES_SHOWN = 3
_EMAIL = Pattern(r"([^@\s]+@[^@\s]+)?", "an email address")
_HTTPS = Pattern(r"(https://\S+)?", "a URL that starts with https://")
_PEM = Pattern(r"(?s)(\s*-----BEGIN CERTIFICATE-----.*)?", "a PEM certificate bundle")


@dataclass(frozen=True, slots=True, kw_only=True)
class AcmeSettings:
    """The settings for ordering certificates from an ACME CA. Ordering requires `email`."""

    email: Annotated[
        str,
        _EMAIL,
        FieldDoc("email address of the ACME account; setting it accepts the CA's terms of service"),
    ] = ""
    directory: Annotated[
        str, _HTTPS, FieldDoc("URL of the ACME directory; defaults to Let's Encrypt")
    ] = ""
    ca: Annotated[str, _PEM, FieldDoc("PEM CA certificates for verifying the ACME server")] = ""
    binding_secret: Annotated[
        str,
        OrNothing(DNS_LABEL),
        FieldDoc("secret that contains `KEY_ID HMAC_KEY` for external account binding"),
    ] = ""
    dns_hook: Annotated[
        str,
        ABSOLUTE_PATH,
        FieldDoc(
            "DNS-01 hook on the managers, run as `HOOK set|unset NAME VALUE`; required for "
            "wildcards and dns_zones"
        ),
    ] = ""
    profile: Annotated[
        str, ONE_LINE, FieldDoc("name of the ACME certificate profile to request")
    ] = ""
    dns_zones: Annotated[
        tuple[Annotated[str, Domain()], ...],
        FieldDoc("domains whose hosts are validated with DNS-01 instead of HTTP-01"),
    ] = ()
    wildcards: Annotated[
        tuple[Annotated[str, Domain(wildcard=True)], ...],
        FieldDoc("wildcard certificates to order; the routes that they cover order none"),
    ] = ()

    def __post_init__(self) -> None:
        """Normalizes the names, so that they compare equal to the hosts of routes."""
        object.__setattr__(self, "dns_zones", tuple(map(clean_host, self.dns_zones)))
        object.__setattr__(self, "wildcards", tuple(map(clean_host, self.wildcards)))

    @property
    def directory_url(self) -> str:
        """The effective directory URL."""
        return self.directory or LETS_ENCRYPT

    def uses_dns(self, host: str) -> bool:
        """Returns True if the host is validated with DNS-01, and False for HTTP-01."""
        return host.startswith("*.") or any(is_in_zone(host, zone) for zone in self.dns_zones)


class CertificateState(Enum):
    """The state of the latest order. An earlier certificate is still served in every state."""

    WANTED = "wanted"
    ORDERED = "ordered"
    ISSUED = "issued"
    FAILED = "failed"
    """The CA rejected the order or did not respond; `reason` has the details."""
    OWN = "own"
    """A user or a peered cluster provides the certificate, so it is never ordered."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CertificateOrder:
    """An ACME order in progress, which any later leader can continue."""

    url: str
    key: SecretVersion
    """The private key of the new certificate, encrypted as the next version of its secret."""
    directory: str = ""
    """URL of the ACME directory where the order was placed; empty if that was not recorded."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CertificateFacts:
    """The metadata read from a certificate."""

    names: tuple[str, ...] = ()
    not_before: datetime
    not_after: datetime
    identifier: str = ""
    """The certificate's identifier for ACME Renewal Information (RFC 9773, 4.1)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RenewalWindow:
    """The period in which the CA suggests renewing a certificate (RFC 9773)."""

    start: datetime
    end: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class Certificate:
    """The cluster's record of a certificate. Written by the leader."""

    secret: str
    """The name of the secret that holds the certificate."""
    host: str = ""
    """The host that it is ordered for, or empty if the user provided it."""
    version: int = 0
    """The log index of the last change."""
    state: CertificateState = CertificateState.WANTED
    since: datetime
    number: int = 0
    """The version of the secret that `facts` describes, or 0 if there is none yet."""
    facts: CertificateFacts | None = None
    order: CertificateOrder | None = None
    thumbprint: str = ""
    """The thumbprint of the ordering account's key, which ingress nodes use to answer
    challenges.
    """
    failures: int = 0
    """The number of consecutive failures."""
    reason: str = ""
    """The one-line reason why the certificate cannot be obtained or used."""
    window: RenewalWindow | None = None
    warned: bool = False
    """True if the expiry warning has been issued."""
    unneeded_since: datetime | None = None
    """The time since which no route has needed the certificate."""
    directory: str = ""
    """URL of the ACME directory that issued `facts`; empty if that was not recorded."""
    retry_after: datetime | None = None
    """The time before which the CA asked not to be contacted again, after the last failure."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CertificateView:
    """A certificate as it is shown to users."""

    secret: str
    hosts: tuple[str, ...] = ()
    """The hosts that the certificate is ordered for or covers."""
    state: CertificateState = CertificateState.WANTED
    expires_at: datetime | None = None
    renews_at: datetime | None = None
    reason: str = ""
    routes: tuple[str, ...] = field(default=())
    """The routes that use the certificate."""
    from_: str = ""
    """The peer that the certificate is imported from, and that renews it. Its state is OWN."""
    issuer: str = ""
    """The name of the CA that signed it. It is empty while the manager is locked."""
    expiring: bool = False
    """True if the certificate expires soon or has expired."""
    challenge: str = ""
    """`http-01` or `dns-01` for the next order, or empty if the cluster does not order it."""


def is_in_zone(name: str, zone: str) -> bool:
    """Returns True if the name is the zone's own, or is below it."""
    return f".{name}".endswith(f".{zone}")


def covers(names: Collection[str], host: str) -> bool:
    """Returns True if a certificate for `names` is valid for the host or wildcard.

    Any certificate is valid for a catch-all route.
    """
    if host == ANY_HOST:
        return True
    parent = host.partition(".")[2]
    return host in names or (not host.startswith("*.") and f"*.{parent}" in names)


def summarize_names(names: Sequence[str]) -> str:
    """Lists names for a table or a message: `a, b, c and 249 more`."""
    shown, more = ", ".join(names[:_NAMES_SHOWN]), len(names) - _NAMES_SHOWN
    return f"{shown} and {more} more" if more > 0 else shown
