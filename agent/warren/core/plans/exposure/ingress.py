"""Compares which route serves each request, and whom that route admits.

The routes are those of the edge table. A path that loses its route is compared with the route that
takes it over: one with a shorter path, a wildcard or the catch-all.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from warren.core.assignments import edge_tables
from warren.core.plans.exposure.network import ANYWHERE, Exposure, live_spec, new_peers, wider
from warren.model.edges import EdgeRoute
from warren.model.records import replace
from warren.model.routes import ForwardAuth, Route, RouteTls
from warren.model.secrets import FileKind
from warren.model.web_addresses import patterns_for
from warren.state import maps, references, routes
from warren.state.cluster import ClusterState

_Table = defaultdict[str, dict[str, EdgeRoute]]
"""The routes by host, and by each of their `prefixes`."""
_TLS = ""
"""Stands for a path in the lookup of a connection that is passed through."""
_GUARDS = {
    "users_secret": "basic auth",
    "client_ca_secret": "mutual TLS",
    "forward_auth": "forward auth",
}


def between(
    before: ClusterState, after: ClusterState, changed: Sequence[str]
) -> Iterator[Exposure]:
    """Yields the new requests. `changed` has the services whose spec differs."""
    hosts = sorted({route.host for route in _affected_routes(before, after, changed)})
    if not hosts:
        return
    # Only the indexes of `before` are up to date, so the changed objects are added to its lookups.
    services, standalone = set(changed), set(maps.changed_keys(before.routes, after.routes))
    for pattern in {each for host in hosts for each in patterns_for(host)}:
        services.update(before.services_at_host(pattern))
        standalone.update(before.standalone_routes().by_tls_host.get(pattern, ()))
    old_table = _table(edge_tables.held_by(before, services, standalone))
    new_table = _table(edge_tables.held_by(after, services, standalone))
    peers = new_peers(before, after)
    for host in hosts:
        for old, new in _pairs(old_table, new_table, patterns_for(host)):
            known = set(old.route.tls_export_to) - peers if old is not None else set()
            for peer in sorted(set(new.route.tls_export_to) - known):
                text = f"the peered cluster {peer} can now read the TLS key of {new.route.host}"
                yield Exposure(text, (new.id,))
            # A request that a wildcard serves before and after is compared under that wildcard.
            if not new.redirect and (old is None or host in (old.route.host, new.route.host)):
                yield from _compare(before, after, host, old, new)


def _affected_routes(
    before: ClusterState, after: ClusterState, changed: Sequence[str]
) -> Iterator[Route]:
    """Yields the routes that changed, and those that name a service or a secret that did."""
    standalone = set(maps.changed_keys(before.routes, after.routes))
    for name in (*changed, *maps.changed_keys(before.imports, after.imports)):
        old, new = live_spec(before, name), live_spec(after, name)
        if old is None or new is None or (old.ports, old.routes) != (new.ports, new.routes):
            others = (live_spec(before, each) for each in before.services_authenticated_by(name))
            yield from (route for spec in (old, new, *others) if spec for route in spec.routes)
            index = before.standalone_routes()
            standalone.update(index.by_service.get(name, ()), index.by_auth.get(name, ()))
    for state in (before, after):
        yield from (state.routes[name].spec for name in standalone if name in state.routes)
    secrets = set(filter(before.secrets.get, maps.changed_keys(before.secrets, after.secrets)))
    if (peers := new_peers(before, after)) or secrets:
        for route in (each.route for each in routes.all_routes(after)):
            if secrets.intersection(routes.secrets_of(route)) or peers & {*route.tls_export_to}:
                yield route


def _table(served: Iterable[EdgeRoute]) -> _Table:
    table: _Table = defaultdict(dict)
    for each in served:
        prefixes = (_TLS,) if each.route.tls is RouteTls.PASSTHROUGH else each.route.prefixes
        table[each.route.host].update(dict.fromkeys(prefixes, each))
    return table


def _pairs(
    old_table: _Table, new_table: _Table, patterns: Sequence[str]
) -> Iterable[tuple[EdgeRoute | None, EdgeRoute]]:
    """Returns the routes that serve a host's requests before and after, without repetitions."""
    pairs = {}
    # All paths that have the same longest prefix get the same routes.
    for path in sorted({p for host in patterns for p in (*old_table[host], *new_table[host])}):
        if (new := _serving(new_table, patterns, path)) is not None:
            old = _serving(old_table, patterns, path)
            pairs[old and old.id, new.id] = old, new
    return pairs.values()


def _serving(table: _Table, patterns: Sequence[str], path: str) -> EdgeRoute | None:
    """Returns the route with the longest prefix, for the first host pattern that has one."""
    for own in (table[host] for host in patterns):
        if path == _TLS and own:
            return own.get(_TLS)
        for end in range(len(path), 0, -1):
            if path[:end] in own:
                return own[path[:end]]
        if _TLS in own:
            return None
    return None


def _compare(
    before: ClusterState, after: ClusterState, host: str, old: EdgeRoute | None, new: EdgeRoute
) -> Iterator[Exposure]:
    route, both = new.route, (new.id, old.id) if old is not None else (new.id,)
    path = max(route.path, old.route.path if old is not None else "", key=len)
    subject = f"{host}{path} of {new.service}"
    if old is None or _backend(old) != _backend(new) or _gains_auth_service(before, after, old):
        guards = " and ".join(noun for key, noun in _GUARDS.items() if getattr(route, key))
        clients = wider((), route.allow or ANYWHERE) + (guards and f", behind {guards}")
        is_own = (host, path) == (route.host, route.path)
        yield Exposure(f"{subject} becomes reachable from {clients}", both[:1] if is_own else both)
    else:
        for change in _weakened(before, after, old.route, route):
            yield Exposure(f"{subject} {change}", both)


def _backend(each: EdgeRoute) -> tuple[str, int, str]:
    """Returns what receives the requests, and the part of their path that it does not see."""
    stripped = each.route.path if each.route.strip_path else "/"
    return "" if each.redirect else each.service, each.target, stripped


def _gains_auth_service(before: ClusterState, after: ClusterState, old: EdgeRoute) -> bool:
    """Returns whether the route refused everyone because its authentication service was missing."""
    if (auth := old.route.forward_auth) is None:
        return False
    had, has = (live_spec(s, auth.service) or s.imports.get(auth.service) for s in (before, after))
    return bool(has and not had)


def _weakened(before: ClusterState, after: ClusterState, old: Route, new: Route) -> Iterator[str]:
    if old.allow and (clients := wider(old.allow, new.allow or ANYWHERE)):
        yield f"becomes reachable from {clients}" if new.allow else "loses its allow list"
    for key, noun in _GUARDS.items():
        was, now = getattr(old, key), getattr(new, key)
        if was and not now:
            yield f"loses {noun}"
        elif was and not _is_same_guard(before, after, was, now):
            yield f"may admit other clients, because its {noun} changes"
    if new.allow_preflight and not old.allow_preflight and (old.users_secret or old.forward_auth):
        yield "admits CORS preflight requests without authentication"
    if old.terminates_tls and new.tls is RouteTls.OFF:
        yield "loses TLS"


def _is_same_guard(
    before: ClusterState, after: ClusterState, old: str | ForwardAuth, new: str | ForwardAuth
) -> bool:
    if isinstance(old, ForwardAuth) and isinstance(new, ForwardAuth):
        # Clients can forge a header that is no longer taken from the authentication service.
        keeps_headers = {*map(str.lower, old.headers)} <= {*map(str.lower, new.headers)}
        return keeps_headers and replace(old, headers=new.headers, sign_in=new.sign_in) == new
    numbers = {references.newest_number(s, FileKind.SECRET, str(old)) for s in (before, after)}
    return old == new and len(numbers) == 1
