"""Decides which routes a host can reach, and where an ambiguous path could bypass an access rule.

Applications interpret paths more leniently than edge nodes match them: `/admin;x`, `//admin`,
`/ADMIN` and `/%61dmin` can all mean `/admin`. The canonical form of a path is its most lenient
interpretation. If a path and its canonical form select the same route, so does every interpretation
in between. This module is pure, and is called when the maps are rendered.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from urllib.parse import unquote_to_bytes

from warren.model.ingress import ProxyConfig, Site
from warren.model.routes import PathMatch, Route
from warren.model.web_addresses import patterns_for

PATH_END = "/?"
"""The text that marks the end of a path in a lookup. A path cannot contain a question mark."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PathTarget:
    """A route of a host."""

    prefix: str
    """The path, as `route_prefix` returns it."""
    site: Site | None
    """The route's site, or None if the route is not served."""

    @property
    def is_restricted(self) -> bool:
        """True if the route restricts access. An unserved route admits no requests."""
        return self.site is None or self.site.route.route.is_restricted


@dataclass(frozen=True, slots=True, kw_only=True)
class PathGuard:
    """The handling of a request whose canonical path is below `prefix`, but whose literal path
    selects a route with a different prefix.
    """

    prefix: bytes
    """The prefix in canonical form."""
    is_needed: bool
    """False if no interpretation of such a path reaches a restricted route."""
    site: str = ""
    """The only restricted route that the path can reach. If empty, the request is rejected."""


def reachable(config: ProxyConfig) -> Mapping[str, tuple[PathTarget, ...]]:
    """Returns the routes of each host, followed by its wildcard and catch-all fallbacks."""
    own: dict[str, list[PathTarget]] = {}
    for site in config.sites.values():
        route = site.route.route
        if not route.takes_other_tls:
            own.setdefault(route.host, []).append(PathTarget(prefix=route_prefix(route), site=site))
    for host, path in sorted(config.unserved):
        own.setdefault(host, []).append(PathTarget(prefix=prefix_of(path), site=None))
    found = {}
    for host in own:
        targets: list[PathTarget] = []
        for pattern in patterns_for(host):
            taken = tuple(each.prefix for each in targets)
            targets += (each for each in own.get(pattern, ()) if not each.prefix.startswith(taken))
        found[host] = tuple(targets)
    return found


def guards(targets: tuple[PathTarget, ...]) -> tuple[PathGuard, ...]:
    """Returns the path guards of one host. It needs none if it has one route or no restrictions."""
    if len(targets) < 2 or not any(each.is_restricted for each in targets):
        return ()
    restricted: dict[bytes, list[PathTarget]] = {canonical(each.prefix): [] for each in targets}
    for each in targets:
        if each.is_restricted:
            restricted[canonical(each.prefix)].append(each)
    return tuple(
        _guard(prefix, [each for above in _prefixes(prefix) for each in restricted.get(above, ())])
        for prefix in sorted(restricted)
    )


def client_ca(targets: tuple[PathTarget, ...]) -> str:
    """Returns the secret that verifies client certificates in the handshakes of one host."""
    secrets = (each.site.route.route.client_ca_secret for each in targets if each.site)
    return next(filter(None, secrets), "")


def route_prefix(route: Route) -> str:
    """Returns the text that the route's paths start with, once `PATH_END` is appended to them."""
    if route.path_match is PathMatch.EXACT:
        return route.path + PATH_END
    return route.path if route.path_match is PathMatch.PREFIX else prefix_of(route.path)


def prefix_of(path: str) -> str:
    """Adds a trailing slash, so that `/api/` matches `/api/x/` but not `/apix/`."""
    return f"{path.rstrip('/')}/"


def canonical(path: str) -> bytes:
    """Decodes and lowercases the path, drops `;parameters`, and merges slashes and backslashes."""
    if path.endswith(PATH_END):
        return canonical(path.removesuffix(PATH_END)) + PATH_END.encode()
    return re.sub(rb"[/\\]+", b"/", re.sub(rb";[^/\\]*", b"", unquote_to_bytes(path).lower()))


def _prefixes(prefix: bytes) -> Iterator[bytes]:
    return (prefix[: end + 1] for end in range(len(prefix)))


def _guard(prefix: bytes, restricted: list[PathTarget]) -> PathGuard:
    site = restricted[0].site if len(restricted) == 1 else None
    # strip_path removes a fixed number of bytes, so it needs the literal prefix.
    if site is None or (site.route.route.strip_path and site.route.route.path != "/"):
        return PathGuard(prefix=prefix, is_needed=bool(restricted))
    return PathGuard(prefix=prefix, is_needed=True, site=site.name)
