"""Builds the table that edge nodes receive: every route, and the secrets that the routes need.

The table is updated incrementally for the services, routes and certificates that changed, and equal
routes keep their object identity. A route whose service or port no longer exists is omitted, and
its API view says why. `core/assignments/assignment.py` calls this.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, fields, replace

from warren.core.certificates import requirements
from warren.core.federation import public_names
from warren.model.certificates import Certificate
from warren.model.edges import EdgeRoute, EdgeTable
from warren.model.imports import Import
from warren.model.peerings import Peering
from warren.model.routes import NamedRoute, Route, StoredRoute
from warren.model.secrets import VersionedSecret
from warren.model.services import Service
from warren.state import maps, routes
from warren.state.cluster import ClusterState


@dataclass(frozen=True, slots=True, kw_only=True)
class EdgeTables:
    """The edge table, and the inputs that it was computed from."""

    table: EdgeTable = EdgeTable()
    services: Mapping[str, Service] = field(default_factory=dict)
    objects: Mapping[str, StoredRoute] = field(default_factory=dict)
    secrets: Mapping[str, VersionedSecret] = field(default_factory=dict)
    certificates: Mapping[str, Certificate] = field(default_factory=dict)
    imports: Mapping[str, Import] = field(default_factory=dict)
    peerings: Mapping[str, Peering] = field(default_factory=dict)
    wildcards: tuple[str, ...] = ()


def advance(before: EdgeTables, state: ClusterState) -> EdgeTables:
    """Returns the table for another state, which need not be a later one."""
    wildcards = requirements.settings_of(state).wildcards
    secrets = {
        *map(requirements.secret_for_host, {*before.wildcards} ^ {*wildcards}),
        *maps.changed_keys(before.secrets, state.secrets),
        *maps.changed_keys(before.certificates, state.certificates),
    }
    known = before.table.routes
    changes = {
        key: route
        for key, route in _changes(before, state, secrets).items()
        if known.get(key) != route
    }
    table = before.table
    if changes or secrets:
        after = maps.updated(known, changes)
        table = EdgeTable(
            routes=after, secrets=_secrets(state, after), thumbprint=requirements.thumbprint(state)
        )
    return EdgeTables(
        table=before.table if table == before.table else table,
        services=state.services,
        objects=state.routes,
        secrets=state.secrets,
        certificates=state.certificates,
        imports=state.imports,
        peerings=state.peerings,
        wildcards=wildcards,
    )


def held_by(
    state: ClusterState, services: Iterable[str], names: Iterable[str]
) -> Iterator[EdgeRoute]:
    """Yields the routes of these services and with these names, once removed services are gone."""
    for name in filter(state.services.get, services):
        yield from _service_routes(state, state.services[name])
    for each in _standalone_routes(state, filter(state.routes.get, names)):
        service = state.services.get(each.service)
        if each.is_imported or service is None or not service.removing:
            yield each


def _changes(
    before: EdgeTables, state: ClusterState, secrets: set[str]
) -> Mapping[str, EdgeRoute | None]:
    """Returns the routes that may have changed, by ID. None means that the route was removed."""
    changes: dict[str, EdgeRoute | None] = {}
    if secrets:
        for key, route in before.table.routes.items():
            if not secrets.isdisjoint(requirements.candidates(route.declared)):
                changes[key] = replace(route, certificate=_certificate(state, route.declared))
    if state.peerings is not before.peerings:
        for key, route in before.table.routes.items():
            if route.declared.tls_from:
                thumbprint = public_names.peer_thumbprint(state, route.declared)
                changes[key] = replace(changes.get(key) or route, thumbprint=thumbprint)
    has_same_targets = state.services is before.services and state.imports is before.imports
    if has_same_targets and state.routes is before.objects:
        return changes
    for _, was, now in maps.changes(before.services, state.services):
        if was is not None:
            changes |= {each.id: None for each in routes.of_service(was.spec)}
        if now is not None:
            changes |= {
                route.id: _for_older_workers(route) for route in _service_routes(state, now)
            }
    changes |= {f"routes.{name}": None for name in before.objects}
    standalone = _standalone_routes(state, state.routes)
    return changes | {route.id: _for_older_workers(route) for route in standalone}


def _for_older_workers(edge_route: EdgeRoute) -> EdgeRoute:
    """Makes older workers respond with 503 for a route whose options they would ignore."""
    route = edge_route.route
    if not route.needs_current_worker:
        return edge_route
    placeholder = Route(host=route.host, path=route.path, maintenance=True)
    if not route.subpaths_only:
        return replace(edge_route, route=placeholder, extended=route)
    # The access rules stay, so that no other spelling of the path reaches an open route.
    closed = replace(route, maintenance=True, subpaths_only=False)
    return replace(edge_route, route=placeholder, extended=closed, latest=route)


def _service_routes(state: ClusterState, service: Service) -> Iterator[EdgeRoute]:
    if service.removing:
        return
    for placed in routes.of_service(service.spec):
        port = routes.port(service.spec, placed.route.port)
        if port is not None:
            yield EdgeRoute(
                id=placed.id,
                route=placed.route,
                service=service.spec.name,
                target=port.target,
                certificate=_certificate(state, placed.route),
                thumbprint=public_names.peer_thumbprint(state, placed.route),
            )


def _standalone_routes(state: ClusterState, names: Iterable[str]) -> Iterator[EdgeRoute]:
    for name in names:
        spec = state.routes[name].spec
        service = state.services.get(spec.service)
        port = routes.port(service.spec, spec.port) if service is not None else None
        target = port.target if port is not None else 0
        is_imported = spec.service in state.imports and (service is None or service.removing)
        if is_imported:
            target = target or routes.imported_port(spec)
        if not target and not spec.redirect:
            continue
        yield EdgeRoute(
            id=f"routes.{name}",
            route=_as_route(spec),
            service=spec.service,
            target=target,
            redirect=spec.redirect,
            certificate=_certificate(state, spec),
            is_imported=is_imported,
            thumbprint=public_names.peer_thumbprint(state, spec),
        )


def _as_route(spec: NamedRoute) -> Route:
    """Returns the fields that a standalone route shares with the routes of services."""
    return Route(**{each.name: getattr(spec, each.name) for each in fields(Route)})


def _certificate(state: ClusterState, route: Route) -> str:
    served = requirements.served_version(state, route)
    return served.name if served is not None else ""


def _secrets(state: ClusterState, table: Mapping[str, EdgeRoute]) -> Mapping[str, int]:
    """Returns the secret versions for edge nodes: the validated one for certificates, else the
    newest.
    """
    certificates = {route.certificate for route in table.values()} - {""}
    declared = (route.declared for route in table.values())
    others = {name for route in declared for name in (route.users_secret, *route.ca_secrets)}
    stored = (state.secrets[name] for name in others & state.secrets.keys())
    found = {each.spec.name: each.newest.number for each in stored if each.versions}
    found |= {name: state.certificates[name].number for name in certificates}
    return dict(sorted(found.items()))
