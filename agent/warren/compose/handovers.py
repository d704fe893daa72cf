"""Lets a service take a published port, route or alias from one that is deployed after it.

`up` applies services in several steps, in the order of `depends_on`. The later service must release
the item in the step in which the earlier one takes it. Everything else about the later service
stays as it is until its own step, which never comes if a dependency fails.
"""

from collections.abc import Collection, Hashable, Sequence

from warren.model import port_spans
from warren.model.declarations import Declared
from warren.model.port_spans import PortSpan
from warren.model.records import replace
from warren.model.routes import Route
from warren.model.services import Port, PortMode, ServiceSpec
from warren.model.views import ServiceApplied


def releases(
    planned: Sequence[ServiceApplied], deployed: Collection[str]
) -> dict[str, Declared[ServiceSpec]]:
    """Returns, by name, the partial declarations that release what the `deployed` services need."""
    wanted = [each.after for each in planned if each.after.name in deployed]
    ports = {span for spec in wanted for span in port_spans.of_service(spec).values()}
    routes = {_route_key(route) for spec in wanted for route in spec.routes}
    aliases = {alias for spec in wanted for alias in spec.aliases}
    found = {}
    for before in (each.before for each in planned):
        if before is None or before.name in deployed:
            continue
        after = replace(
            before,
            ports=_unpublished(before.ports, ports),
            routes=tuple(route for route in before.routes if _route_key(route) not in routes),
            aliases=tuple(alias for alias in before.aliases if alias not in aliases),
        )
        keys = ("ports", "routes", "aliases")
        if fields := [key for key in keys if getattr(after, key) != getattr(before, key)]:
            found[before.name] = Declared(spec=after, fields=("name", *fields))
    return found


def _unpublished(ports: Sequence[Port], taken: Collection[PortSpan]) -> tuple[Port, ...]:
    """Unpublishes the taken ports. They are not removed, because a route may refer to them."""
    kept = (
        replace(port, published=0, address="", mode=PortMode.MESH)
        if _is_taken(port, taken)
        else port
        for port in ports
    )
    return tuple(dict.fromkeys(kept))


def _is_taken(port: Port, taken: Collection[PortSpan]) -> bool:
    return bool(port.published) and any(map(port_spans.published(port).overlaps, taken))


def _route_key(route: Route) -> Hashable:
    return route.address
