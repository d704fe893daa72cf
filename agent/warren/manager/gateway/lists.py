"""Filters and paginates long lists.

Services and tasks are listed from this manager's own state, because transferring thousands of
objects takes seconds. Only the items on the requested page are serialized.
"""

from collections import defaultdict
from collections.abc import AsyncGenerator, Callable, Iterable, Mapping, Sequence
from contextlib import aclosing
from dataclasses import dataclass, field
from functools import partial
from itertools import chain
from operator import attrgetter
from typing import Any, TypeVar

from starlette.datastructures import QueryParams

from warren.core.base import names
from warren.core.views import object_views
from warren.manager.gateway.error_responses import encode_json
from warren.manager.time_slices import TimeSlicer, map_sliced
from warren.model.errors import InvalidInput
from warren.model.routes import Route
from warren.model.services import Service
from warren.model.tasks import DesiredState, Task, TaskState
from warren.model.views import ServiceStatus, ServiceView
from warren.reports import job_results, service_reports, url_reports
from warren.state.cluster import ClusterState

T = TypeVar("T")

LIMIT, LIMIT_MAX = 100, 1000
PARAMETERS: Mapping[str, str] = {
    "search": "text to search for in the name, image, message, node, host or route",
    "selector": "label selector, such as `team=shop,tier`",
    "limit": f"maximum number of items to return (default {LIMIT}, at most {LIMIT_MAX})",
    "offset": "number of items to skip",
}
"""The query parameters of every list. Any other parameter filters on a path in each item, such as
`status.converged`.
"""
_SEARCHED = ("name", "image", "message", "status.reason", "node", "service")
_SEARCHED_IN_REPORTS = (*_SEARCHED, "host", "hosts", "secret", "key", "routes")


@dataclass(frozen=True, slots=True, kw_only=True)
class ListQuery:
    """The filters and the page that a list request specifies."""

    search: str = ""
    selector: Mapping[str, str | None] = field(default_factory=dict)
    """The required label values. None matches any value."""
    values: Mapping[str, str] = field(default_factory=dict)
    limit: int = LIMIT
    offset: int = 0

    @property
    def has_filters(self) -> bool:
        """True if some items may not match."""
        return bool(self.search or self.selector or self.values)


ValueAt = Callable[[T, str], object]
"""Returns the value at a path in an item that has not been serialized, or raises KeyError."""


def parse_query(query: QueryParams, without: Iterable[str] = ()) -> ListQuery:
    """Parses a list query, ignoring the parameters in `without`. Raises InvalidInput if invalid."""
    values = {key: query[key] for key in query if key not in PARAMETERS and key not in without}
    return ListQuery(
        search=query.get("search", "").lower(),
        selector=_selector(query.get("selector", "")),
        values=values,
        limit=number(query, "limit", 1, LIMIT_MAX, LIMIT),
        offset=number(query, "offset", 0, 2**31 - 1, 0),
    )


def page(
    items: Sequence[T], value_at: ValueAt[T], query: ListQuery, write: Callable[[T], Any]
) -> bytes:
    """Returns the requested page, and the total number of matching items, as JSON.

    Each item is encoded by itself, because one call for all would hold the GIL until it is done.
    """
    found = [i for i in items if _matches(i, value_at, query)] if query.has_filters else items
    chosen = found[query.offset : query.offset + query.limit]
    encoded = b",".join([encode_json(write(item)) for item in chosen])
    return b'{"items":[%b],"total":%d}' % (encoded, len(found))


async def page_of(
    items: Sequence[T], query: ListQuery, write: Callable[[T], Any]
) -> dict[str, Any]:
    """Returns the requested page of items whose filters apply to what `write` returns.

    Without filters, only the items on the page are serialized.
    """
    end = query.offset + query.limit
    if not query.has_filters:
        return {"items": await map_sliced(write, items[query.offset : end]), "total": len(items)}

    def matching(item: T) -> list[Any]:
        data = write(item)
        return [data] if _matches(data, _at, query, _SEARCHED_IN_REPORTS) else []

    found = list(chain.from_iterable(await map_sliced(matching, items)))
    return {"items": found[query.offset : end], "total": len(found)}


async def read_all(stream: AsyncGenerator[bytes, None]) -> list[bytes]:
    """Returns all messages of a stream. One that this manager serves itself may never wait."""
    slicer, found = TimeSlicer(), []
    async with aclosing(stream) as parts:
        async for part in parts:
            found.append(part)
            await slicer.checkpoint()
    return found


def services(state: ClusterState, query: ListQuery, *, is_short: bool = False) -> bytes:
    """Returns a page of services. `is_short` limits each to the columns of a table."""
    standalone = defaultdict[str, list[Route]](list)
    for _, route in sorted(state.routes.items()):
        standalone[route.spec.service].append(route.spec)

    def report(service: Service) -> dict[str, Any]:
        view, spec = view_of(state, service), service.spec
        if is_short:
            return service_row(ServiceRow(view, (*spec.routes, *standalone[spec.name])))
        return service_reports.report(view, share_defaults=True)

    found = [state.services[name] for name in sorted(state.services)]
    return page(found, partial(_service_value, state), query, report)


def view_of(state: ClusterState, service: Service) -> ServiceView:
    """Returns a service with its status, but without its tasks."""
    return ServiceView(service=service, status=_status(state, service))


def short(view: ServiceView) -> dict[str, Any]:
    """Returns the summary of a service for a table row."""
    service, status = view.service, view.status
    spec, rollout = service.spec, service.live_rollout
    return {
        "name": spec.name,
        "image": spec.image,
        "stack": spec.stack,
        "revision": service.revision,
        "job": spec.is_job,
        "ports": [port.published for port in spec.ports if port.published],
        "desired": status.desired,
        "running": status.running,
        "complete": status.complete,
        "failing": status.failing,
        "converged": status.converged,
        "reason": status.reason,
        **({"stopped": True} if service.stopped else {}),
        **job_results.fields(service),
        "rollout": None
        if rollout is None
        else {"id": rollout.id, "state": rollout.state.value, "weight": rollout.weight},
    }


@dataclass(frozen=True, slots=True)
class ServiceRow:
    """A service with its own routes, and the standalone routes that lead to it."""

    view: ServiceView
    routes: tuple[Route, ...]


def service_row(found: ServiceRow) -> dict[str, Any]:
    """Returns the summary of a service with the URLs of its routes."""
    return {**short(found.view), "urls": [url_reports.of_route(each) for each in found.routes]}


@dataclass(frozen=True, slots=True)
class TaskRow:
    """A task with the name of its node."""

    task: Task
    node: str


def tasks(state: ClusterState, query: ListQuery) -> bytes:
    """Returns a page of the tasks of all services."""
    # One sort of all tasks would hold the GIL, and so stop the event loop, until it is done.
    only = query.values.get("service")
    found = [
        task
        for name in (sorted(state.services) if only is None else (only,))
        for task in sorted(state.tasks_of(name), key=attrgetter("slot"))
    ]
    return page(
        found,
        partial(_task_value, state),
        query,
        lambda each: task(TaskRow(each, names.node_name(state, each))),
    )


def task(found: TaskRow) -> dict[str, Any]:
    """Returns a task in the format of `warren ps -o json`, plus its service."""
    return {"service": found.task.service, **service_reports.task(found.task, found.node)}


def _status(state: ClusterState, service: Service) -> ServiceStatus:
    return object_views.service_status(state, service, state.tasks_of(service.spec.name))


def _service_value(state: ClusterState, service: Service, path: str) -> object:
    """Returns the value at a path, computing only what that path needs."""
    first, _, rest = path.partition(".")
    if path.startswith("status.last_run."):
        return _at(job_results.last_run(service), path.removeprefix("status.last_run."))
    if first == "status":
        return getattr(_status(state, service), rest)
    if first == "labels":
        return service.spec.labels[rest] if rest else service.spec.labels
    value = getattr(service.spec, first, None)
    return getattr(service, first) if value is None else value


def _task_value(state: ClusterState, task: Task, path: str) -> object:
    match path:
        case "node":
            return names.node_name(state, task)
        case "state" | "message" | "health" | "address":
            return getattr(task.status, path)
        case "ended":
            return task.status.state.terminal
        case "unready":
            is_well = task.ready or task.status.state is TaskState.COMPLETE
            return task.desired is DesiredState.RUNNING and not is_well
        case "labels":
            return state.services[task.service].spec.labels
    return getattr(task, path)


def _at(item: Any, path: str) -> object:
    for key in path.split("."):
        item = item[key]
    return item


def _matches(
    item: T, value_at: ValueAt[T], query: ListQuery, searched: Sequence[str] = _SEARCHED
) -> bool:
    if any(_text(item, value_at, path) != value for path, value in query.values.items()):
        return False
    if query.selector:
        labels = _value(item, value_at, "labels")
        if not isinstance(labels, Mapping):
            return False
        for key, value in query.selector.items():
            if key not in labels or value not in (None, labels[key]):
                return False
    return not query.search or any(
        query.search in (_text(item, value_at, path) or "").lower() for path in searched
    )


def _value(item: T, value_at: ValueAt[T], path: str) -> object:
    try:
        return value_at(item, path)
    except (AttributeError, KeyError, TypeError, IndexError):
        return None


def _text(item: T, value_at: ValueAt[T], path: str) -> str | None:
    value = _value(item, value_at, path)
    value = getattr(value, "value", value)
    if isinstance(value, bool):
        return "true" if value else "false"
    return None if value is None else str(value)


def _selector(text: str) -> dict[str, str | None]:
    found: dict[str, str | None] = {}
    for each in filter(None, text.split(",")):
        key, equals, value = each.partition("=")
        if not key:
            raise InvalidInput(
                f"{each!r} has no label key; use a selector such as team=shop", path="selector"
            )
        found[key] = value if equals else None
    return found


def number(query: QueryParams, name: str, low: int, high: int, default: int) -> int:
    text = query.get(name, str(default))
    if text.isascii() and text.isdecimal() and len(text) < 12 and low <= int(text) <= high:
        return int(text)
    raise InvalidInput(f"must be a number from {low} to {high}", path=name)
