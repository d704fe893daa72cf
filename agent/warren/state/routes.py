"""Routes of services and routes that are objects of their own, as one: who holds which address,
what they need, and what edge nodes need for them. Pure; asked by `apply`, and by `core/`.

The law: a host with a path belongs to one route of the whole cluster. A service that is being
removed has given its routes up.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from warren.model.nodes import NodeSpec
from warren.model.routes import Route
from warren.model.services import Port, Protocol, Service, ServiceSpec
from warren.state.cluster import ClusterState

EDGE_PORTS = (80, 443)
"""Of TCP, where edge nodes answer."""
SECRET_FIELDS = ("tls_secret", "users_secret", "client_ca_secret", "task_ca_secret")


@dataclass(frozen=True, slots=True, kw_only=True)
class Placed:
    """A route with what it is called, and who has it."""

    id: str
    """`web.routes[0]`, or `routes.www`."""
    holder: str
    """`service web`, or `route www`."""
    route: Route


def of_service(spec: ServiceSpec) -> tuple[Placed, ...]:
    """Those that stand in the service."""
    return tuple(
        Placed(id=f"{spec.name}.routes[{place}]", holder=f"service {spec.name}", route=route)
        for place, route in enumerate(spec.routes)
    )


def of_object(route: Route, name: str) -> Placed:
    """One that is an object of its own."""
    return Placed(id=f"routes.{name}", holder=f"route {name}", route=route)


def every(state: ClusterState) -> Iterator[Placed]:
    """All that count, those of services first, by name."""
    for _, service in sorted(state.services.items()):
        if not service.removing:
            yield from of_service(service.spec)
    for name, stored in sorted(state.routes.items()):
        yield of_object(stored.spec, name)


def conflict(state: ClusterState, wanted: Iterable[Placed]) -> str:
    """Why the first of these cannot be had, in one line: another has its address. Empty: all can.
    They have one holder."""
    wanted = tuple(wanted)
    if not wanted:
        return ""
    named = {stored.spec.address: f"route {name}" for name, stored in state.routes.items()}
    for each in wanted:
        service = state.holder_of_route(each.route.address)
        for holder in (f"service {service}" if service else "", named.get(each.route.address, "")):
            if holder and holder != each.holder:
                return f"{each.id}: {each.route.address} is held by {holder}"
    return ""


def lead_to(state: ClusterState, spec: ServiceSpec) -> bool:
    """Some route brings requests to the service."""
    objects = (stored.spec.service for stored in state.routes.values())
    return bool(spec.routes) or spec.name in objects


def secrets_of(route: Route) -> tuple[str, ...]:
    """Names of the secrets that it speaks of."""
    return tuple(filter(None, (getattr(route, field) for field in SECRET_FIELDS)))


def missing_secret(state: ClusterState, wanted: Iterable[Placed]) -> str:
    """The first secret that is not there, in one line; empty: all are."""
    for each in wanted:
        for field in SECRET_FIELDS:
            name = getattr(each.route, field)
            if name and name not in state.secrets:
                return f"{each.id}.{field}: there is no secret {name}"
    return ""


def users_of_secrets(state: ClusterState) -> Mapping[str, frozenset[str]]:
    """By secret: services whose routes need it, and `route www` of those that are objects."""
    found: dict[str, set[str]] = {}
    for each in every(state):
        for name in secrets_of(each.route):
            found.setdefault(name, set()).add(each.holder.removeprefix("service "))
    return {name: frozenset(users) for name, users in found.items()}


def port(spec: ServiceSpec, wanted: str) -> Port | None:
    """The service's port of TCP with that name or target; the first, if none is named."""
    tcp = filter(takes, spec.ports)
    return next((p for p in tcp if wanted in ("", p.name, str(p.target))), None)


def takes(port: Port) -> bool:
    """Requests can be passed to it."""
    return port.protocol is Protocol.TCP


# ------------------------------------------------------------------ ports 80 and 443


def edge_nodes(state: ClusterState) -> tuple[str, ...]:
    """Their names."""
    return tuple(sorted(node.spec.name for node in state.nodes.values() if node.spec.edge))


def taken_from_edges(state: ClusterState, spec: ServiceSpec) -> str:
    """Why the service cannot publish its ports, in one line; empty: it can."""
    for place, each in enumerate(spec.ports):
        if _is_of_edges(each) and (nodes := edge_nodes(state)):
            shown = nodes[0] if len(nodes) == 1 else f"{nodes[0]} and {len(nodes) - 1} more"
            return (
                f"{spec.name}.ports[{place}].published: {each.published}/tcp is where edge nodes "
                f"({shown}) answer: take it out, and write routes: [{{host: …}}]"
            )
    return ""


def keeps_from_edge(state: ClusterState, spec: NodeSpec) -> str:
    """Why the node cannot be an edge node, in one line; empty: it can, or shall not."""
    if not spec.edge:
        return ""
    for name, service in sorted(state.services.items()):
        if held := _published(service):
            return (
                f"{spec.name}.edge: port {held}/tcp is published by service {name}: "
                "give that routes instead, and take the port out"
            )
    return ""


def _published(service: Service) -> int:
    return next((each.published for each in service.spec.ports if _is_of_edges(each)), 0)


def _is_of_edges(port: Port) -> bool:
    return port.published in EDGE_PORTS and port.protocol is Protocol.TCP
