"""Defines the OpenID Connect providers whose tokens are exchanged for short credentials."""

import base64
import hashlib
import re
from collections.abc import Iterable
from contextlib import suppress
from datetime import datetime, timedelta
from ipaddress import ip_address
from typing import Annotated
from urllib.parse import urlsplit

from warren.model.accesses import LIFETIME_MIN, Access, AccessRole
from warren.model.constraints import STACK, DurationRange, MaxSize, NotEmpty, Pattern
from warren.model.records import dataclass

_NAME = Pattern(
    r"[a-z0-9]([a-z0-9-]{0,18}[a-z0-9])?",
    "a provider name (1 to 20 lowercase letters, digits or inner hyphens)",
)
_SCOPE = Pattern(r"[!#-\[\]-~]{1,200}", "one scope; write several as a list")


@dataclass(frozen=True, slots=True, kw_only=True)
class LoginRule:
    """The permissions of the users whose claims satisfy an expression."""

    when: Annotated[str, NotEmpty(), MaxSize(4096)]
    """A CEL expression with the variable `claims`."""
    role: AccessRole
    stacks: tuple[Annotated[str, STACK], ...] = ()
    """The stacks that the credential is limited to, or empty for the whole cluster."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IdentityProvider:
    """One entry of the `identity_providers` key of the cluster settings."""

    name: Annotated[str, _NAME]
    """The prefix of its users' names."""
    issuer: Annotated[str, MaxSize(2048)]
    client_id: Annotated[str, MaxSize(255)] = ""
    """The public client with which people sign in."""
    audience: Annotated[str, MaxSize(255)] = ""
    """The audience of the tokens of pipelines."""
    scopes: tuple[Annotated[str, _SCOPE], ...] = ()
    """The scopes to request in addition to `openid`."""
    user_claim: Annotated[str, MaxSize(255)] = ""
    """The claim with the user's name, or empty for `sub`."""
    valid: Annotated[timedelta, DurationRange(LIFETIME_MIN, timedelta(days=1))] = timedelta()
    """The lifetime of its credentials, or 0 for the default."""
    ca_certificate: Annotated[str, MaxSize(32 * 2**10)] = ""
    """The PEM of the CAs to trust instead of the host's."""
    rules: tuple[LoginRule, ...] = ()
    """The first rule that matches applies. A token that matches none is denied."""

    @property
    def audiences(self) -> tuple[str, ...]:
        """The values of which a token's `aud` must contain one."""
        return tuple(dict.fromkeys(filter(None, (self.client_id, self.audience))))

    @property
    def lifetime(self) -> timedelta:
        """The lifetime of its credentials."""
        return self.valid or timedelta(hours=8 if self.client_id else 1)


@dataclass(frozen=True, slots=True, kw_only=True)
class UsedToken:
    """An ID token that has been exchanged, and must not be accepted again."""

    digest: str
    kept_until: datetime
    """The time by which every manager refuses the token as expired."""


def is_withdrawn(access: Access, providers: Iterable[IdentityProvider]) -> bool:
    """Returns whether the provider or the rule that granted a credential is gone or has changed.

    The claims are not stored, so the other rules cannot be evaluated again.
    """
    login = access.login
    return login is not None and not any(
        (rule.when, rule.role, set(rule.stacks)) == (login.rule, access.role, set(access.stacks))
        for provider in providers
        if (provider.name, provider.issuer) == (login.provider, login.issuer)
        for rule in provider.rules
    )


def authorization_parameters(scopes: Iterable[str], verifier: str) -> dict[str, str]:
    """Returns the scope and the PKCE challenge (RFC 7636) of an authorization request."""
    challenge = base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest())
    return {
        "scope": " ".join(dict.fromkeys(("openid", *scopes))),
        "code_challenge": challenge.decode().rstrip("="),
        "code_challenge_method": "S256",
    }


def url_problem(url: str) -> str:
    """Returns why a provider must not have this URL, or an empty string."""
    try:
        parts = urlsplit(url)
        host, port = parts.hostname or "", parts.port
        host.encode("idna")
    except ValueError:
        return "has an invalid host or port"
    if parts.scheme != "https" and not (parts.scheme == "http" and is_loopback(host)):
        return "must start with https://; only a loopback address may use http://"
    if not re.fullmatch(r"[!-~]+", url) or "@" in parts.netloc:
        return "must be ASCII without spaces, a user name or a password"
    return "" if host and port != 0 else "has an invalid host or port"


def is_loopback(host: str) -> bool:
    """Returns whether a URL's host is this machine, the only one that may be used without TLS."""
    with suppress(ValueError):
        return ip_address(host).is_loopback
    return host == "localhost"
