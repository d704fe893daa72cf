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
from warren.model.web_addresses import PATH_END, patterns_for, segment_prefixes


@dataclass(frozen=True, slots=True, kw_only=True)
class PathTarget:
    """A route of a host."""

    prefixes: tuple[str, ...]
    """The paths, as in `Route.prefixes`."""
    site: Site | None
    """The route's site, or None if the route is not served."""

    @property
    def is_restricted(self) -> bool:
        """True if the route restricts access. An unserved route admits no requests."""
        return self.site is None or self.site.route.route.is_restricted


@dataclass(frozen=True, slots=True, kw_only=True)
class PathGuard:
    """The handling of a request whose canonical path is below `prefix`, but whose literal path
    selects a different route.
    """

    prefix: bytes
    """The prefix in canonical form."""
    route: bytes
    """The first prefix of the route that `prefix` belongs to, in canonical form."""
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
            target = PathTarget(prefixes=route.prefixes, site=site)
            own.setdefault(route.host, []).append(target)
    for host, path in sorted(config.unserved):
        own.setdefault(host, []).append(PathTarget(prefixes=segment_prefixes(path), site=None))
    found = {}
    for host in own:
        targets: list[PathTarget] = []
        for pattern in patterns_for(host):
            taken = tuple(prefix for each in targets for prefix in each.prefixes)
            targets += (
                each
                for each in own.get(pattern, ())
                if not all(prefix.startswith(taken) for prefix in each.prefixes)
            )
        found[host] = tuple(targets)
    return found


def guards(targets: tuple[PathTarget, ...]) -> tuple[PathGuard, ...]:
    """Returns the path guards of one host. It needs none if it has one route or no restrictions."""
    if len(targets) < 2 or not any(each.is_restricted for each in targets):
        return ()
    routes: dict[bytes, bytes] = {}
    restricted: dict[bytes, list[PathTarget]] = {}
    # An exact path takes precedence over the same path of a route that matches by segments.
    for each in sorted(targets, key=lambda each: len(each.prefixes)):
        for prefix in map(canonical, each.prefixes):
            routes.setdefault(prefix, canonical(each.prefixes[0]))
            if each.is_restricted:
                restricted.setdefault(prefix, []).append(each)
    return tuple(
        _guard(prefix, route, [e for above in _prefixes(prefix) for e in restricted.get(above, ())])
        for prefix, route in sorted(routes.items())
    )


def client_ca(targets: tuple[PathTarget, ...]) -> str:
    """Returns the secret that verifies client certificates in the handshakes of one host."""
    secrets = (each.site.route.route.client_ca_secret for each in targets if each.site)
    return next(filter(None, secrets), "")


def canonical(path: str) -> bytes:
    """Decodes and lowercases the path, drops `;parameters`, and merges slashes and backslashes."""
    if path.endswith(PATH_END):
        return canonical(path.removesuffix(PATH_END)) + PATH_END.encode()
    return re.sub(rb"[/\\]+", b"/", re.sub(rb";[^/\\]*", b"", unquote_to_bytes(path).lower()))


def _prefixes(prefix: bytes) -> Iterator[bytes]:
    return (prefix[: end + 1] for end in range(len(prefix)))


def _guard(prefix: bytes, route: bytes, restricted: list[PathTarget]) -> PathGuard:
    site = restricted[0].site if len(restricted) == 1 else None
    # strip_path removes a fixed number of bytes, so it needs the literal prefix.
    if site is None or (site.route.route.strip_path and site.route.route.path != "/"):
        return PathGuard(prefix=prefix, route=route, is_needed=bool(restricted))
    return PathGuard(prefix=prefix, route=route, is_needed=True, site=site.name)
