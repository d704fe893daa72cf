"""Waits until ingress nodes have applied a route change, so that any problems are known."""

import time
from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING

from warren.model.records import replace
from warren.model.route_views import RouteApplied, RouteView
from warren.model.views import ServiceApplied

if TYPE_CHECKING:
    from warren.client import Client

WAIT_SECONDS = 15.0
NOT_APPLIED = "an edge node has not applied the change yet"
_POLL_SECONDS = 0.2


def changed(applied: Iterable[ServiceApplied | RouteApplied]) -> frozenset[str]:
    """Returns the IDs of the routes that these applies created or changed."""
    ids = set()
    for each in applied:
        if isinstance(each, RouteApplied):
            ids |= {f"routes.{each.after.name}"} if each.changed else set()
        elif each.after.routes != (each.before.routes if each.before else ()):
            ids |= {f"{each.after.name}.routes[{n}]" for n in range(len(each.after.routes))}
    return frozenset(ids)


def wait_applied(client: "Client", ids: Collection[str]) -> tuple[RouteView, ...]:
    """Returns these routes once none is pending, or after `WAIT_SECONDS` with that problem."""
    deadline = time.monotonic() + WAIT_SECONDS
    while ids:
        views = tuple(view for view in client.list_routes() if view.id in ids)
        if not any(view.pending for view in views) or time.monotonic() > deadline:
            return tuple(
                replace(view, problems=(*view.problems, NOT_APPLIED)) if view.pending else view
                for view in views
            )
        time.sleep(_POLL_SECONDS)
    return ()
