"""Renders the backends of a route: one for each pool of tasks, or one that redirects."""

import zlib
from collections.abc import Iterator

from warren.drivers.edge import access, replies, rewrites, settings, tls
from warren.drivers.haproxy import syntax, tunnels, workarounds
from warren.model.ingress import NEW, WAITING, ProxyConfig, Server, Site
from warren.model.routes import ProxyProtocol, Route, RouteAffinity, RouteProtocol, RouteTls

_WAIT_SECONDS = 30
_TUNNEL_MS = 3_600_000
_PROXY_HEADERS = {ProxyProtocol.V1: "send-proxy", ProxyProtocol.V2: "send-proxy-v2"}


def section(config: ProxyConfig, site: Site) -> str:
    """Returns all backends of a site."""
    text = access.tables(site)
    if site.route.redirect:
        rules = (*access.rules(config, site), *rewrites.for_redirect(site))
        return text + syntax.section(f"backend {site.name}", rules)
    defaults = " from tcp" if site.route.route.tls is RouteTls.PASSTHROUGH else ""
    for pool in (site.name, site.name + NEW, site.name + WAITING):
        if pool in config.pools:
            text += syntax.section(f"backend {pool}{defaults}", _pool(config, site, pool))
    return text


def server_name(slot: int) -> str:
    """Returns the HAProxy server name for a zero-based slot index."""
    return f"t{slot + 1}"


def _pool(config: ProxyConfig, site: Site, pool: str) -> Iterator[str]:
    route, is_waiting = site.route.route, pool.endswith(WAITING)
    timeout_ms = round(route.timeout.total_seconds() * 1000)
    if is_waiting:
        yield from (f"retries {_WAIT_SECONDS}", "option redispatch 1", "retry-on conn-failure")
    by_source = ("balance source", "hash-type consistent")
    yield from by_source if site.by_source else ("balance roundrobin",)
    yield f"timeout server {timeout_ms}ms"
    yield f"timeout tunnel {max(timeout_ms, _TUNNEL_MS)}ms"
    if route.tls is RouteTls.PASSTHROUGH:
        yield from access.connection_rules(site)
    else:
        yield from _request_rules(config, site)
    if site.may_use_http2:
        yield from workarounds.http2_backend(_tls_server_name(route))
    elif route.tls is not RouteTls.PASSTHROUGH:
        yield from workarounds.http1_backend(pool)
    if options := " ".join(_server_options(site)):
        yield f"default-server {options}"
    yield from (_server(number, server) for number, server in enumerate(config.pools[pool]))
    if site.virtual or is_waiting:
        yield f"server virtual {site.virtual or '127.0.0.1:1'} no-check backup"


def _request_rules(config: ProxyConfig, site: Site) -> Iterator[str]:
    route = site.route.route
    if route.error_pages:
        yield from settings.upstream_errors(replies.pages_of(config, site))
    yield from access.rules(config, site)
    yield from rewrites.for_tasks(site)
    yield from tunnels.rules(
        lambda status, text: replies.respond(status, text, {}),
        only_websocket="the service has access rules" if site.is_guarded else "",
    )
    if route.affinity is RouteAffinity.COOKIE:
        # Clients send the cookie to all routes of a host, and its value is valid for only one.
        suffix = "" if route.path == "/" else f"-{zlib.crc32(route.path.encode()):08x}"
        secure = "" if route.tls is RouteTls.OFF else " secure"
        yield f"cookie warren-task{suffix} insert indirect nocache httponly{secure} dynamic"
        yield f"dynamic-cookie-key {site.name}"


def _tls_server_name(route: Route) -> str:
    if route.protocol is not RouteProtocol.HTTPS:
        return ""
    return f"str({route.task_server_name})" if route.task_server_name else "var(txn.host)"


def _server_options(site: Site) -> Iterator[str]:
    route = site.route.route
    if route.protocol is RouteProtocol.H2:
        yield "proto h2"
    elif route.protocol is RouteProtocol.HTTP and site.is_http2_port:
        yield "proto h2 ws h1"  # Few servers accept a WebSocket over HTTP/2.
    if route.protocol is RouteProtocol.HTTPS:
        # Checks have no SNI, so they only connect.
        yield "ssl alpn h2,http/1.1 no-check-ssl"
        ca = route.task_ca_secret
        yield f"verify required ca-file {tls.ca_name(ca)}" if ca else "verify none"
    if route.proxy_protocol in _PROXY_HEADERS:
        yield _PROXY_HEADERS[route.proxy_protocol]
    if route.max_requests:
        yield f"maxconn {route.max_requests}"


def _server(slot: int, server: Server | None) -> str:
    if server is None:
        return f"server {server_name(slot)} 127.0.0.1:1 disabled"
    address = f"{server.address}:{server.port}"
    return f"server {server_name(slot)} {address} weight {server.weight}"
