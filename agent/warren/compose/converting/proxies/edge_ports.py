"""Serves the published ports 80 and 443 through the edge nodes, which listen on these ports.

Port 80 becomes the catch-all HTTP route, and port 443 the catch-all route with TLS passthrough, so
the service still gets the traffic of every host that has no route of its own.
"""

from collections.abc import Mapping
from typing import Any

from warren.compose.converting.proxies.ingress import Ingress
from warren.compose.converting.proxies.routers import LOOPBACK
from warren.compose.converting.scopes import ComposeService, Manifest
from warren.model import port_spans
from warren.model.web_addresses import ANY_HOST

_TLS = {80: "off", 443: "passthrough"}
_RESULTS = {
    80: "the HTTP requests for every host that has no other route",
    443: "the TLS connections for every host that has no other route, without decrypting them",
}
_PUBLISHING = ("published", "address", "mode")
_DATABASE_PORTS = (1433, 3306, 5432, 6379, 11211, 27017)
_TIMEOUT = "1h"
"""A published port has no idle timeout, so a route's default would break slow requests."""


def convert(
    found: Manifest, service: ComposeService, ingress: Ingress, *, is_proxied: bool
) -> Manifest:
    """Returns the manifest with routes in place of the published ports of the edge nodes.

    `is_proxied` says that the service's routes come from labels, and not from its user.
    """
    extension = service.compose.get("x-warren") or {}
    if not isinstance(extension, Mapping) or "ports" in extension:
        return found
    if (
        ingress.has_edges
        and not ingress.is_outdated
        and isinstance(found.get("routes") or [], list)
    ):
        found = _unpublished(found, service, has_own_routes=bool(found.get("routes")) > is_proxied)
    _offer_route(found, service)
    return found


def is_edge_port(port: Mapping[str, Any]) -> bool:
    """Returns True if a port of a Compose service or a manifest is published as 80 or 443."""
    number = str(port.get("published")).partition("-")[0]
    return number in map(str, _TLS) and (port.get("protocol") or "tcp") == "tcp"


def _unpublished(found: Manifest, service: ComposeService, *, has_own_routes: bool) -> Manifest:
    path = f"services.{service.key}.ports"
    ports, routes = [], list(found.get("routes") or ())
    for port in found.get("ports") or ():
        number, address = port.get("published"), port.get("address", "")
        if not is_edge_port(port) or number not in _TLS:
            ports.append(port)
            continue
        ports.append({key: value for key, value in port.items() if key not in _PUBLISHING})
        if has_own_routes:
            text = f"{number} is not published: the edge nodes use it for the routes in x-warren"
            service.diagnostics.converted(path, text)
        elif address and not port_spans.is_loopback(address):
            text = f"{address}:{number} is used by the edge nodes, which listen on all addresses"
            service.diagnostics.rejected(path, f"{text}: remove the address, or {_offer(port)}")
        else:
            route = {
                "host": ANY_HOST,
                "port": port["target"],
                "tls": _TLS[number],
                "timeout": _TIMEOUT,
            }
            route |= {"allow": list(LOOPBACK)} if address else {}
            routes += [] if route in routes else [route]
            text = f"{number} becomes a route: the edge nodes pass on {_RESULTS[number]}"
            clients = ", but only from the node itself" if address else ""
            service.diagnostics.converted(path, text + clients)
    if ports == list(found.get("ports") or ()):
        return found
    if any(route.get("host") == ANY_HOST for route in routes) and not has_own_routes:
        text = "all clients appear with an edge node's private address: check any IP allowlist"
        service.diagnostics.converted(path, text)
    unique = list({tuple(port.items()): port for port in ports}.values())
    return {**found, "ports": unique, **({"routes": routes} if routes else {})}


def _offer_route(found: Manifest, service: ComposeService) -> None:
    """Adds a note if clients can reach the service only on the loopback address of a node."""
    published = [port for port in found.get("ports") or () if port.get("published")]
    tcp = [p for p in published if "protocol" not in p and p["target"] not in _DATABASE_PORTS]
    is_local = all(port_spans.is_loopback(str(port.get("address", ""))) for port in published)
    if tcp and is_local and not found.get("routes"):
        text = f"only programs on a node can connect. To serve HTTP to others, {_offer(tcp[0])}"
        service.diagnostics.converted(f"services.{service.key}.ports", text)


def _offer(port: Mapping[str, Any]) -> str:
    return f"add x-warren: {{routes: [{{host: app.example, port: {port['target']}}}]}}"
