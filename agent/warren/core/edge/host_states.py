"""Decides what an ingress node answers about each host: its readiness, and ACME challenges.

Public DNS uses the readiness to choose among clusters. It therefore counts only local tasks: a
cluster that has failed over still serves its clients, but should not attract new ones.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from warren.model.ingress import HostState

_THUMBPRINT = re.compile(r"[A-Za-z0-9_-]{43}")


@dataclass(frozen=True, slots=True, kw_only=True)
class RouteStatus:
    """A route's contribution to the state of its host."""

    host: str
    is_open: bool = False
    """True if the route is served, and is not waiting for maintenance or a peer's certificate."""
    has_tasks: bool | None = None
    """Whether a local task is ready, or None for a redirect or an import, which need none."""
    is_imported: bool = False
    thumbprint: str = ""


def of_routes(routes: Iterable[RouteStatus]) -> Mapping[str, HostState]:
    """Returns the state of each host that has a route."""
    by_host = defaultdict(list)
    for each in routes:
        by_host[each.host].append(each)
    return {
        host: HostState(is_ready=_is_ready(found), thumbprint=_thumbprint(host, found))
        for host, found in by_host.items()
    }


def _is_ready(routes: list[RouteStatus]) -> bool:
    if not all(each.is_open for each in routes):
        return False
    local = [each.has_tasks for each in routes if each.has_tasks is not None]
    return all(local) if local else not any(each.is_imported for each in routes)


def _thumbprint(host: str, routes: list[RouteStatus]) -> str:
    """Returns the peer's thumbprint, unless it is malformed. Wildcards have no HTTP challenges."""
    if host.startswith("*"):
        return ""
    return next((r.thumbprint for r in routes if _THUMBPRINT.fullmatch(r.thumbprint)), "")
