"""Lists the URLs at which clients reach services: their routes and their published ports."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from warren.model import units
from warren.model.nodes import NodeState
from warren.model.proxies import AppProtocol
from warren.model.route_views import RouteView
from warren.model.routes import Route, RouteTls
from warren.model.services import NetworkMode, Port, PortMode, Protocol
from warren.model.views import NodeView, ServiceView
from warren.reports.node_reports import public_address

_SCHEMES = {80: "http", 3000: "http", 8000: "http", 8080: "http", 443: "https", 8443: "https"}
"""The schemes of the TCP ports on which containers usually serve websites."""
_CERTIFICATES = {
    "wanted": "certificate not ordered yet",
    "ordered": "certificate is being ordered; see warren certificate ls",
    "issued": "certificate issued",
    "failed": "certificate order failed",
    "own": "own certificate",
}


def of_services(
    views: Iterable[ServiceView], routes: Sequence[RouteView], nodes: Sequence[NodeView]
) -> list[dict[str, Any]]:
    """Returns the URLs of the services, with the routes first.

    A port is listed once, with one of the nodes that serve it. Finding that node for a port in host
    mode needs the tasks in the view.
    """
    by_name = {view.service.spec.name: view for view in views}
    ready = [each for each in nodes if each.node.status.state is NodeState.READY]
    return [
        *(_route(each, ready) for each in routes if each.spec.service in by_name),
        *(url for view in by_name.values() for url in _ports(view, ready)),
    ]


def of_route(route: Route, host: str = "") -> str:
    """Returns the URL of a route. `host` replaces the route's own."""
    scheme = "http" if route.tls is RouteTls.OFF else "https"
    return f"{scheme}://{host or route.host}{'' if route.path == '/' else route.path}"


def line(url: Mapping[str, Any]) -> str:
    """Returns an entry of `of_services` as text."""
    state = _CERTIFICATES.get(url["certificate"], "")
    if url["expires_at"]:
        state += f", valid until {url['expires_at'][:10]}"
    remarks = "; ".join(filter(None, (state, *url["problems"])))
    return f"{url['service']} is at {url['url']}{f' ({remarks})' if remarks else ''}"


def _route(view: RouteView, nodes: Sequence[NodeView]) -> dict[str, Any]:
    spec, host = view.spec, view.spec.host
    if host == "*":
        host = next((_bracketed(public_address(n)) for n in nodes if n.node.spec.edge), host)
    return _url(of_route(spec, host), spec.service) | {
        "route": view.id,
        "certificate": view.certificate.value if view.certificate is not None else None,
        "expires_at": units.format_time(view.expires_at) if view.expires_at is not None else None,
        "problems": list(view.problems),
    }


def _ports(view: ServiceView, nodes: Sequence[NodeView]) -> Iterator[dict[str, Any]]:
    spec = view.service.spec
    is_on_host = spec.network_mode is NetworkMode.HOST
    placed = {task.node_id for task in view.tasks if task.wanted}
    for port in spec.ports:
        number = port.target if is_on_host else port.published
        is_everywhere = port.mode is PortMode.MESH and not is_on_host
        node = next((each for each in nodes if is_everywhere or each.node.id in placed), None)
        if number and node is not None:
            address = _bracketed(port.address or public_address(node))
            yield _url(f"{_scheme(port)}://{address}:{number}", spec.name)


def _scheme(port: Port) -> str:
    if port.protocol is not Protocol.TCP:
        return str(port.protocol.value)
    return "http" if port.app_protocol is AppProtocol.HTTP else _SCHEMES.get(port.target, "tcp")


def _bracketed(address: str) -> str:
    return f"[{address}]" if ":" in address else address


def _url(url: str, service: str) -> dict[str, Any]:
    empty = dict.fromkeys(("route", "certificate", "expires_at"))
    return {"url": url, "service": service, **empty, "problems": []}
