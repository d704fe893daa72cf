"""Renders the frontend rules and maps that select a site by host and path, into `txn.to`.

On a host where the choice of route affects access control, the path is also matched in its
canonical form (`hosts.py`). A request is rewritten or rejected only if the two matches disagree, or
if it has dot segments.
"""

from collections.abc import Iterator, Mapping

from warren.drivers.edge import hosts, replies
from warren.drivers.haproxy.syntax import NOTHING, host_lookup, map_file, set_parent
from warren.model.ingress import ProxyConfig, Site
from warren.model.routes import RouteTls
from warren.model.web_addresses import ANY_HOST, PATH_END, segment_prefixes

UNSERVED = "unserved"
"""The backend for routes that are not served."""
PASSTHROUGH = "passthrough"
"""The backend for HTTP requests to a route that accepts only TLS connections."""

_CANONICAL = (
    r"""'path,regsub("%(?![0-9a-f]{2})",%25,gi),url_dec,lower,"""
    r"""regsub(";[^/\\\\]*",,g),regsub("[/\\\\]+",/,g)'"""
)
_AMBIGUOUS_PATH = r"'(?i)[^!-~]|#|%00|(;|%3b)[^/]*(%2f|%5c|\\)'"
"""The pattern for paths that have no single canonical form."""
_NORMALIZERS = (
    "percent-decode-unreserved strict",
    "path-merge-slashes",
    "path-strip-dot",
    "path-strip-dotdot full",
)
"""The URI normalizers. Without `strict` and `full`, adding a condition makes HAProxy apply a
different normalizer (haproxy/haproxy#3493).
"""
_DOTS = r"{ var(txn.canonical) -m reg '/\.\.?(/|$)' }"
_DISAGREES = (
    "{ var(txn.wanted) -m sub : } !{ var(txn.wanted),field(1,:),strcmp(txn.selected) eq 0 }"
    f" !{{ var(txn.to) -m str {UNSERVED} }}"
)
_REJECT = replies.respond(
    400, "The path is ambiguous: it can be read as a path of a restricted route.", {}
)


class Routing:
    """The routing rules and maps of one config."""

    def __init__(self, config: ProxyConfig) -> None:
        self._served = config
        self.reachable = hosts.reachable(config)
        self._guards = {host: hosts.guards(each) for host, each in self.reachable.items()}
        self._is_guarded = any(self._guards.values())
        self._has_wildcards = any(host.startswith("*.") for host in self.reachable)

    def rules(self) -> Iterator[str]:
        """Returns the rules that set `txn.path` and `txn.to`. They require `txn.host`."""
        if self._has_wildcards or self._is_guarded or self._served.ca_bundles:
            yield set_parent("http-request")
        yield from self._select("")
        if self._is_guarded:
            yield from self._guard_rules()

    def maps(self) -> Mapping[str, str]:
        """Returns the maps that the rules read, by file name."""
        config = self._served
        routes = [
            (site.route.route.host, site.route.route.prefixes, target(site))
            for site in config.sites.values()
            if not site.route.route.takes_other_tls
        ]
        routes += (
            (host, segment_prefixes(path), UNSERVED) for host, path in sorted(config.unserved)
        )
        entries = ((host + each, to) for host, prefixes, to in routes for each in prefixes)
        found = {"routes.map": map_file(entries)}
        if not self._is_guarded:
            return found
        return found | {
            "guarded.map": map_file(
                (host, host if guards else NOTHING) for host, guards in self._guards.items()
            ),
            # Decoded paths can contain any byte, so these maps store them in hexadecimal.
            "guards.map": map_file(
                (_hex(host.encode() + guard.prefix), _guard_value(guard))
                for host, guards in self._guards.items()
                for guard in guards
            ),
            "prefixes.map": map_file(
                (to, _hex(hosts.canonical(prefixes[0]))) for _, prefixes, to in routes
            ),
        }

    def _select(self, condition: str) -> Iterator[str]:
        when = f" if {condition}" if condition else ""
        lookup = f"concat(,txn.path,{PATH_END}),map_beg(routes.map)"
        otherwise = f"if {condition} !{{ var(txn.to) -m found }}"
        yield f"http-request set-var(txn.path) path{when}"
        yield f"http-request set-var(txn.to) var(txn.host),{lookup}{when}"
        if self._has_wildcards:
            yield f"http-request set-var(txn.to) str(*.),concat(,txn.parent),{lookup} {otherwise}"
        if ANY_HOST in self.reachable:
            yield f"http-request set-var(txn.to) str(*),{lookup} {otherwise}"

    def _guard_rules(self) -> Iterator[str]:
        yield from host_lookup("http-request", "txn.guard", "guarded.map")
        yield f"http-request unset-var(txn.guard) if {{ var(txn.guard) -m str -- {NOTHING} }}"
        yield "acl guarded var(txn.guard) -m found"
        yield "acl rewritten var(txn.rewritten) -m found"
        yield (
            f"{_REJECT} if guarded !{{ url -m reg -i ^(https?://[^/]*)?/ }}"
            f" || guarded {{ path -m reg {_AMBIGUOUS_PATH} }}"
        )
        # Symfony and IIS take the path from these headers.
        yield "http-request del-header '(?i)^x.(original|rewrite).url$' -m reg if guarded"
        yield from _compare("guarded")
        yield f"http-request set-var(txn.rewritten) bool(1) if guarded {_DOTS} || {_DISAGREES}"
        yield from (f"http-request normalize-uri {name} if rewritten" for name in _NORMALIZERS)
        yield "http-request unset-var(txn.to) if rewritten"
        yield "http-request unset-var(txn.wanted) if rewritten"
        yield from self._select("rewritten")
        yield from _compare("rewritten")
        yield f"{_REJECT} if rewritten {_DOTS} || {{ var(txn.wanted) -m end : }} {_DISAGREES}"
        yield f"http-request set-var(txn.to) var(txn.wanted),field(2,:) if rewritten {_DISAGREES}"


def target(site: Site) -> str:
    """Returns the backend that receives the site's HTTP requests."""
    return PASSTHROUGH if site.route.route.tls is RouteTls.PASSTHROUGH else site.name


def _compare(condition: str) -> Iterator[str]:
    """Looks up the prefix that the canonical path selects, and the selected route's prefix."""
    yield f"http-request set-var(txn.canonical) {_CANONICAL} if {condition}"
    yield (
        "http-request set-var(txn.wanted)"
        f" var(txn.guard),concat(,txn.canonical,{PATH_END}),hex,map_beg(guards.map)"
        f" if {condition}"
    )
    yield (
        "http-request set-var(txn.selected)"
        f" var(txn.to,{NOTHING}),map(prefixes.map,{NOTHING}) if {condition}"
    )


def _guard_value(guard: hosts.PathGuard) -> str:
    return f"{_hex(guard.route)}:{guard.site}" if guard.is_needed else NOTHING


def _hex(data: bytes) -> str:
    return data.hex().upper()
