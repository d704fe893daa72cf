"""Provides one view of the routes in services and the standalone routes.

The functions are pure, and tell `apply` and `core/` who holds an address, which secrets the routes
need, and whether the ingress ports are free.

Each host and path belongs to one route in the cluster. A service that is being removed has released
its routes.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from warren.model import port_spans
from warren.model.nodes import NodeSpec
from warren.model.routes import Route
from warren.model.services import NetworkMode, Port, Protocol, Service, ServiceSpec
from warren.model.web_addresses import ANY_HOST
from warren.state.cluster import ClusterState

EDGE_PORTS = (80, 443)
"""The TCP ports that ingress nodes listen on."""
SECRET_FIELDS = ("tls_secret", "users_secret", "client_ca_secret", "task_ca_secret")


@dataclass(frozen=True, slots=True, kw_only=True)
class RouteEntry:
    """A route together with its ID and its holder."""

    id: str
    """The ID, such as `web.routes[0]` or `routes.www`."""
    holder: str
    """The holder, such as `service web` or `route www`."""
    route: Route


def of_service(spec: ServiceSpec) -> tuple[RouteEntry, ...]:
    """Returns the routes that are declared in the service."""
    return tuple(
        RouteEntry(id=f"{spec.name}.routes[{position}]", holder=f"service {spec.name}", route=route)
        for position, route in enumerate(spec.routes)
    )


def standalone(route: Route, name: str) -> RouteEntry:
    """Returns the entry for a standalone route."""
    return RouteEntry(id=f"routes.{name}", holder=f"route {name}", route=route)


def all_routes(state: ClusterState) -> Iterator[RouteEntry]:
    """Yields all active routes: those of services first, then standalone ones, each sorted by
    name.
    """
    return held_by(state, state.services, state.routes)


def held_by(
    state: ClusterState, services: Iterable[str], names: Iterable[str]
) -> Iterator[RouteEntry]:
    """Yields those of `all_routes` that belong to these services or have these names."""
    for service in (state.services[name] for name in sorted(services)):
        if not service.removing:
            yield from of_service(service.spec)
    for name in sorted(names):
        yield standalone(state.routes[name].spec, name)


def conflict(state: ClusterState, requested: Iterable[RouteEntry]) -> str:
    """Returns a message for the first route whose address has another holder, or an empty string.

    All routes in `requested` have the same holder.
    """
    for each in requested:
        address = each.route.address
        service, named = state.holder_of_route(address), state.standalone_routes().by_address
        holders = (f"route {name}" for name in sorted(named.get(address, ())))
        for holder in (f"service {service}" if service else "", *holders):
            if holder and holder != each.holder:
                used = f"{address} is already used by {holder}"
                return f"{each.id}: {used}{_hint(each.route)}"
    return ""


def _hint(route: Route) -> str:
    if route.host != ANY_HOST or route.path != "/":
        return ""
    return (
        f", which gets port {443 if route.takes_other_tls else 80} for all hosts without a route; "
        "give one of the two a host name with routes: [{host: app.example}], which goes under "
        "x-warren in a Compose file"
    )


def has_route(state: ClusterState, spec: ServiceSpec) -> bool:
    """Returns True if any route sends requests to the service."""
    return bool(spec.routes) or spec.name in state.standalone_routes().by_service


def secrets_of(route: Route) -> tuple[str, ...]:
    """Returns the names of the secrets that the route refers to."""
    return tuple(filter(None, (getattr(route, field) for field in SECRET_FIELDS)))


def missing_secret(state: ClusterState, requested: Iterable[RouteEntry]) -> str:
    """Returns a message for the first missing secret, or an empty string."""
    for each in requested:
        for field in SECRET_FIELDS:
            name = getattr(each.route, field)
            if name and name not in state.secrets:
                return f"{each.id}.{field}: secret {name} not found"
    return ""


def users_of_secrets(state: ClusterState) -> Mapping[str, frozenset[str]]:
    """Returns the users of each secret: service names, and `route www` for standalone routes."""
    found: dict[str, set[str]] = {}
    for each in all_routes(state):
        for name in secrets_of(each.route):
            found.setdefault(name, set()).add(each.holder.removeprefix("service "))
    return {name: frozenset(users) for name, users in found.items()}


def port(spec: ServiceSpec, requested: str) -> Port | None:
    """Returns the service's TCP port with this name or target, or the first if `requested` is
    empty.
    """
    tcp = filter(is_routable, spec.ports)
    return next((p for p in tcp if requested in ("", p.name, str(p.target))), None)


def imported_port(route: Route) -> int:
    """Returns the port of a route to an import, or 0. Peers do not send the names of ports."""
    is_number = route.port.isascii() and route.port.isdecimal() and len(route.port) <= 5
    return int(route.port) if is_number and int(route.port) <= 65535 else 0


def is_routable(port: Port) -> bool:
    """Returns True if a route can send requests to the port."""
    return port.protocol is Protocol.TCP


# ------------------------------------------------------------------ ports 80 and 443


def edge_nodes(state: ClusterState) -> tuple[str, ...]:
    """Returns the sorted names of the ingress nodes."""
    return tuple(sorted(node.spec.name for node in state.nodes.values() if node.spec.edge))


def service_port_conflict(state: ClusterState, spec: ServiceSpec) -> str:
    """Returns a message if the service publishes a port of the ingress nodes, or an empty
    string.
    """
    for position, each in enumerate(spec.ports):
        if (number := published_edge_port([each])) and (nodes := edge_nodes(state)):
            shown = nodes[0] if len(nodes) == 1 else f"{nodes[0]} and {len(nodes) - 1} more"
            return (
                f"{spec.name}.ports[{position}].published: {number}/tcp is used by the "
                f"ingress nodes ({shown}); remove the published port and use "
                f"{_replacement(spec.ports)}"
            )
    return ""


def _replacement(ports: Iterable[Port]) -> str:
    """Returns the routes that replace the published ports of the ingress nodes, as text."""
    found = [
        (each.target + number - each.published, tls)
        for each in ports
        for number, tls in zip(EDGE_PORTS, ("off", "passthrough"), strict=True)
        if each.published and port_spans.published(each).covers(number, Protocol.TCP)
    ]
    keys = ", ".join(f'{{host: "*", port: {target}, tls: {tls}}}' for target, tls in found)
    flags = " ".join(f"--routes 'host=*,port={target},tls={tls}'" for target, tls in found)
    return f'routes: [{keys}] (or {flags}), or a host name in place of "*"'


def node_port_conflict(state: ClusterState, spec: NodeSpec) -> str:
    """Returns a message if a published port conflicts with `spec.edge`, or an empty string."""
    if not spec.edge:
        return ""
    for name, service in sorted(state.services.items()):
        if held := _bound_edge_port(state, service, spec.name):
            return (
                f"{spec.name}.edge: port {held}/tcp is used on this node's network by service "
                f"{name}; move its task to another node first"
            )
        if held := published_edge_port(service.spec.ports):
            return (
                f"{spec.name}.edge: port {held}/tcp is published by service {name}; replace that "
                "published port with a route"
            )
    return ""


def published_edge_port(ports: Iterable[Port]) -> int:
    """Returns a port of the ingress nodes that one of `ports` publishes, or 0."""
    return edge_port_in(port_spans.published(each) for each in ports if each.published)


def edge_port_in(spans: Iterable[port_spans.PortSpan]) -> int:
    """Returns a port of the ingress nodes that one of the spans includes, or 0."""
    return next(
        (port for span in spans for port in EDGE_PORTS if span.covers(port, Protocol.TCP)), 0
    )


def _bound_edge_port(state: ClusterState, service: Service, node_name: str) -> int:
    """Returns an ingress port that a task of the service binds in the node's network, or 0."""
    if service.spec.network_mode is not NetworkMode.HOST:
        return 0
    nodes = (
        state.nodes.get(task.node_id) for task in state.tasks_of(service.spec.name) if task.wanted
    )
    if not any(node is not None and node.spec.name == node_name for node in nodes):
        return 0
    return edge_port_in(port_spans.of_service(service.spec).values())
