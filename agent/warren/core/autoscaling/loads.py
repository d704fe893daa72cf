"""Derives the load of an autoscaled service from the readings of nodes and Prometheus.

A load is a total for the whole service, in the unit of its target. Only ready tasks are counted,
and each slot only once, because a rollout's second task in a slot is no additional load. A load
that is not complete is a lower bound, so it can justify more tasks but never fewer.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from functools import cached_property

from warren.core.autoscaling import rates
from warren.core.autoscaling.rates import Counter, Sample
from warren.core.base import names
from warren.model.autoscaling import PrometheusTarget, QueryResult
from warren.model.nodes import Node, NodeState
from warren.model.resources import Resources
from warren.model.services import Service, ServiceSpec
from warren.model.tasks import Health, Task
from warren.model.usages import NodeUsage, TaskUsage
from warren.state import routes
from warren.state.cluster import ClusterState

CPU, MEMORY, REQUESTS = "cpu_percent", "memory_percent", "requests_per_second"
PROMETHEUS = "prometheus"
_QUERY_VALUE_MAX = 1e18
_SATURATION = 0.9
"""The fraction of their CPU limit from which tasks count as saturated."""

Samples = Mapping[str, tuple[Sample, ...]]
"""The earlier samples of a service's counters, by metric."""


@dataclass(frozen=True, slots=True, kw_only=True)
class UsageQuery:
    """The services and routes that one node is asked about."""

    services: set[str] = field(default_factory=set)
    routes: set[str] = field(default_factory=set)


@dataclass(frozen=True, kw_only=True)
class Readings:
    """The latest responses. A node or query is absent until it has responded or timed out."""

    nodes: Mapping[str, NodeUsage] = field(default_factory=dict)
    """The responses by node ID."""
    queries: Mapping[PrometheusTarget, QueryResult] = field(default_factory=dict)

    @cached_property
    def tasks(self) -> Mapping[str, TaskUsage]:
        """Returns the usage of each task, by task ID."""
        return {task.task_id: task for node in self.nodes.values() for task in node.tasks}


@dataclass(frozen=True, slots=True, kw_only=True)
class Load:
    """The load of a service according to one metric."""

    metric: str
    target: float
    """The load that one task should have."""
    total: float | None = None
    is_complete: bool = False
    is_saturated: bool = False
    """True if the tasks run at their limit, so that the load may be much higher than it appears."""
    problem: str = ""
    """The reason why the load is not complete, or empty if it only needs another reading."""
    samples: tuple[Sample, ...] = ()


def usage_queries(state: ClusterState, services: Iterable[Service]) -> Mapping[str, UsageQuery]:
    """Returns what the services need from each node, by node ID. Other nodes are not asked."""
    found: dict[str, UsageQuery] = {}
    for spec in (service.spec for service in services):
        assert spec.autoscale is not None
        if spec.autoscale.cpu_percent or spec.autoscale.memory_percent:
            for task in ready_tasks(state, spec):
                found.setdefault(task.node_id, UsageQuery()).services.add(spec.name)
        if spec.autoscale.requests_per_second:
            route_ids = _route_ids(state, spec)
            for node in _ingress_nodes(state) if route_ids else ():
                found.setdefault(node.id, UsageQuery()).routes.update(route_ids)
    return found


def measure(
    state: ClusterState, spec: ServiceSpec, readings: Readings, samples: Samples, now: datetime
) -> tuple[Load, ...]:
    """Returns one load for each target of the service."""
    policy, found = spec.autoscale, []
    assert policy is not None
    if policy.cpu_percent:
        found.append(_cpu(state, spec, readings, samples.get(CPU, ()), now))
    if policy.memory_percent:
        found.append(_memory(state, spec, readings))
    if policy.requests_per_second:
        found.append(_requests(state, spec, readings, samples.get(REQUESTS, ()), now))
    if policy.prometheus is not None:
        found.append(_prometheus(policy.prometheus, readings))
    return tuple(found)


def ready_tasks(state: ClusterState, spec: ServiceSpec) -> list[Task]:
    """Returns the tasks that share the service's load."""
    return [task for task in state.tasks_of(spec.name) if task.wanted and task.ready]


def cpu_basis(spec: ServiceSpec) -> float:
    """Returns the CPUs that are 100 percent for one task, or 0 if there is no such amount."""
    return sum(each.reservations.cpus or each.limits.cpus for each in running_resources(spec))


def memory_basis(spec: ServiceSpec) -> int:
    """Returns the bytes that are 100 percent for one task, or 0 if there is no such amount."""
    own = sum(each.reservations.memory or each.limits.memory for each in running_resources(spec))
    # The usage includes the proxy, but its reservation alone says nothing about the application.
    return own + spec.proxy.reserved_memory if own and spec.proxy is not None else own


def running_resources(spec: ServiceSpec) -> tuple[Resources, ...]:
    """Returns the resources of each container whose usage counts toward a running task's."""
    return spec.resources, *(each.resources for each in spec.sidecars if not each.once)


_NO_BASIS = "the service's revision has no reservation or limit"
"""A rollback can restore such a revision, although an apply rejects it."""


def _cpu(
    state: ClusterState,
    spec: ServiceSpec,
    readings: Readings,
    samples: tuple[Sample, ...],
    now: datetime,
) -> Load:
    assert spec.autoscale is not None
    target, basis = spec.autoscale.cpu_percent, cpu_basis(spec)
    if not basis:
        return Load(metric=CPU, target=target, problem=_NO_BASIS)
    tasks = ready_tasks(state, spec)
    slots, counters = {}, {}
    for task in tasks:
        if (used := readings.tasks.get(task.id)) and (at := _measured_at(readings, task.node_id)):
            key = f"{task.id} {used.restarts}"
            slots[key], counters[key] = task.slot, Counter(at=at, value=used.usage.cpu_seconds)
    rate = rates.advance(samples, Sample(at=now, counters=counters))
    cpus = sum(_by_slot((slots[key], each) for key, each in rate.by_counter.items()).values())
    measured = len(set(slots.values()))
    is_saturated = 0 < _SATURATION * spec.resources.limits.cpus * measured <= cpus
    if is_saturated:  # Overload makes tasks fail their checks. They would be saturated too.
        cpus += cpus / measured * len(_failing_slots(state, spec) - {task.slot for task in tasks})
    return Load(
        metric=CPU,
        target=target,
        is_saturated=is_saturated,
        total=100 * cpus / basis if rate.by_counter else None,
        is_complete=rate.is_complete and len(counters) == len(tasks),
        problem=_unmeasured(state, tasks, readings),
        samples=rate.samples,
    )


def _failing_slots(state: ClusterState, spec: ServiceSpec) -> set[int]:
    wanted = (task for task in state.tasks_of(spec.name) if task.wanted)
    return {t.slot for t in wanted if t.status.failures or t.status.health is Health.UNHEALTHY}


def _by_slot(usages: Iterable[tuple[int, float]]) -> Mapping[int, float]:
    """Returns the usage of the busiest task in each slot."""
    return dict(sorted(usages))


def _memory(state: ClusterState, spec: ServiceSpec, readings: Readings) -> Load:
    assert spec.autoscale is not None
    target, basis = spec.autoscale.memory_percent, memory_basis(spec)
    if not basis:
        return Load(metric=MEMORY, target=target, problem=_NO_BASIS)
    tasks = ready_tasks(state, spec)
    found = ((task.slot, readings.tasks.get(task.id)) for task in tasks)
    by_slot = _by_slot((slot, used.usage.memory_bytes) for slot, used in found if used)
    problem = _unmeasured(state, tasks, readings)
    return Load(
        metric=MEMORY,
        target=target,
        total=100 * sum(by_slot.values()) / basis if by_slot else None,
        is_complete=bool(tasks) and not problem,
        problem=problem,
    )


def _unmeasured(state: ClusterState, tasks: Iterable[Task], readings: Readings) -> str:
    """Returns why the first task without a reading has none, or an empty string."""
    for task in tasks:
        if task.id not in readings.tasks:
            why = _trouble(readings, task.node_id) or "the node has not reported it"
            return f"no usage for {task.name} on {names.node_name(state, task)}: {why}"
    return ""


def _requests(
    state: ClusterState,
    spec: ServiceSpec,
    readings: Readings,
    samples: tuple[Sample, ...],
    now: datetime,
) -> Load:
    assert spec.autoscale is not None
    target = spec.autoscale.requests_per_second
    route_ids, nodes = _route_ids(state, spec), _ingress_nodes(state)
    if not route_ids or not nodes:
        problem = "no ingress node is ready" if route_ids else "the service has no route"
        return Load(metric=REQUESTS, target=target, problem=problem)
    counters, problem = {}, ""
    for node in nodes:
        at = _measured_at(readings, node.id)
        for route in route_ids:
            if at is not None and route in (counts := readings.nodes[node.id].requests):
                counters[f"{node.id} {route}"] = Counter(at=at, value=counts[route])
            elif not problem:
                why = _trouble(readings, node.id) or "it does not serve the route, or is too old"
                problem = f"no count for {route} from ingress node {node.spec.name}: {why}"
    rate = rates.advance(samples, Sample(at=now, counters=counters))
    return Load(
        metric=REQUESTS,
        target=target,
        total=rate.per_second,
        is_complete=rate.is_complete and not problem,
        problem=problem,
        samples=rate.samples,
    )


def _route_ids(state: ClusterState, spec: ServiceSpec) -> list[str]:
    standalone = (
        routes.standalone(stored.spec, name)
        for name, stored in sorted(state.routes.items())
        if stored.spec.service == spec.name
    )
    return [each.id for each in (*routes.of_service(spec), *standalone)]


def _ingress_nodes(state: ClusterState) -> list[Node]:
    """Returns the ingress nodes that are up. The clients of a failed one have moved on."""
    found = (n for n in state.nodes.values() if n.spec.edge and n.status.state is NodeState.READY)
    return sorted(found, key=lambda node: node.spec.name)


def _measured_at(readings: Readings, node_id: str) -> datetime | None:
    usage = readings.nodes.get(node_id)
    return usage.measured_at if usage is not None else None


def _trouble(readings: Readings, node_id: str) -> str:
    usage = readings.nodes.get(node_id)
    return usage.trouble if usage is not None else "the node has not responded yet"


def _prometheus(query: PrometheusTarget, readings: Readings) -> Load:
    result = readings.queries.get(query)
    if result is None:
        return Load(metric=PROMETHEUS, target=query.target)
    if problem := result.problem or _unusable(result.values):
        return Load(metric=PROMETHEUS, target=query.target, problem=problem)
    return Load(metric=PROMETHEUS, target=query.target, total=result.values[0], is_complete=True)


def _unusable(values: tuple[float, ...]) -> str:
    if not values:
        return "the query returned no data; append `or vector(0)` if that means no load"
    if len(values) > 1:
        return f"the query returned {len(values)} series; combine them, for example with sum()"
    if not 0 <= values[0] <= _QUERY_VALUE_MAX:
        return f"the query returned {values[0]:g}, which is not a load"
    return ""
