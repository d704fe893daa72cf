"""Tracks the resources that tasks use on each node, how services are spread, and pending tasks.

The scheduler and the capacity checks read this. Like the task index, it is updated incrementally
from the last computed state, so the cost is proportional to the change.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import islice

from warren.core.placement import device_filters
from warren.model import containers, port_spans
from warren.model.port_spans import PortSpan
from warren.model.records import replace
from warren.model.services import NetworkMode, Port, PortMode, Service, TaskTemplate
from warren.model.tasks import DesiredState, Task, TaskState
from warren.state import maps, mounts
from warren.state.cluster import ClusterState

_TASKS_PER_STEP = 1000
_UNPLACED_STATES = (TaskState.PENDING, *(state for state in TaskState if state.terminal))
"""The states without a placement. This is a tuple because hashing an enum member is slow."""


@dataclass(frozen=True, slots=True)
class Load:
    """The resources that a set of tasks uses on one node."""

    tasks: int = 0
    memory: int = 0
    millicpus: int = 0
    """The reserved CPU in thousandths, because sums of fractions such as 0.1 are inexact."""
    host_ports: Mapping[PortSpan, int] = field(default_factory=dict)
    """The number of tasks that use each host port."""
    devices: Mapping[str, int] = field(default_factory=dict)
    """The number of reserved devices of each kind."""


NO_LOAD = Load()

Spread = Mapping[tuple[str, int, bool], int]
"""A service's task counts, keyed by node ID, revision, and whether the tasks are desired to run."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Loads:
    """The loads of all nodes in a state. A node that is in neither mapping has no tasks."""

    tasks: Mapping[str, Task] = field(default_factory=dict)
    services: Mapping[str, Service] = field(default_factory=dict)
    live: Mapping[str, Load] = field(default_factory=dict)
    """The load of the tasks that have not ended, including stopping ones, by node ID."""
    wanted: Mapping[str, Load] = field(default_factory=dict)
    """The load of the tasks that are desired to run, by node ID."""
    pending: Mapping[str, Task] = field(default_factory=dict)
    """The desired tasks that are not placed yet, by task ID."""
    spread: Mapping[str, Spread] = field(default_factory=dict)
    """The spread of the tasks that have not ended, by service."""
    writers: Mapping[str, Mapping[str, bool]] = field(default_factory=dict)
    """The placed tasks that may write to each volume, by task ID. True means desired to run."""


def for_state(state: ClusterState) -> Loads:
    """Returns the loads for this state, updated from the cached ones."""
    return state.cache.keep(advance(state.cache.newest(Loads), state))


def catch_up(state: ClusterState) -> Iterator[None]:
    """Updates the cached loads for this state, and yields after every thousand tasks.

    A new leader has to count all tasks, which takes too long to do without a pause.
    """
    known, partial = state.cache.newest(Loads), state.fork()
    changes = maps.changes(known.tasks, state.tasks)
    while some := {key: task for key, _, task in islice(changes, _TASKS_PER_STEP)}:
        known = advance(known, replace(partial, tasks=maps.updated(known.tasks, some)))
        yield
    state.cache.keep(advance(known, state))


def build(state: ClusterState) -> Loads:
    """Computes the loads for a state from scratch."""
    return advance(Loads(), state)


def advance(before: Loads, state: ClusterState) -> Loads:
    """Returns the loads for another state, which need not be a later one."""
    if before.tasks is state.tasks and before.services is state.services:
        return before
    living, wanted = _LoadsBuilder(before.live), _LoadsBuilder(before.wanted)
    old_ports, new_ports = _HostPortsCache(before.services), _HostPortsCache(state.services)
    spreads = _SpreadsBuilder(before.spread)
    pending: dict[str, Task] | None = None
    writers = before.writers
    for task_id, was, task in _affected_tasks(before, state):
        footprint, new_footprint = _footprint(was, old_ports), _footprint(task, new_ports)
        if footprint != new_footprint:
            for each, part, sign in ((was, footprint, -1), (task, new_footprint, 1)):
                if each is not None and part is not None:
                    living.add(part, sign)
                    if part[-1]:
                        wanted.add(part, sign)
                    spreads.add(each.service, (part[0], each.revision, part[-1]), sign)
        if writers or (task is not None and containers.all_mounts(task.template)):
            writers = _update_writers(writers, was, task)
        waits = task is not None and is_pending(task)
        if waits or task_id in before.pending:
            pending = dict(before.pending) if pending is None else pending
            pending.pop(task_id, None)
            if task is not None and waits:
                pending[task_id] = task
    return Loads(
        tasks=state.tasks,
        services=state.services,
        live=living.loads(),
        wanted=wanted.loads(),
        spread=spreads.spread(),
        pending=before.pending if pending is None else pending,
        writers=writers,
    )


_Writers = Mapping[str, Mapping[str, bool]]


def _update_writers(writers: _Writers, was: Task | None, task: Task | None) -> _Writers:
    """Returns the volume writers after a change to one task. Few tasks have volumes."""
    for each, is_added in ((was, False), (task, True)):
        if each is None or not containers.all_mounts(each.template) or not is_placed(each):
            continue
        for name in mounts.writable_volumes(each.template):
            others = {key: on for key, on in writers.get(name, {}).items() if key != each.id}
            if is_added:
                others[each.id] = each.desired is DesiredState.RUNNING
            writers = {**writers, name: others} if others else maps.without(writers, name)
    return writers


def is_pending(task: Task) -> bool:
    """Returns whether the task is waiting to be placed."""
    return task.status.state is TaskState.PENDING and task.wanted


def is_placed(task: Task) -> bool:
    """Returns whether the task holds resources on a node."""
    return task.status.state not in _UNPLACED_STATES


def host_ports(template: TaskTemplate, ports: Iterable[Port]) -> tuple[PortSpan, ...]:
    """Returns the ports that a task uses exclusively on its node."""
    return _host_ports_in(template.network_mode, ports)


def _host_ports_in(network: NetworkMode, ports: Iterable[Port]) -> tuple[PortSpan, ...]:
    if network is NetworkMode.HOST:
        return tuple(dict.fromkeys(map(port_spans.bound, ports)))
    own = (port for port in ports if port.published and port.mode is PortMode.HOST)
    return tuple(map(port_spans.published, own))


def millicpus(cpus: float) -> int:
    """Converts CPUs to thousandths of a CPU."""
    return round(cpus * 1000)


_Footprint = tuple[str, int, int, tuple[PortSpan, ...], device_filters.DeviceCounts, bool]
"""A task's footprint: node ID, memory, millicpus, host ports, devices, and whether it is desired
to run. It is a plain tuple because one is created for every task.
"""


class _LoadsBuilder:
    """Accumulates changes to the per-node loads."""

    def __init__(self, before: Mapping[str, Load]) -> None:
        self._before = before
        self._changed: dict[str, tuple[list[int], dict[PortSpan, int]]] = {}
        self._devices: dict[str, Mapping[str, int]] = {}

    def add(self, footprint: _Footprint, sign: int) -> None:
        """Adds the footprint if `sign` is 1, or subtracts it if `sign` is -1."""
        node_id, memory, millicpus, host_ports, devices, _ = footprint
        changed = self._changed.get(node_id)
        if changed is None:
            load = self._before.get(node_id, NO_LOAD)
            changed = ([load.tasks, load.memory, load.millicpus], dict(load.host_ports))
            self._changed[node_id], self._devices[node_id] = changed, load.devices
        sums, ports = changed
        sums[0] += sign
        sums[1] += sign * memory
        sums[2] += sign * millicpus
        for port in host_ports:
            ports[port] = ports.get(port, 0) + sign
        if devices:
            self._devices[node_id] = device_filters.added(self._devices[node_id], devices, sign)

    def loads(self) -> Mapping[str, Load]:
        """Returns the loads with all changes applied."""
        if not self._changed:
            return self._before
        loads = dict(self._before)
        for node_id, (sums, ports) in self._changed.items():
            held = {port: count for port, count in ports.items() if count}
            loads[node_id] = Load(sums[0], sums[1], sums[2], held, self._devices[node_id])
            if not sums[0]:
                del loads[node_id]
        return loads


class _SpreadsBuilder:
    """Accumulates changes to the per-service spreads."""

    def __init__(self, before: Mapping[str, Spread]) -> None:
        self._before = before
        self._changed: dict[str, dict[tuple[str, int, bool], int]] = {}

    def add(self, service: str, key: tuple[str, int, bool], sign: int) -> None:
        """Adds one task if `sign` is 1, or subtracts one if `sign` is -1."""
        counts = self._changed.get(service)
        if counts is None:
            self._changed[service] = counts = dict(self._before.get(service, ()))
        count = counts.get(key, 0) + sign
        if count:
            counts[key] = count
        else:
            del counts[key]

    def spread(self) -> Mapping[str, Spread]:
        """Returns the spreads with all changes applied."""
        changed = {service: counts or None for service, counts in self._changed.items()}
        return maps.updated(self._before, changed)


def _affected_tasks(
    before: Loads, after: ClusterState
) -> Iterable[tuple[str, Task | None, Task | None]]:
    """Returns the changed tasks, and the tasks of services whose host ports changed."""
    changes = maps.changes(before.tasks, after.tasks)
    others = [
        name
        for name, was, service in maps.changes(before.services, after.services)
        if _host_ports(was) != _host_ports(service)
    ]
    if not others:
        return changes
    same = {task.id: (task.id, task, task) for name in others for task in after.tasks_of(name)}
    return {**same, **{change[0]: change for change in changes}}.values()


_ServicePorts = tuple[tuple[PortSpan, ...], tuple[PortSpan, ...]]
"""The host ports of a service's tasks in their own network, and in the node's network."""


def _host_ports(service: Service | None) -> _ServicePorts:
    if service is None or not service.spec.ports:
        return (), ()
    ports = service.spec.ports
    templates = (service.spec, *(each.template for each in service.revisions))
    is_on_host = any(each.network_mode is NetworkMode.HOST for each in templates)
    bound = _host_ports_in(NetworkMode.HOST, ports) if is_on_host else ()
    return _host_ports_in(NetworkMode.CLUSTER, ports), bound


class _HostPortsCache(dict[str, _ServicePorts]):
    """A lazy cache of host ports by service name."""

    def __init__(self, services: Mapping[str, Service]) -> None:
        super().__init__()
        self._services = services

    def __missing__(self, name: str) -> _ServicePorts:
        self[name] = found = _host_ports(self._services.get(name))
        return found


def _footprint(task: Task | None, ports: _HostPortsCache) -> _Footprint | None:
    if task is None or not is_placed(task):
        return None
    reserved = containers.reservations(task.template)
    cpus = millicpus(reserved.cpus) if reserved.cpus else 0
    wanted = task.desired is DesiredState.RUNNING
    host_ports = ports[task.service][task.template.network_mode is NetworkMode.HOST]
    devices = device_filters.counts_of(task.template)
    return task.node_id, reserved.memory, cpus, host_ports, devices, wanted
