"""Describes stacks for the REST API: their health, their URLs and their objects.

As in `client/stacks.py`, a stack consists of the objects that one owner declares, plus the services
that name it in their `stack` field.
"""

from collections.abc import Container, Iterable, Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from warren.core.problems.routes import route_reasons
from warren.core.views import routes as route_views
from warren.manager.gateway import lists
from warren.model import kinds
from warren.model.errors import NotFound
from warren.model.provenance import ObjectKind
from warren.model.route_views import RouteView
from warren.model.secrets import FileKind
from warren.model.services import Service
from warren.model.views import NodeView, ServiceStatus, ServiceView
from warren.reports import job_results, stack_reports, url_reports
from warren.state import mounts, provenances, references, routes
from warren.state.cluster import ClusterState

PROBLEMS_MAX = 10
"""The maximum number of problems in the report of a stack."""


@dataclass(frozen=True, slots=True)
class StackObject:
    """An object of a stack. Only a service or a job has a view."""

    kind: str
    name: str
    owner: str
    view: ServiceView | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class StackUrls:
    """The objects from which the URLs of a stack are made."""

    services: tuple[ServiceView, ...]
    routes: tuple[RouteView, ...]
    nodes: tuple[NodeView, ...]


def every(state: ClusterState) -> tuple[stack_reports.Stack, ...]:
    """Returns the stacks that have services, sorted by name."""
    grouped = (each for each in state.services.values() if each.spec.stack or _owner(each))
    return stack_reports.of_services(_views(state, grouped))


def named(state: ClusterState, name: str) -> stack_reports.Stack:
    """Returns a stack, which may have no services. Raises NotFound if it has no objects at all."""
    members = provenances.services_of_stack(state, name)
    stack = stack_reports.Stack(name=name, services=_views(state, members))
    if not name or not (stack.services or _others(state, name)):
        raise NotFound(f"stack {name} not found")
    return stack


def objects(state: ClusterState, name: str) -> list[StackObject]:
    """Returns a stack's workloads, their routes, and the objects that it declares or uses."""
    services = named(state, name).services
    workloads = (
        StackObject(
            "job" if view.service.spec.is_job else "service",
            view.service.spec.name,
            _owner(view.service),
            view,
        )
        for view in services
    )
    own_routes = (
        StackObject("route", each.id, _owner(view.service))
        for view in services
        for each in routes.of_service(view.service.spec)
    )
    used = frozenset(_used(state, [view.service for view in services]))
    return [*workloads, *own_routes, *_others(state, name, used)]


def urls(state: ClusterState, name: str, now: datetime) -> StackUrls:
    """Returns a stack's services with their tasks, the routes to them, and the nodes."""
    views = {view.service.spec.name: view for view in named(state, name).services}
    nodes = sorted(state.nodes.values(), key=lambda node: node.spec.name)
    return StackUrls(
        services=tuple(replace(view, tasks=state.tasks_of(key)) for key, view in views.items()),
        routes=tuple(
            replace(each, problems=tuple(filter(None, route_reasons(state, each))))
            for each in route_views.to_services(state, views, now)
        ),
        nodes=tuple(NodeView(node=node) for node in nodes),
    )


def urls_report(found: StackUrls) -> dict[str, Any]:
    """Returns the URLs of a stack, as `warren compose up` reports them."""
    return {"urls": url_reports.of_services(found.services, found.routes, found.nodes)}


def summary(stack: stack_reports.Stack) -> dict[str, Any]:
    """Returns a stack's counts, its health, and its first problems with failures first."""
    services = [view for view in stack.services if not view.service.spec.is_job]
    problems = sorted(filter(None, map(_problem, stack.services)), key=lambda p: not p["failing"])
    stopped = [view for view in stack.services if view.service.stopped]
    health = "stopped" if stopped and all(view.service.stopped for view in services) else "healthy"
    if problems:
        health = "failing" if problems[0]["failing"] else "converging"
    return {
        "name": stack.name,
        "owners": sorted({_owner(view.service) for view in stack.services} - {""}),
        "services": len(services),
        "jobs": len(stack.services) - len(services),
        "stopped": len(stopped),
        "desired": sum(view.status.desired for view in services),
        "ready": sum(_ready(view.status) for view in services),
        "health": health,
        "healthy": not problems,
        "problems": problems[:PROBLEMS_MAX],
        "problem_count": len(problems),
    }


def object_report(found: StackObject) -> dict[str, Any]:
    """Returns an object of a stack. `summary` is the short form of a service or a job."""
    short = lists.short(found.view) if found.view is not None else None
    return {"kind": found.kind, "name": found.name, "owner": found.owner, "summary": short}


def _views(state: ClusterState, services: Iterable[Service]) -> tuple[ServiceView, ...]:
    ordered = sorted(services, key=lambda each: each.spec.name)
    return tuple(lists.view_of(state, each) for each in ordered)


def _ready(status: ServiceStatus) -> int:
    """Omits the extra tasks of a rollout, which would hide the missing tasks of another service."""
    return min(status.running + status.complete, status.desired)


def _owner(found: Any) -> str:
    return found.provenance.owner if found.provenance is not None else ""


def _used(state: ClusterState, services: list[Service]) -> Iterator[tuple[ObjectKind, str]]:
    """Yields the standalone routes to these services, and the objects that they mount."""
    names = {each.spec.name for each in services}
    for name, route in state.routes.items():
        if route.spec.service in names:
            yield ObjectKind.ROUTE, name
    for spec in (each.spec for each in services):
        for kind in FileKind:
            yield from (
                (ObjectKind[kind.name], each.name) for each in references.of_kind(spec, kind)
            )
        yield from ((ObjectKind.VOLUME, each.source) for each in mounts.volume_mounts(spec))
        yield from ((ObjectKind.VOLUME, each) for each in mounts.slot_volumes(spec, spec.replicas))


def _others(
    state: ClusterState, owner: str, used: Container[tuple[ObjectKind, str]] = ()
) -> list[StackObject]:
    """Returns the objects other than services that the owner declares, or that are in `used`."""
    return [
        StackObject(kind.field, each.spec.name if kind is kinds.NODE else key, _owner(each))
        for kind in kinds.DECLARED
        if kind is not kinds.SERVICE
        for key, each in sorted(getattr(state, kind.section).items())
        if _owner(each) == owner or (kind.key, key) in used
    ]


def _problem(view: ServiceView) -> dict[str, Any] | None:
    failure = "" if view.service.stopped else job_results.last_failure(view.service)
    if view.status.converged and not failure:
        return None
    return {
        "service": view.service.spec.name,
        "reason": failure or view.status.reason,
        "failing": bool(failure or view.status.failing),
    }
