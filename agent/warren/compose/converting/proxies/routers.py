"""The routing rules of a proxy, in a form that does not depend on the kind of proxy."""

from collections.abc import Iterable
from dataclasses import field
from ipaddress import IPv4Network, IPv6Network, ip_network
from typing import Any

from warren.core.edge import passwords
from warren.model.records import dataclass
from warren.model.web_addresses import ANY_HOST, patterns_for

RESTRICTIONS = ("allow", "users_secret", "forward_auth")
"""The route keys that restrict access."""
LOOPBACK = ("127.0.0.0/8", "::1/128")
LOOPBACK_NOTE = "admits only clients on an edge node itself, as the proxy is on loopback"


class Unconvertible(Exception):
    """A router cannot become a route. The message says why, and never contains a credential."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Match:
    """The requests that one alternative of a rule selects."""

    host: str = ANY_HOST
    is_partial_host: bool = False
    """True if the rule's pattern admits only some of the names that the wildcard in `host` does."""
    path: str = "/"
    """A prefix of the path, which can end within a segment."""
    is_exact: bool = False
    """True if longer paths do not match."""
    excluded: tuple[str, ...] = ()
    """The prefixes of the paths that do not match."""
    clients: tuple[str, ...] = ()

    def includes(self, host: str, path: str) -> bool:
        """Returns True if the host and the path match, whatever `excluded` and `clients` say."""
        is_path = path == self.path if self.is_exact else path.startswith(self.path)
        return is_path and self.host in patterns_for(host)


@dataclass(slots=True, kw_only=True)
class Router:
    """A rule that sends requests to a service. It is filled in while its options are read."""

    title: str
    """The name in messages, such as `router web`."""
    source: str
    """The path of the Compose key that defines it."""
    service: str
    """The key of the Compose service that receives the requests."""
    matches: list[Match] = field(default_factory=list)
    port: int = 0
    published: list[dict[str, Any]] = field(default_factory=list)
    """The ports to publish instead of a route, for a router of plain TCP or UDP."""
    serves_http: bool = True
    serves_https: bool = False
    is_redirect: bool = False
    """True if it only redirects HTTP requests to HTTPS."""
    priority: int = 0
    """The router with the highest priority gets a request. 0 means that the longest path wins."""
    options: dict[str, Any] = field(default_factory=dict)
    """The route keys other than the address and the port."""
    stripped: list[str] = field(default_factory=list)
    """The prefixes to remove from the path."""
    users: str = field(default="", repr=False)
    """The content of the secret in `users_secret`."""
    auth_service: str = ""
    """The key of the Compose service in `forward_auth`."""
    notes: list[str] = field(default_factory=list)
    is_diverted: bool = False
    """True if the proxy redirects or rewrites requests in a way that the route does not."""
    is_guard: bool = False
    """True if it may keep clients from paths that another router would send to the service."""
    refusal: str = ""

    @property
    def is_secure(self) -> bool:
        """True if it receives HTTPS requests."""
        return self.serves_https and not self.is_redirect

    def redirect_to_https(self) -> None:
        """Stops serving plain HTTP."""
        self.is_redirect |= not self.serves_https
        self.serves_http, self.serves_https = False, True

    def allow(self, networks: Iterable[str]) -> None:
        """Restricts the clients to these networks, in addition to earlier restrictions."""
        self.options["allow"] = intersection(self.options.get("allow"), networks)

    def require_users(self, secret: str, lines: Iterable[str]) -> None:
        """Requires basic auth with these lines of an htpasswd file."""
        text = "".join(f"{line.strip()}\n" for line in lines if line.strip())
        if self.users and self.users != text:
            raise Unconvertible("it requires basic auth twice")
        users = passwords.parse(secret, 0, text.encode())
        if users.problem:
            problem = users.problem.replace(f" of secret {secret}", " of its basic auth users", 1)
            raise Unconvertible(f"{problem}, and write each $ as $$ in a Compose file")
        # Warren would take anything else for a password, but the proxy does not.
        if not users.hashes or len(users.sums) != len(users.hashes):
            raise Unconvertible(
                "a basic auth user has no password hash: create one with htpasswd -nB, and write "
                "each $ as $$ in a Compose file"
            )
        self.options["users_secret"], self.users = secret, text

    def set_header(self, key: str, name: str, value: str | None) -> None:
        """Sets one of `request_headers` or `response_headers`."""
        self.options.setdefault(key, {})[name.title()] = value


def intersection(known: Iterable[str] | None, networks: Iterable[str]) -> list[str]:
    """Returns the networks whose addresses are in both lists. None stands for all addresses."""
    found = [_network(each) for each in networks]
    if known is not None:
        pairs = ((one, _network(other)) for other in known for one in found)
        found = [
            one if one.prefixlen > other.prefixlen else other
            for one, other in pairs
            if one.version == other.version and one.overlaps(other)
        ]
    if not found:
        raise Unconvertible("its IP allowlist admits no client")
    return list(dict.fromkeys(map(str, found)))


def _network(text: str) -> IPv4Network | IPv6Network:
    try:
        return ip_network(text, strict=False)
    except ValueError:
        raise Unconvertible(f"{text!r} in its IP allowlist is not an address or network") from None
