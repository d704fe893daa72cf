"""Indexes standalone routes by address, host and service.

Like the service index, which has the routes that are declared in services, it lives in the state's
cache and is updated incrementally.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from warren.model.routes import StoredRoute
from warren.state import maps


@dataclass(frozen=True, slots=True, kw_only=True)
class RouteIndex:
    """The standalone routes of one state, with the lookup tables for their names."""

    routes: Mapping[str, StoredRoute] = field(default_factory=dict)
    by_address: Mapping[str, frozenset[str]] = field(default_factory=dict)
    by_tls_host: Mapping[str, frozenset[str]] = field(default_factory=dict)
    by_service: Mapping[str, frozenset[str]] = field(default_factory=dict)
    by_auth: Mapping[str, frozenset[str]] = field(default_factory=dict)


def advance(before: RouteIndex, routes: Mapping[str, StoredRoute]) -> RouteIndex:
    """Returns the index updated for `routes`, which may come from any state."""
    if before.routes is routes:
        return before
    changed = list(maps.changes(before.routes, routes))
    return RouteIndex(
        routes=routes,
        by_address=maps.regrouped(before.by_address, changed, lambda each: (each.spec.address,)),
        by_tls_host=maps.regrouped(before.by_tls_host, changed, lambda each: each.spec.tls_hosts),
        by_service=maps.regrouped(before.by_service, changed, lambda each: (each.spec.service,)),
        by_auth=maps.regrouped(before.by_auth, changed, lambda each: each.spec.auth_services),
    )
