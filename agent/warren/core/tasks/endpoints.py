"""Overlays a node's local task statuses on the service endpoints in its assignment.

A worker knows before any manager that one of its tasks is unhealthy, has ended, has a new address
or is ready again. Its own traffic rules reflect that immediately, and keep doing so if no manager
is reachable. Other nodes learn of the change through the managers.

A worker also keeps its own ready tasks as endpoints if the leader lists them as draining because
the node is silent. Otherwise their host ports would refuse connections.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace

from warren.core.assignments import assignment
from warren.core.traffic import pins, slot_names
from warren.model.assignments import Assignment, Endpoint, ServiceTraffic
from warren.model.tasks import Task, TaskStatus
from warren.state import maps


def with_local_statuses(
    assigned: Assignment,
    node_id: str,
    statuses: Mapping[str, TaskStatus],
    before: Mapping[str, ServiceTraffic],
) -> Mapping[str, ServiceTraffic]:
    """Returns the services with this node's endpoints updated from `statuses`, keyed by task ID.

    Only services that differ from the assignment are recomputed. A task without a local status
    stays as assigned. `before` is the previous result, whose objects are reused if equal.
    """
    services = assigned.services
    for name, tasks in _changed_services(assigned, statuses).items():
        traffic = services.get(name)
        if traffic is None:
            continue
        known = _with_local_endpoints(traffic, tasks, node_id, assigned.weight)
        if known == traffic:
            continue
        earlier = before.get(name)
        services = maps.put(services, name, earlier if earlier == known else known)
    return services


def are_equal(before: Mapping[str, ServiceTraffic], after: Mapping[str, ServiceTraffic]) -> bool:
    """Returns whether the services are equal, as when the managers confirm a local status.

    Only services whose object identity changed are compared.
    """
    return all(was == traffic for _, was, traffic in maps.changes(before, after))


def _changed_services(
    assigned: Assignment, statuses: Mapping[str, TaskStatus]
) -> Mapping[str, list[Task]]:
    """Returns the node's tasks with their local statuses, for each service in which one differs.

    A task that the managers consider ended stays ended even if it still runs here, because it has
    been replaced and is about to be removed.
    """
    own: defaultdict[str, list[Task]] = defaultdict(list)
    changed: set[str] = set()
    for task in assigned.tasks:
        over = task.status.state.terminal
        status = task.status if over else statuses.get(task.id, task.status)
        if status is task.status or status == task.status:
            own[task.service].append(task)
        else:
            own[task.service].append(replace(task, status=status))
            changed.add(task.service)
    return {
        name: tasks
        for name, tasks in own.items()
        if name in changed or _drains_ready_task(assigned.services.get(name), tasks)
    }


def _drains_ready_task(traffic: ServiceTraffic | None, own: Iterable[Task]) -> bool:
    if traffic is None or not traffic.draining:
        return False
    ready = {task.id for task in own if assignment.can_receive_traffic(task)}
    return any(each.task_id in ready for each in traffic.draining)


def _with_local_endpoints(
    traffic: ServiceTraffic, own: Collection[Task], node_id: str, weight: int
) -> ServiceTraffic:
    weights = {e.task_id: e.weight for e in traffic.endpoints}
    if traffic.divided:
        weight = 0  # The leader has not given this task a share of the traffic yet.
    else:
        weights |= {e.task_id: e.weight for e in traffic.draining}
    endpoints = [each for each in traffic.endpoints if each.node_id != node_id]
    draining = [each for each in traffic.draining if each.node_id != node_id]
    for task in own:
        known = assignment.endpoint(task, task.status.address, weights.get(task.id, weight))
        if assignment.can_receive_traffic(task):
            is_new = task.revision == traffic.new_revision
            endpoints.append(replace(known, pinned=pins.routes_to(traffic.pin, task), new=is_new))
        elif assignment.may_have_connections(task):
            draining.append(known)
    return replace(
        traffic,
        endpoints=_ordered(endpoints),
        draining=_ordered(draining),
        holders=slot_names.with_local_addresses(traffic.holders, own),
    )


def _ordered(endpoints: Iterable[Endpoint]) -> tuple[Endpoint, ...]:
    """Sorts endpoints by slot and then by task ID, as in an assignment."""
    return tuple(sorted(endpoints, key=lambda endpoint: (endpoint.slot, endpoint.task_id)))
