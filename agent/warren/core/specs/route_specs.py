"""Validates the routes of services and standalone routes at apply time.

The types already validate individual values, so these checks cover combinations of them. Each error
includes the field's path.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from warren.core.specs import merging, route_options
from warren.model import manifest, web_addresses
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.ingress_settings import HEADER_SIZE_MAX, HEADER_SIZE_MIN, IngressSettings
from warren.model.routes import NamedRoute, Route, RouteTls
from warren.model.services import ServiceSpec
from warren.model.units import format_bytes
from warren.state import routes
from warren.state.cluster import ClusterState


def merge(before: NamedRoute | None, given: NamedRoute, fields: Iterable[str]) -> NamedRoute:
    """Returns the complete route. Setting `service` clears a stored `redirect`, and vice versa."""
    named = {"name", *fields}
    if before is not None and given.redirect and "service" not in named:
        before = replace(before, service="", port="")
    if before is not None and given.service and "redirect" not in named:
        before = replace(before, redirect="")
    merged = merging.merge(before, given, named, path=given.name or "route")
    if not merged.host:
        raise InvalidInput("is required", path=f"{given.name}.host")
    manifest.check(merged, named, (given.name or "route",))
    return merged


def check_service(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput if the service's routes are invalid.

    Raises FailedPrecondition if its routes or published ports conflict with the state.
    """
    taken: dict[str, int] = {}
    for index, route in enumerate(spec.routes):
        path = f"{spec.name}.routes[{index}]"
        first = taken.setdefault(route.address, index)
        if first != index:
            raise InvalidInput(f"{route.address} is already used by routes[{first}]", path=path)
        _check_port(spec, route, path)
        route_options.check(route, path)
    _raise_if(routes.service_port_conflict(state, spec))
    _check_conflicts(state, routes.of_service(spec))


def check_standalone(spec: NamedRoute, state: ClusterState) -> None:
    """Raises InvalidInput or FailedPrecondition if a standalone route is invalid or conflicts."""
    if bool(spec.service) is bool(spec.redirect):
        message = "requires exactly one of service and redirect"
        raise InvalidInput(message, path=spec.name)
    if spec.service:
        service = state.services.get(spec.service)
        if service is not None and not service.removing:
            _check_port(service.spec, spec, spec.name)
        elif spec.service not in state.imports:
            message = f"service {spec.service} not found"
            raise FailedPrecondition(f"{spec.name}.service: {message}")
        elif not routes.imported_port(spec):
            message = f"{spec.service} is an import, so its port must be a number, such as 8080"
            raise InvalidInput(message, path=f"{spec.name}.port")
    elif _is_redirect_loop(spec):
        message = f"{spec.redirect} matches this route, which would cause a redirect loop"
        raise InvalidInput(message, path=f"{spec.name}.redirect")
    elif spec.tls is RouteTls.PASSTHROUGH:
        raise InvalidInput("cannot be used with tls passthrough", path=f"{spec.name}.redirect")
    route_options.check(spec, spec.name)
    _check_conflicts(state, (routes.standalone(spec, spec.name),))


def check_not_in_service(state: ClusterState, name: str) -> None:
    """Raises InvalidInput if the name refers to a route that is defined in a service."""
    service = state.services.get(name.partition(".")[0])
    if service is not None and name in {each.id for each in routes.of_service(service.spec)}:
        message = (
            f"{name} is defined in service {service.spec.name}: change the service's routes instead"
        )
        raise InvalidInput(message, path="name")


def check_settings(settings: IngressSettings) -> None:
    """Raises InvalidInput if the cluster's ingress settings are out of range."""
    if not HEADER_SIZE_MIN <= settings.header_limit <= HEADER_SIZE_MAX:
        size, low, high = map(
            format_bytes, (settings.header_limit, HEADER_SIZE_MIN, HEADER_SIZE_MAX)
        )
        message = f"{size} is not between {low} and {high}"
        raise InvalidInput(message, path="cluster.ingress.max_header_size")


def _check_conflicts(state: ClusterState, wanted: tuple[routes.RouteEntry, ...]) -> None:
    _raise_if(routes.conflict(state, wanted))
    _raise_if(routes.missing_secret(state, wanted))
    for each in wanted:
        others = (o for o in _conflict_candidates(state, each.route) if o.holder != each.holder)
        for other in (*wanted, *others):
            if other is not each:
                _raise_if(_tls_conflict(each, other))


def _conflict_candidates(state: ClusterState, route: Route) -> Iterator[routes.RouteEntry]:
    """Yields the stored routes that can conflict with the TLS options of `route`."""
    is_special = route.tls is RouteTls.PASSTHROUGH or route.host == web_addresses.ANY_HOST
    is_shared = route.tls_from or route.tls_export_to
    named = state.standalone_routes()
    if is_special or is_shared or route.client_ca_secret or route.default_certificate:
        services = {name for host in route.tls_hosts for name in state.services_at_host(host)}
        names = {name for host in route.tls_hosts for name in named.by_tls_host.get(host, ())}
        return routes.held_by(state, services, names)
    # Only a passthrough route can conflict, and its path is /. A host may have many other paths.
    service, root = state.holder_of_route(f"{route.host}/"), named.by_address.get(f"{route.host}/")
    return routes.held_by(state, (service,) if service else (), root or ())


def _tls_conflict(wanted: routes.RouteEntry, other: routes.RouteEntry) -> str:
    """Returns the conflict between two routes' TLS options, or "".

    The TLS handshake precedes the request, so its options apply to the entire host.
    """
    mine, theirs = wanted.route, other.route
    if mine.default_certificate and theirs.default_certificate:
        return (
            f"{wanted.id}.default_certificate: {other.id} already provides the default certificate"
        )
    if mine.takes_other_tls or theirs.takes_other_tls:
        rest = theirs if mine.takes_other_tls else mine
        if rest.default_certificate or (
            rest.host == web_addresses.ANY_HOST and rest.terminates_tls
        ):
            return f"{wanted.id}: {other.id} already gets the TLS connections for all other hosts"
        return ""
    if mine.host != theirs.host:
        return ""
    if RouteTls.PASSTHROUGH in (mine.tls, theirs.tls):
        return (
            f"{wanted.id}: {other.id} has the same host, and a route with tls passthrough must be"
            " the only route of its host"
        )
    if len({mine.client_ca_secret, theirs.client_ca_secret} - {""}) > 1:
        return (
            f"{wanted.id}.client_ca_secret: {other.id} uses {theirs.client_ca_secret} for the same"
            " host, and a host has one client CA secret"
        )
    return _sharing_conflict(wanted, other)


def _sharing_conflict(wanted: routes.RouteEntry, other: routes.RouteEntry) -> str:
    """Returns a message if two routes of one host disagree on who orders its certificate."""
    mine, theirs = (
        each.route.tls_from or ("this cluster" if each.route.tls_export_to else "")
        for each in (wanted, other)
    )
    if not mine or not theirs or mine == theirs:
        return ""
    return f"{wanted.id}: {other.id} has the same host, and has {theirs} order its certificate"


def _raise_if(error: str) -> None:
    if error:
        raise FailedPrecondition(error)


def _check_port(service: ServiceSpec, route: Route, path: str) -> None:
    if routes.port(service, route.port) is not None:
        return
    known = [port.name or str(port.target) for port in service.ports if routes.is_routable(port)]
    if known:
        message = f"service {service.name} has no port {route.port} (available: {', '.join(known)})"
    else:
        message = (
            f"service {service.name} has no TCP port: add one, such as ports: [{{target: 8080}}]"
        )
    raise InvalidInput(message, path=f"{path}.port")


def _is_redirect_loop(spec: NamedRoute) -> bool:
    """Returns whether the redirect's scheme, host and path match the route itself."""
    scheme, host, path = web_addresses.parts_of(spec.redirect)
    is_asked = scheme == ("http" if spec.tls is RouteTls.OFF else "https")
    below = f"{path}/".startswith(f"{spec.path.rstrip('/')}/")
    return is_asked and host == spec.host and below
