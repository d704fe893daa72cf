"""Decides what a usage history covers: its samples, its nodes, and what to say about it."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from warren.core.traffic import call_pairs
from warren.core.usage_history.merging import Received
from warren.model import containers
from warren.model.errors import NotFound
from warren.model.nodes import Node
from warren.model.services import NetworkMode, Service, TaskTemplate
from warren.model.tasks import Task
from warren.model.units import format_duration
from warren.model.usage_history import (
    HOST_KEY,
    POINTS,
    STEP,
    UsageBounds,
    route_key,
    service_key,
    task_key,
)
from warren.state import provenances, routes
from warren.state.cluster import ClusterState

_NAMES_MAX = 5
"""The number of nodes that one problem names."""
_START_SLACK = timedelta(minutes=2)
"""The time that may pass between a node's join and its agent's first sample."""
_INGRESS = "by the ingress proxy"
_PROXIES = "by the sidecar proxies of the callers"


@dataclass(frozen=True, slots=True, kw_only=True)
class Scope:
    """The subject of a history."""

    keys: tuple[str, ...]
    node_ids: frozenset[str]
    """The nodes that are known to have samples of it. Only their failures are reported."""
    since: datetime | None = None
    """The time before which it cannot have samples, if that is known."""
    moves: bool = False
    """True if other nodes may have earlier samples, of tasks that the state no longer has."""
    cpus: UsageBounds = UsageBounds()
    memory_bytes: UsageBounds = UsageBounds()
    request_sources: str = ""
    problems: tuple[str, ...] = ()


def of_cluster(state: ClusterState) -> Scope:
    """Returns the scope of all hosts."""
    return _of_hosts(state.nodes.values(), state.tasks.values())


def of_node(state: ClusterState, name: str) -> Scope:
    """Returns the scope of one host. Raises NotFound."""
    node = state.require_node(name)
    return _of_hosts((node,), state.tasks_on(node.id))


def of_service(state: ClusterState, name: str) -> Scope:
    """Returns the scope of a service. Raises NotFound."""
    return _of_services(state, (state.require_service(name),))


def of_stack(state: ClusterState, name: str) -> Scope:
    """Returns the scope of the services that are in a stack now. Raises NotFound."""
    services = provenances.services_of_stack(state, name)
    if not services:
        raise NotFound(f"stack {name} not found")
    return _of_services(state, services)


def of_task(task: Task) -> Scope:
    """Returns the scope of a task, which may have ended."""
    cpus, memory = _bounds_of_tasks((task.template,))
    return Scope(
        keys=(task_key(task.id),),
        node_ids=frozenset({task.node_id} - {""}),
        since=task.created_at,
        cpus=cpus,
        memory_bytes=memory,
        request_sources="Requests are counted for services and routes, not for single tasks.",
        problems=_unmeasured_networks((task,)),
    )


def of_route(state: ClusterState, name: str) -> Scope:
    """Returns the scope of a route, given its ID or its name. Raises NotFound."""
    ids = (each.id for each in routes.all_routes(state))
    route_id = next((each for each in ids if each in (name, f"routes.{name}")), None)
    if route_id is None:
        raise NotFound(f"route {name} not found")
    edges = _ingress_node_ids(state)
    return Scope(
        keys=(route_key(route_id),),
        node_ids=edges,
        request_sources=_sources(
            has_ingress=bool(edges), has_proxies=False, lack="there is no ingress node"
        ),
    )


def problems(
    state: ClusterState,
    scope: Scope,
    received: Mapping[str, Received],
    failures: Mapping[str, str],
) -> tuple[str, ...]:
    """Returns the reasons why the history is incomplete. Both mappings are keyed by node ID."""
    by_reason = defaultdict(list)
    for node_id, reason in failures.items():
        if node_id in scope.node_ids:
            by_reason[reason].append(state.nodes[node_id].spec.name)
    missing = (
        f"No samples from {_names(names)}: {reason}." for reason, names in sorted(by_reason.items())
    )
    return (*scope.problems, *missing, *_restarts(state, scope, received))


def _restarts(state: ClusterState, scope: Scope, received: Mapping[str, Received]) -> Iterator[str]:
    uptimes = {
        state.nodes[node_id].spec.name: each.samples.uptime
        for node_id, each in received.items()
        if (node_id in scope.node_ids or each.samples.series)
        and _has_lost_samples(state.nodes[node_id], scope, each)
    }
    if uptimes:
        ago = format_duration(timedelta(minutes=max(uptimes.values()) // timedelta(minutes=1) + 1))
        yield (
            f"Earlier samples from {_names(uptimes)} are missing: the agent restarted within the "
            f"last {ago}."
        )


def _has_lost_samples(node: Node, scope: Scope, received: Received) -> bool:
    needed_since = (received.at - POINTS * STEP, node.joined_at + _START_SLACK, scope.since)
    return received.at - received.samples.uptime > max(filter(None, needed_since))


def _names(names: Collection[str]) -> str:
    shown = ", ".join(sorted(names)[:_NAMES_MAX])
    return shown if len(names) <= _NAMES_MAX else f"{shown} and {len(names) - _NAMES_MAX} more"


def _of_hosts(nodes: Collection[Node], tasks: Iterable[Task]) -> Scope:
    templates = [task.template for task in _placed(tasks)]
    reserved = [containers.reservations(each) for each in templates]
    return Scope(
        keys=(HOST_KEY,),
        node_ids=frozenset(node.id for node in nodes),
        cpus=UsageBounds(
            reserved=sum(each.cpus for each in reserved),
            capacity=sum(node.description.cpus for node in nodes),
        ),
        memory_bytes=UsageBounds(
            reserved=sum(each.memory for each in reserved),
            capacity=sum(node.description.memory for node in nodes),
        ),
        request_sources=_sources(
            has_ingress=any(node.spec.edge for node in nodes),
            has_proxies=any(each.proxy is not None for each in templates),
            lack="no ingress proxy and no sidecar proxy runs here",
        ),
    )


def _of_services(state: ClusterState, services: Sequence[Service]) -> Scope:
    names = sorted(each.spec.name for each in services)
    known = [task for name in names for task in state.tasks_of(name) if task.node_id]
    tasks = _placed(known)
    is_routed = any(routes.has_route(state, each.spec) for each in services)
    edges = _ingress_node_ids(state) if is_routed else frozenset()
    proxied = [each.spec.name for each in services if each.spec.proxy is not None]
    callers = _proxied_callers(state, proxied)
    cpus, memory = _bounds_of_tasks([task.template for task in tasks])
    return Scope(
        keys=tuple(map(service_key, names)),
        node_ids=edges | {task.node_id for task in (*known, *callers)},
        since=min(each.created_at for each in services),
        moves=True,
        cpus=cpus,
        memory_bytes=memory,
        request_sources=_sources(
            has_ingress=bool(edges),
            has_proxies=bool(proxied),
            lack="there is no ingress node" if is_routed else "there is no route and no proxy",
        ),
        problems=_unmeasured_networks(tasks),
    )


def _proxied_callers(state: ClusterState, services: Iterable[str]) -> list[Task]:
    callers = {pair.caller for name in services for pair in call_pairs.inbound(state, name)}
    tasks = _placed(task for name in callers for task in state.tasks_of(name))
    return [task for task in tasks if task.template.proxy is not None]


def _placed(tasks: Iterable[Task]) -> list[Task]:
    return [task for task in tasks if task.node_id and not task.status.state.terminal]


def _ingress_node_ids(state: ClusterState) -> frozenset[str]:
    return frozenset(node.id for node in state.nodes.values() if node.spec.edge)


def _bounds_of_tasks(templates: Sequence[TaskTemplate]) -> tuple[UsageBounds, UsageBounds]:
    """Returns the bounds of CPU and memory."""
    reserved = [containers.reservations(each) for each in templates]
    return (
        UsageBounds(
            reserved=sum(each.cpus for each in reserved),
            limit=_total_limit([limit for each in templates for limit in _cpu_limits(each)]),
        ),
        UsageBounds(
            reserved=sum(each.memory for each in reserved),
            limit=_total_limit([containers.memory_limit(each) for each in templates]),
        ),
    )


def _cpu_limits(template: TaskTemplate) -> Iterator[float]:
    yield template.resources.limits.cpus
    yield from (each.resources.limits.cpus for each in template.sidecars if not each.once)


def _total_limit(limits: Sequence[float]) -> float:
    return sum(limits) if all(limits) else 0


def _sources(*, has_ingress: bool, has_proxies: bool, lack: str) -> str:
    counters = [text for text, has in ((_INGRESS, has_ingress), (_PROXIES, has_proxies)) if has]
    if not counters:
        return f"Requests are not counted, because {lack}."
    errors = "5xx responses and failed connections" if has_proxies else "5xx responses"
    return f"Requests are counted {' and '.join(counters)}. Errors are {errors}."


def _unmeasured_networks(tasks: Iterable[Task]) -> tuple[str, ...]:
    names = {task.service for task in tasks if task.template.network_mode is NetworkMode.HOST}
    if not names:
        return ()
    return (f"The traffic of {_names(names)} is not measured, because it uses the host's network.",)
