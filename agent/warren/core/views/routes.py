"""Builds the API views of routes.

Edge nodes report which routes they cannot serve and why. Everything else comes from the state.
"""

from collections.abc import Container, Iterator, Mapping
from dataclasses import fields
from datetime import datetime
from types import MappingProxyType

from warren.core.certificates import requirements
from warren.core.certificates import views as certificate_views
from warren.core.federation import public_names, sources
from warren.model.certificates import CertificateState
from warren.model.edges import EdgeReport
from warren.model.errors import NotFound
from warren.model.features import Feature
from warren.model.route_views import RouteView
from warren.model.routes import NamedRoute, Route
from warren.model.services import Protocol, ServiceSpec
from warren.state import routes
from warren.state.cluster import ClusterState

EdgeReports = Mapping[str, EdgeReport]
"""The report of each edge node, by node name."""
AppliedIndexes = Mapping[str, int]
"""The log index up to which each edge node has applied its assignment, by node name."""
_NO_INDEXES: AppliedIndexes = MappingProxyType({})


def view(
    state: ClusterState,
    name: str,
    now: datetime,
    reports: EdgeReports,
    applied: AppliedIndexes = _NO_INDEXES,
) -> RouteView:
    """Returns the view of the route with this name or ID, or raises NotFound."""
    for id_, spec, version in _all_routes(state):
        if name and name in (id_, spec.name):
            return _ViewBuilder(state, now, reports, applied).view(id_, spec, version)
    raise NotFound(f"route {name} not found")


def views(
    state: ClusterState, now: datetime, reports: EdgeReports, applied: AppliedIndexes = _NO_INDEXES
) -> tuple[RouteView, ...]:
    """Returns the views of all routes, sorted by host and path."""
    reader = _ViewBuilder(state, now, reports, applied)
    found = (reader.view(*each) for each in _all_routes(state))
    return tuple(sorted(found, key=lambda view: (view.spec.host, view.spec.path)))


def to_services(state: ClusterState, names: Container[str], now: datetime) -> tuple[RouteView, ...]:
    """Returns the views of the routes to these services, without the reports of edge nodes."""
    reader = _ViewBuilder(state, now, {}, _NO_INDEXES)
    return tuple(reader.view(*each) for each in _all_routes(state) if each[1].service in names)


def warnings(state: ClusterState, spec: NamedRoute) -> tuple[str, ...]:
    """Returns the problems of a standalone route that involve peered clusters."""
    is_imported = spec.service in state.imports and spec.service not in state.services
    problem = _target_problem(state, spec) if is_imported else ""
    found = (problem, *public_names.problems(state, spec, spec.service))
    return tuple(f"route {spec.name}: {each}" for each in found if each)


def service_warnings(state: ClusterState, spec: ServiceSpec) -> tuple[str, ...]:
    """Returns the problems of a service's routes that involve peered clusters."""
    return tuple(
        f"route {each.id}: {problem}"
        for each in routes.of_service(spec)
        for problem in public_names.problems(state, each.route, spec.name)
    )


def reported_problems(reports: EdgeReports) -> Mapping[str, str]:
    """Returns the reported problems in their stored form: one per route, and one per failed
    node.
    """
    found: dict[str, str] = {}
    for name, report in sorted(reports.items()):
        if report.down:
            found[f"node {name}"] = report.down
            continue
        for id_, problem in report.problems.items():
            found.setdefault(f"route {id_}", problem)
    return found


def debounce_problems(
    known: Mapping[str, str], before: Mapping[str, str], now: Mapping[str, str]
) -> Mapping[str, str]:
    """Debounces problems: one is added or cleared only when two consecutive polls agree.

    A single poll may reflect a change that is still in progress.
    """
    kept = {what: why for what, why in known.items() if what in before or what in now}
    return {**kept, **{what: why for what, why in now.items() if before.get(what) == why}}


def _all_routes(state: ClusterState) -> Iterator[tuple[str, NamedRoute, int]]:
    """Yields the ID, spec and version of each route."""
    for name, service in state.services.items():
        if not service.removing:
            for each in routes.of_service(service.spec):
                yield each.id, _as_named_route(each.route, name), service.version
    for name, stored in state.routes.items():
        yield f"routes.{name}", stored.spec, stored.version


def _target_problem(state: ClusterState, spec: NamedRoute) -> str:
    """Returns why a route without a local service cannot reach an import, or "" if it can."""
    imported, port = state.imports.get(spec.service), routes.imported_port(spec)
    if imported is None:
        return f"service {spec.service} not found"
    if not port:
        return f"{spec.service} is an import, so the route's port must be a number"
    peers = sources.of_import(state, imported.spec)
    source = sources.serving(peers)
    if source is None or source.service is None:
        return f"no peer serves import {spec.service}: {'; '.join(p.problem for p in peers)}"
    tcp = (each for each in source.service.ports if each.protocol is Protocol.TCP)
    if source.service.open_ports or any(each.first <= port <= each.last for each in tcp):
        return ""
    return f"{source.name} does not export port {port} of {source.service.name}"


def _as_named_route(route: Route, service: str) -> NamedRoute:
    """Converts a route that is defined in a service to the form of a standalone route."""
    values = {each.name: getattr(route, each.name) for each in fields(Route)}
    return NamedRoute(name="", service=service, **values)


class _ViewBuilder:
    """Builds route views, computing the data that they share only once."""

    def __init__(
        self, state: ClusterState, now: datetime, reports: EdgeReports, applied: AppliedIndexes
    ) -> None:
        self._state = state
        self._now = now
        self._has_edges = bool(routes.edge_nodes(state))
        self._without_subpaths = {
            node.spec.name
            for node in state.nodes.values()
            if Feature.SUBPATH_ROUTES.value not in node.description.features
        }
        self._reports = sorted(reports.items())
        working = {name: report for name, report in reports.items() if not report.down}
        self._applied = min((applied[name] for name in working if name in applied), default=None)
        self._pending = {id_ for report in working.values() for id_ in report.pending}

    def view(self, id_: str, spec: NamedRoute, version: int) -> RouteView:
        """Returns the view of one route."""
        state = self._state
        facts = certificate_views.served_facts(state, spec)
        holder = state.routes[spec.name] if spec.name else state.services[spec.service]
        return RouteView(
            id=id_,
            spec=spec,
            version=version,
            certificate=_certificate_state(state, spec) if spec.terminates_tls else None,
            expires_at=facts.not_after if facts is not None else None,
            problems=(*self._problems(spec), *self._reported(id_, spec)),
            pending=self._is_pending(id_, spec, version),
            owner=holder.provenance.owner if holder.provenance else "",
            created_at=holder.created_at,
        )

    def _is_pending(self, id_: str, spec: NamedRoute, version: int) -> bool:
        if self._applied is None:
            return False
        certificate = self._state.certificates.get(requirements.serving_secret(self._state, spec))
        if spec.tls_secret and certificate is None:
            return True  # The leader has not read the secret yet.
        newest = max(version, certificate.version if certificate else 0)
        return self._applied < newest or id_ in self._pending

    def _problems(self, spec: NamedRoute) -> Iterator[str]:
        if not self._has_edges:
            yield "there is no edge node"
        service = self._state.services.get(spec.service)
        if spec.service and (service is None or service.removing):
            yield from filter(None, (_target_problem(self._state, spec),))
        elif service is not None and routes.port(service.spec, spec.port) is None:
            yield f"service {spec.service} has no port {spec.port or 'with protocol TCP'}"
        with_peers = tuple(public_names.problems(self._state, spec, spec.service))
        is_awaited = spec.tls_from and requirements.served_version(self._state, spec) is None
        problem = certificate_views.route_problem(self._state, spec, self._now)
        if problem and not (is_awaited and with_peers):
            yield problem
        yield from with_peers

    def _reported(self, id_: str, spec: NamedRoute) -> Iterator[str]:
        """Yields each distinct problem with the nodes that report it: `w1 and 2 more: …`."""
        nodes: dict[str, list[str]] = {}
        for name, report in self._reports:
            problem = report.down or report.problems.get(id_, "")
            lacks_subpaths = spec.subpaths_only and name in self._without_subpaths
            if lacks_subpaths or (spec.needs_current_worker and not report.supports_extended):
                problem = problem or (
                    "this node's version of Warren is too old for the route: upgrade it"
                )
            if problem:
                nodes.setdefault(problem, []).append(name)
        for problem, names in nodes.items():
            more = f" and {len(names) - 1} more" if len(names) > 1 else ""
            yield f"{names[0]}{more}: {problem}"


def _certificate_state(state: ClusterState, spec: NamedRoute) -> CertificateState:
    known = state.certificates.get(requirements.wanted_secret(state, spec))
    if known is not None:
        return known.state
    return CertificateState.OWN if spec.tls_secret or spec.tls_from else CertificateState.WANTED
