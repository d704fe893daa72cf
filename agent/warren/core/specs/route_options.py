"""Checks that the options of one route fit together. Called by `route_specs.py` at apply time."""

from collections.abc import Mapping
from dataclasses import fields
from datetime import timedelta
from ipaddress import IPv4Address

from warren.model.errors import InvalidInput
from warren.model.routes import PathMatch, ProxyProtocol, Route, RouteProtocol, RouteTls
from warren.model.units import format_duration
from warren.model.web_addresses import ANY_HOST

ADDED_HEADERS_MAX = 8192
"""The bytes that a route may add to a request, and to a response. Every HAProxy buffer reserves
room for the route that adds the most.
"""
_TIMEOUT = (timedelta(seconds=1), timedelta(days=1))
_PERIOD = (timedelta(seconds=1), timedelta(hours=1))
_FRAMING = ("connection", "content-length", "transfer-encoding", "upgrade")
"""The headers that control message framing."""
_PASSTHROUGH_OPTIONS = frozenset(
    ("host", "port", "tls", "allow", "max_requests", "timeout", "maintenance", "proxy_protocol")
)
_TLS_OPTIONS = (
    "tls_secret",
    "default_certificate",
    "client_ca_secret",
    "tls_export_to",
    "tls_from",
)


def check(route: Route, path: str) -> None:
    """Raises InvalidInput for the first option that cannot take effect."""
    if route.tls is RouteTls.PASSTHROUGH:
        _check_passthrough(route, path)
    _check_tls(route, path)
    _check_sharing(route, path)
    _check_task_connection(route, path)
    if route.allow_preflight and not (route.users_secret or route.forward_auth):
        raise InvalidInput("requires users_secret or forward_auth", path=f"{path}.allow_preflight")
    if route.path_match is not PathMatch.SEGMENTS and route.strip_path:
        raise InvalidInput("cannot be used with strip_path", path=f"{path}.path_match")
    if route.subpaths_only and route.path_match is not PathMatch.SEGMENTS:
        message = f"cannot be used with path_match {route.path_match.value}"
        raise InvalidInput(message, path=f"{path}.subpaths_only")
    if route.subpaths_only and route.path == "/":
        raise InvalidInput("requires a path other than /", path=f"{path}.subpaths_only")
    _check_range(route.timeout, _TIMEOUT, f"{path}.timeout")
    if route.rate_limit is not None:
        _check_range(route.rate_limit.per, _PERIOD, f"{path}.rate_limit.per")
    if route.forward_auth is not None:
        copied = dict.fromkeys(route.forward_auth.headers)
        _check_headers(copied, f"{path}.forward_auth.headers")
    _check_headers(route.request_headers, f"{path}.request_headers")
    _check_headers(route.response_headers, f"{path}.response_headers")


def _check_passthrough(route: Route, path: str) -> None:
    plain = Route(host=route.host)
    for name in (each.name for each in fields(Route) if each.name not in _PASSTHROUGH_OPTIONS):
        if getattr(route, name) != getattr(plain, name):
            message = "cannot be used with tls passthrough: edge nodes do not see the requests"
            raise InvalidInput(message, path=f"{path}.{name}")


def _check_tls(route: Route, path: str) -> None:
    if route.tls is RouteTls.OFF:
        for name in _TLS_OPTIONS:
            if getattr(route, name):
                message = "requires tls: auto, but tls is off"
                raise InvalidInput(message, path=f"{path}.{name}")
    elif _is_address(route.host):
        message = f"{route.host} is an IP address, which clients do not send in SNI: set tls: off"
        raise InvalidInput(message, path=f"{path}.host")
    elif route.host == ANY_HOST and route.terminates_tls and not route.tls_secret:
        message = "no certificate can be ordered for '*': set tls_secret, or tls: off"
        raise InvalidInput(message, path=f"{path}.host")
    elif route.host == ANY_HOST and route.client_ca_secret:
        message = "requires a host name or a wildcard: the CA is selected by SNI"
        raise InvalidInput(message, path=f"{path}.client_ca_secret")


def _check_sharing(route: Route, path: str) -> None:
    if route.tls_from and route.tls_export_to:
        message = "cannot be used with tls_from: only the cluster that orders it exports it"
        raise InvalidInput(message, path=f"{path}.tls_export_to")
    for name, key in (("tls_export_to", "export_to"), ("tls_from", "from")):
        if route.tls_secret and getattr(route, name):
            message = f"cannot be used with tls_secret: set {key} on secret {route.tls_secret}"
            raise InvalidInput(message, path=f"{path}.{name}")
    if len(set(route.tls_export_to)) < len(route.tls_export_to):
        raise InvalidInput("names a peer more than once", path=f"{path}.tls_export_to")


def _check_task_connection(route: Route, path: str) -> None:
    for name in ("task_ca_secret", "task_server_name"):
        if getattr(route, name) and route.protocol is not RouteProtocol.HTTPS:
            raise InvalidInput("requires protocol: https", path=f"{path}.{name}")
    if route.proxy_protocol is not ProxyProtocol.NONE and route.protocol is RouteProtocol.H2:
        raise InvalidInput("cannot be used with protocol h2", path=f"{path}.proxy_protocol")


def _check_headers(headers: Mapping[str, str | None], path: str) -> None:
    seen: dict[str, str] = {}
    for name in headers:
        if name.lower() in _FRAMING:
            raise InvalidInput(f"{name} is set by the edge node itself", path=path)
        other = seen.setdefault(name.lower(), name)
        if other != name:
            raise InvalidInput(f"{name} and {other} are the same header", path=path)
    size = sum(len(name) + len(value or "") for name, value in headers.items())
    if size > ADDED_HEADERS_MAX:
        raise InvalidInput(f"has {size} bytes, and the limit is {ADDED_HEADERS_MAX}", path=path)


def _check_range(value: timedelta, limits: tuple[timedelta, timedelta], path: str) -> None:
    low, high = limits
    if not low <= value <= high:
        bounds = f"{format_duration(low)} and {format_duration(high)}"
        raise InvalidInput(f"{format_duration(value)} is not between {bounds}", path=path)


def _is_address(host: str) -> bool:
    try:
        IPv4Address(host)
    except ValueError:
        return False
    return True
