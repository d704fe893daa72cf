"""Decides what peers tell each other about a host name that leads to both clusters.

The CA may send its challenge to either cluster. One cluster therefore orders the certificate and
lists its account's thumbprint in the catalog. The other answers with that thumbprint, but only for
the hosts whose routes name the peer in `tls_from`.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from warren.core.certificates import requirements, sharing
from warren.core.certificates.sharing import NOT_SHARED, Sharing
from warren.model.routes import Route, StoredRoute
from warren.model.secrets import FileKind
from warren.model.services import Service
from warren.state.cluster import ClusterState

ORDERED_HOSTS_MAX = 200
"""The number of hosts that a catalog lists. They serve only for warnings."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _PublicNames:
    """The hosts that concern peers, and the objects that they were derived from."""

    services: Mapping[str, Service] = field(default_factory=dict)
    routes: Mapping[str, StoredRoute] = field(default_factory=dict)
    shared: Mapping[str, Sharing] = field(default_factory=dict)
    ordered: Mapping[str, set[str]] = field(default_factory=dict)
    """The hosts with automatic certificates that each peer may know of."""


def ordered_hosts(state: ClusterState, peering: str) -> tuple[str, ...]:
    """Returns the hosts that this cluster orders certificates for, as far as the peer may know.

    These are the hosts of the services and of the certificates that are exported to it.
    """
    return tuple(sorted(_public_names(state).ordered.get(peering, ())))[:ORDERED_HOSTS_MAX]


def certificate_importers(state: ClusterState) -> set[str]:
    """Returns the peers that a certificate is exported to, also before its secret exists."""
    return {name for each in _public_names(state).shared.values() for name in each.export_to}


def thumbprint_for(state: ClusterState, peering: str) -> str:
    """Returns this cluster's ACME thumbprint if it exports a certificate to the peer, or ""."""
    return requirements.thumbprint(state) if peering in certificate_importers(state) else ""


def peer_thumbprint(state: ClusterState, route: Route) -> str:
    """Returns the thumbprint of the peer that orders the route's certificate, or ""."""
    peering = state.peerings.get(route.tls_from)
    if peering is None or peering.catalog is None or peering.spec.paused:
        return ""
    return peering.catalog.acme_thumbprint


def problems(state: ClusterState, route: Route, service: str) -> Iterator[str]:
    """Yields the reasons why this cluster and its peers disagree on the route's certificate."""
    if not state.peerings and not route.tls_from and not route.tls_export_to:
        return
    for name in route.tls_export_to:
        if name not in state.peerings:
            yield f"tls_export_to: peering {name} not found"
    if route.tls_from:
        if problem := _import_problem(state, route):
            yield f"tls_from: {problem}"
    elif _is_automatic(route):
        for name in _other_orderers(state, route, service):
            yield (
                f"{name} also orders a certificate for {route.host}, so the CA's challenges can "
                "fail in both clusters: set tls_export_to in one, and tls_from in the other"
            )


def _import_problem(state: ClusterState, route: Route) -> str:
    name, secret = route.tls_from, requirements.secret_for_route(route)
    if conflict := sharing.name_conflict(state, secret, route.host):
        return conflict
    peering = state.peerings.get(name)
    if peering is None:
        return f"peering {name} not found"
    catalog = peering.catalog
    if catalog is None:
        return f"{name} has not connected yet"
    if peering.spec.paused:
        return f"the peering with {name} is paused, so the certificate is not renewed"
    if any(each.kind is FileKind.SECRET and each.name == secret for each in catalog.files):
        stored = state.secrets.get(secret)
        return stored.imported.problem if stored is not None and stored.imported else ""
    return (
        f"{name} does not export a certificate for {route.host}: its route needs tls_export_to, "
        "and its first order must succeed"
    )


def _other_orderers(state: ClusterState, route: Route, service: str) -> list[str]:
    """Returns the route's peers that order its certificate, if this cluster does so too."""
    local, imported = state.services.get(service), state.imports.get(service)
    names = {
        *route.tls_export_to,
        *(local.spec.export_to if local is not None else ()),
        *(imported.spec.from_ if imported is not None else ()),
    }
    catalogs = {name: state.peerings[name].catalog for name in names if name in state.peerings}
    found = [name for name, each in catalogs.items() if each and route.host in each.ordered_hosts]
    # With DNS-01, a peer cannot disturb this cluster's orders.
    ordered = requirements.candidates(route)[requirements.wanted_secret(state, route)]
    if not found or requirements.settings_of(state).uses_dns(ordered):
        return []
    return [] if _public_names(state).shared.get(route.host, NOT_SHARED).from_ else sorted(found)


def _public_names(state: ClusterState) -> _PublicNames:
    known = state.cache.newest(_PublicNames)
    if known.services is state.services and known.routes is state.routes:
        return known
    automatic = [(route, peers) for route, peers in _routes(state) if _is_automatic(route)]
    shared = sharing.by_host(route for route, _ in automatic)
    ordered = defaultdict(set)
    for route, peers in automatic:
        if not shared.get(route.host, NOT_SHARED).from_:
            for name in (*peers, *route.tls_export_to):
                ordered[name].add(route.host)
    return state.cache.keep(
        _PublicNames(services=state.services, routes=state.routes, shared=shared, ordered=ordered)
    )


def _routes(state: ClusterState) -> Iterator[tuple[Route, tuple[str, ...]]]:
    """Yields each route with the peers that its service is exported to."""
    for service in state.services.values():
        if service.spec.routes and not service.removing:
            yield from ((route, service.spec.export_to) for route in service.spec.routes)
    for stored in state.routes.values():
        target = state.services.get(stored.spec.service)
        yield stored.spec, target.spec.export_to if target is not None else ()


def _is_automatic(route: Route) -> bool:
    return route.terminates_tls and not route.tls_secret
