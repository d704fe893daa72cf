"""Certificates of the HTTP ingress: how the cluster gets them, and what it knows of each.

A certificate is a secret: PEM, the chain and then its key; its versions are its renewals. What is
here is no secret: for whom it is, until when it is good, and how far its next order has come.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from enum import Enum
from typing import Annotated

from warren.model.constraints import DNS_LABEL, ONE_LINE, WHOLE_PATH, OrNothing, Pattern
from warren.model.meanings import Meaning
from warren.model.secrets import SecretVersion
from warren.model.web_addresses import ANY_HOST

LETS_ENCRYPT = "https://acme-v02.api.letsencrypt.org/directory"
_NAMES_SHOWN = 3
_EMAIL = Pattern(r"([^@\s]+@[^@\s]+)?", "an e-mail address")
_HTTPS = Pattern(r"(https://\S+)?", "an address that begins with https://")
_PEM = Pattern(r"(?s)(\s*-----BEGIN CERTIFICATE-----.*)?", "the text of certificates (PEM)")


@dataclass(frozen=True, slots=True, kw_only=True)
class AcmeSettings:
    """The authority that certificates are ordered from. Without `email` none are ordered."""

    email: Annotated[
        str, _EMAIL, Meaning("of the account; who gives it accepts the authority's terms")
    ] = ""
    directory: Annotated[
        str, _HTTPS, Meaning("address of the authority's directory; by default Let's Encrypt")
    ] = ""
    ca: Annotated[
        str, _PEM, Meaning("certificates, as PEM, by which the authority's server is known")
    ] = ""
    binding_secret: Annotated[
        str,
        OrNothing(DNS_LABEL),
        Meaning("secret with `KEY_ID HMAC_KEY`, which binds the account to one at the authority"),
    ] = ""
    dns_hook: Annotated[
        str,
        WHOLE_PATH,
        Meaning("program on managers, run as `HOOK set|unset NAME VALUE`; wildcards need it"),
    ] = ""
    profile: Annotated[str, ONE_LINE, Meaning("what the authority calls a kind of certificate")] = (
        ""
    )

    @property
    def directory_url(self) -> str:
        """The directory that is used, with the default filled in."""
        return self.directory or LETS_ENCRYPT


class CertificateState(Enum):
    """How far the newest order is. What was issued before is served in any of them."""

    WANTED = "wanted"
    ORDERED = "ordered"
    ISSUED = "issued"
    FAILED = "failed"
    """The authority refused, or did not answer; `reason` says why."""
    OWN = "own"
    """The user's: never ordered."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CertificateOrder:
    """An order at the authority. Any leader goes on with it."""

    url: str
    key: SecretVersion
    """Private key of the certificate to be, sealed as the next version of its secret is."""
    directory: str = ""
    """URL of the ACME directory where the order was placed; empty if that was not recorded."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CertificateFacts:
    """What a certificate says."""

    names: tuple[str, ...] = ()
    not_before: datetime
    not_after: datetime
    identifier: str = ""
    """As authorities that say when to renew call it (RFC 9773, 4.1)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RenewalWindow:
    """When the authority would have a certificate renewed (RFC 9773)."""

    start: datetime
    end: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class Certificate:
    """What the cluster knows of one. Written by the leader."""

    secret: str
    """That holds it."""
    host: str = ""
    """That it is ordered for; empty: it is the user's own."""
    version: int = 0
    """Log index of the last change."""
    state: CertificateState = CertificateState.WANTED
    since: datetime
    number: int = 0
    """Version of the secret that `facts` are of; 0: there was none yet."""
    facts: CertificateFacts | None = None
    order: CertificateOrder | None = None
    thumbprint: str = ""
    """Of the key of the account that ordered it: edge nodes prove with it that the host is ours."""
    failures: int = 0
    """In a row."""
    reason: str = ""
    """Why it cannot be had or used, in one line."""
    window: RenewalWindow | None = None
    warned: bool = False
    """That it expires soon was told."""
    unneeded_since: datetime | None = None
    """No route needs it."""
    directory: str = ""
    """URL of the ACME directory that issued `facts`; empty if that was not recorded."""
    retry_after: datetime | None = None
    """The CA asked, with the last failure, not to be contacted again before this time."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CertificateView:
    """A certificate as users see it."""

    secret: str
    hosts: tuple[str, ...] = ()
    """That it is ordered for, or that it has."""
    state: CertificateState = CertificateState.WANTED
    expires_at: datetime | None = None
    renews_at: datetime | None = None
    reason: str = ""
    routes: tuple[str, ...] = field(default=())
    """That are served with it."""


def covers(names: Collection[str], host: str) -> bool:
    """A certificate for these is good for the host, or for all hosts of the wildcard. Any
    certificate is good for a catch-all route."""
    if host == ANY_HOST:
        return True
    parent = host.partition(".")[2]
    return host in names or (not host.startswith("*.") and f"*.{parent}" in names)


def shortened(names: Sequence[str]) -> str:
    """Lists names for a table or a message: `a, b, c and 249 more`."""
    shown, more = ", ".join(names[:_NAMES_SHOWN]), len(names) - _NAMES_SHOWN
    return f"{shown} and {more} more" if more > 0 else shown
