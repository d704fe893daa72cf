"""Routes that cannot be served whatever is behind them. Apply refuses them before; what an older
manager has let through, or a newer one, leaves itself out here."""

import re

from warren.model.edges import EdgeRoute
from warren.model.routes import Route

_LABEL = r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?"
_HOST = re.compile(rf"\*|(\*\.)?{_LABEL}(\.{_LABEL})*")
_PATH = re.compile(r"/[!-\"$->@-~]*")
_URL = re.compile(r"https?://[!-~]+")
_TOKEN = re.compile(r"[!#$%&'*+.^_`|~0-9A-Za-z-]+")
_SAFE = re.compile(r"[0-9A-Za-z-]+")
_VALUE = re.compile(r"[^\x00-\x08\x0a-\x1f\x7f]*")
_FRAMING = frozenset(
    ("connection", "content-length", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade")
)
"""They say where a message ends, which is between client, ingress and task."""


def refuse_address(route: Route) -> str:
    """Return why no client can ask for the route's host and path, if none can."""
    if not _HOST.fullmatch(route.host):
        return f"host {route.host!r} is not a name, such as shop.example or *.shop.example"
    if not _PATH.fullmatch(route.path):
        return f"path {route.path!r} is not a path as clients send it, such as /api"
    return ""


def refuse(edge_route: EdgeRoute) -> str:
    """Return why the route's options cannot be served, if they cannot."""
    route = edge_route.route
    if edge_route.redirect and not _URL.fullmatch(edge_route.redirect):
        return f"redirect {edge_route.redirect!r} is not an address, such as https://shop.example"
    for name in route.request_headers:
        if _TOKEN.fullmatch(name) and not _SAFE.fullmatch(name):
            return (
                f"request_headers: {name} has more than letters, digits and hyphens, which many"
                " programs take for another header, so no such header is passed on to tasks"
            )
    for key, headers in (
        ("request_headers", route.request_headers),
        ("response_headers", route.response_headers),
    ):
        for name, value in headers.items():
            if not _TOKEN.fullmatch(name):
                return f"{key}: {name!r} is not the name of a header"
            if name.lower() in _FRAMING:
                return f"{key}: {name} says where a message ends, and cannot be set"
            if value is not None and not _VALUE.fullmatch(value):
                return f"{key}: the value of {name} has a line break or another control character"
    return ""
