"""Defines the scheduling filters, which accept or reject a node for a task and explain why.

The scheduler uses them to place tasks, and the orchestrator to check whether a replacement can
start first. A node is counted under the first filter that rejects it, so the counts in an
explanation add up to the number of nodes.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Protocol as TypingProtocol
from typing import TypeVar

from warren.core.base import names
from warren.core.placement import (
    affinity_filters,
    architectures,
    condition_filters,
    constraint_filters,
    device_filters,
    feature_filters,
    loads,
    permissions,
    port_filters,
    ranking_filters,
    slot_filters,
    volume_filters,
)
from warren.core.placement.explanations import format_rejections
from warren.core.placement.loads import Load, host_ports, millicpus
from warren.model import containers, units
from warren.model.nodes import Availability, Node, NodeRole, NodeState
from warren.model.port_spans import PortSpan
from warren.model.services import NetworkMode, Port, TaskTemplate
from warren.model.tasks import DesiredState, Task
from warren.state import mounts
from warren.state.cluster import ClusterState

K = TypeVar("K")

_DETAILED_FILTERS = (architectures.SupportsArchitecture, device_filters.HasDevices)
"""The filters whose explanation describes the nodes that they rejected."""
_NO_LOAD = Load()
_NO_SPREAD: loads.Spread = {}


@dataclass(slots=True, kw_only=True)
class NodeInfo:
    """A node and the resources reserved on it. It is built for each decision and then discarded."""

    node: Node
    tasks: int = 0
    """The number of desired tasks. Stopping tasks still hold resources, but do not affect
    spreading.
    """
    memory: int = 0
    millicpus: int = 0
    """The reserved CPU in thousandths, because sums of fractions such as 0.1 are inexact."""
    host_ports: dict[PortSpan, int] = field(default_factory=dict)
    devices: Mapping[str, int] = field(default_factory=dict)
    """The number of reserved devices of each kind. It is replaced, never modified."""
    live_by_service: dict[str, int] = field(default_factory=dict)
    """The number of live tasks on the node, including stopping ones, for each requested service."""
    wanted: dict[str, int] = field(default_factory=dict)
    """The number of desired tasks for each requested service."""
    wanted_of_revision: dict[tuple[str, int], int] = field(default_factory=dict)
    """The number of desired tasks for each requested service and revision."""
    writers: dict[str, int] = field(default_factory=dict)
    """The cluster-wide number of tasks that may write to each volume. All nodes share this object,
    so a writer that is counted on one node is visible on all.
    """

    def add(self, task: Task, ports: Sequence[Port]) -> None:
        """Counts a task that is about to be placed on the node."""
        self._reserve(task, ports, 1)
        self.count(task.service, task.revision, 1, wanted=task.desired is DesiredState.RUNNING)

    def without(self, task: Task, ports: Sequence[Port]) -> "NodeInfo":
        """Returns a copy without the given desired task, which must have been counted."""
        left = self.copy()
        left.remove(task, ports)
        return left

    def copy(self) -> "NodeInfo":
        """Returns a copy that can be modified independently."""
        return replace(
            self,
            host_ports=dict(self.host_ports),
            live_by_service=dict(self.live_by_service),
            wanted=dict(self.wanted),
            wanted_of_revision=dict(self.wanted_of_revision),
            writers=dict(self.writers),
        )

    def remove(self, task: Task, ports: Sequence[Port]) -> None:
        """Stops counting a task on the node."""
        self._reserve(task, ports, -1)
        self.count(task.service, task.revision, -1, wanted=task.desired is DesiredState.RUNNING)

    def cover(self, later: "NodeInfo") -> None:
        """Raises the usage to what the node will have later, wherever that is more."""
        self.memory = max(self.memory, later.memory)
        self.millicpus = max(self.millicpus, later.millicpus)
        self.host_ports = highest(self.host_ports, later.host_ports)
        self.devices = highest(self.devices, later.devices)
        self.live_by_service = highest(self.live_by_service, later.live_by_service)

    def _reserve(self, task: Task, ports: Sequence[Port], sign: int) -> None:
        reserved = containers.reservations(task.template)
        self.memory += sign * reserved.memory
        self.millicpus += sign * millicpus(reserved.cpus)
        for port in host_ports(task.template, ports) if ports else ():
            self.host_ports[port] = self.host_ports.get(port, 0) + sign
        if counts := device_filters.counts_of(task.template):
            self.devices = device_filters.added(self.devices, counts, sign)
        self.tasks += sign * task.wanted
        if containers.all_mounts(task.template):
            for name in mounts.writable_volumes(task.template):
                self.writers[name] = self.writers.get(name, 0) + sign

    def count(self, name: str, revision: int, tasks: int, *, wanted: bool) -> None:
        """Adjusts the task counts of a requested service without changing the reserved
        resources.
        """
        self.live_by_service[name] = self.live_by_service.get(name, 0) + tasks
        if wanted:
            key = name, revision
            self.wanted[name] = self.wanted.get(name, 0) + tasks
            self.wanted_of_revision[key] = self.wanted_of_revision.get(key, 0) + tasks


def highest(one: Mapping[K, int], other: Mapping[K, int]) -> dict[K, int]:
    """Returns the higher count for each key."""
    return {**one, **{key: max(count, one.get(key, 0)) for key, count in other.items()}}


def node_infos(
    state: ClusterState, services: Iterable[str], *, stopping: bool = True
) -> tuple[NodeInfo, ...]:
    """Returns the usage of every node, sorted by name, with task counts for the given services.

    Ended and unplaced tasks use nothing. Tasks that are stopping count only if `stopping` is true.
    """
    known = loads.for_state(state)
    held = known.live if stopping else known.wanted
    by_node: dict[str, NodeInfo] = {}
    writers = {
        name: sum(is_desired or stopping for is_desired in tasks.values())
        for name, tasks in known.writers.items()
    }
    for node in sorted(state.nodes.values(), key=lambda node: node.spec.name):
        load = held.get(node.id, _NO_LOAD)
        by_node[node.id] = NodeInfo(
            node=node,
            tasks=known.wanted.get(node.id, _NO_LOAD).tasks,
            memory=load.memory,
            millicpus=load.millicpus,
            host_ports=dict(load.host_ports),
            devices=load.devices,
            writers=writers,
        )
    for name in services:
        for (node_id, revision, wanted), count in known.spread.get(name, _NO_SPREAD).items():
            on = by_node.get(node_id)
            if on is not None and (wanted or stopping):
                on.count(name, revision, count, wanted=wanted)
    return tuple(by_node.values())


class Filter(TypingProtocol):
    """A requirement that a node must meet to run a task."""

    def passes(self, usage: NodeInfo) -> bool:
        """Returns whether the node meets this requirement."""

    def explain(self, count: int, total: int) -> str:
        """Explains why `count` of `total` nodes were rejected: a sentence if all were, else a
        fragment.
        """


@dataclass(frozen=True, slots=True)
class Ready:
    """Requires the node to be READY."""

    def passes(self, usage: NodeInfo) -> bool:
        return usage.node.status.state is NodeState.READY

    def explain(self, count: int, total: int) -> str:
        return format_rejections(
            count, total, "no node is ready", ("is not ready", "are not ready")
        )


@dataclass(frozen=True, slots=True)
class Available:
    """Rejects nodes with the given availability, which is DRAIN or PAUSE."""

    rejected: Availability

    def passes(self, usage: NodeInfo) -> bool:
        return usage.node.spec.availability is not self.rejected

    def explain(self, count: int, total: int) -> str:
        word = {Availability.DRAIN: "draining", Availability.PAUSE: "paused"}[self.rejected]
        return format_rejections(
            count, total, f"every node is {word}", (f"is {word}", f"are {word}")
        )


@dataclass(frozen=True, slots=True)
class IsWorker:
    """Requires the node to have the worker role."""

    def passes(self, usage: NodeInfo) -> bool:
        return NodeRole.WORKER in usage.node.spec.roles

    def explain(self, count: int, total: int) -> str:
        return format_rejections(
            count, total, "no node is a worker", ("is not a worker", "are not workers")
        )


@dataclass(frozen=True, slots=True)
class FreeMemory:
    """Requires enough unreserved memory for the task's reservation."""

    needed: int

    def passes(self, usage: NodeInfo) -> bool:
        return usage.memory + self.needed <= usage.node.description.memory

    def explain(self, count: int, total: int) -> str:
        amount = f"{units.format_bytes_short(self.needed)} of memory free"
        part = (f"has less than {amount}", f"have less than {amount}")
        return format_rejections(count, total, f"no node has {amount}", part)


@dataclass(frozen=True, slots=True)
class FreeCpus:
    """Requires enough unreserved CPU for the task's reservation."""

    needed: float

    def passes(self, usage: NodeInfo) -> bool:
        return usage.millicpus + millicpus(self.needed) <= millicpus(usage.node.description.cpus)

    def explain(self, count: int, total: int) -> str:
        amount = f"{self.needed:g} {'CPU' if self.needed == 1 else 'CPUs'} free"
        part = (f"has less than {amount}", f"have less than {amount}")
        return format_rejections(count, total, f"no node has {amount}", part)


@dataclass(frozen=True, slots=True)
class FreeHostPort:
    """Requires that no task on the node publishes the port in `host` mode, or binds it there."""

    port: PortSpan

    def passes(self, usage: NodeInfo) -> bool:
        used = usage.host_ports
        return not used or not any(count and self.port.overlaps(p) for p, count in used.items())

    def explain(self, count: int, total: int) -> str:
        port = f"port {self.port}"
        part = (f"has {port} in use", f"have {port} in use")
        return format_rejections(count, total, f"{port} is in use on every node", part)


@dataclass(frozen=True, slots=True)
class MaxPerNode:
    """Requires the node to run fewer tasks of the service than `max_per_node`."""

    service: str
    most: int
    setting: str = "max_per_node"
    """The setting that the limit comes from."""

    def passes(self, usage: NodeInfo) -> bool:
        return usage.live_by_service.get(self.service, 0) < self.most

    def explain(self, count: int, total: int) -> str:
        has = f"{self.most} {'task' if self.most == 1 else 'tasks'} of {self.service}"
        whole = f"every node already has {has} ({self.setting})"
        return format_rejections(count, total, whole, (f"already has {has}", f"already have {has}"))


def static_filters(template: TaskTemplate) -> tuple[Filter, ...]:
    """Returns the filters on a node's state and attributes, which do not depend on its tasks."""
    constraints = map(constraint_filters.parse_filter, template.placement.constraints)
    return (
        Ready(),
        IsWorker(),
        Available(Availability.DRAIN),
        Available(Availability.PAUSE),
        *constraints,
        *architectures.filters_for(template),
    )


def exclusive_filters(
    service: str, template: TaskTemplate, ports: Sequence[Port], state: ClusterState
) -> tuple[Filter, ...]:
    """Returns the filters by which a service's own tasks exclude each other.

    These cover host ports, writers of an unshared volume, `max_per_node` and counted devices.
    """
    most = template.placement.max_per_node
    limit = (MaxPerNode(service, most),) if most else ()
    if not most and template.network_mode is NetworkMode.HOST:
        # Two such tasks would bind the same ports, including those that are not declared.
        limit = (MaxPerNode(service, 1, "network_mode host"),)
    taken = (FreeHostPort(port) for port in host_ports(template, ports))
    devices = device_filters.free_filters(template)
    return (*taken, *volume_filters.writer_filters(state, template), *limit, *devices)


def temporary_filters(
    service: str, template: TaskTemplate, state: ClusterState
) -> tuple[Filter, ...]:
    """Returns the filters that close a node to new tasks for a while, and leave its tasks alone."""
    return (
        *condition_filters.filters_for(state, service, template),
        *ranking_filters.filters_for(state, template),
    )


def dynamic_filters(
    service: str, template: TaskTemplate, ports: Sequence[Port], state: ClusterState
) -> tuple[Filter, ...]:
    """Returns the filters whose result depends on conditions, a ranking or other tasks."""
    return (
        *temporary_filters(service, template, state),
        *port_filters.filters_for(template, ports),
        *exclusive_filters(service, template, ports, state),
        *slot_filters.for_new_slot(state, service, template),
        *affinity_filters.filters_for(state, service, template),
        *resource_filters(template),
    )


def resource_filters(template: TaskTemplate) -> tuple[Filter, ...]:
    """Returns the filters for the task's memory and CPU reservations."""
    reserved = containers.reservations(template)
    memory = (FreeMemory(reserved.memory),) if reserved.memory else ()
    cpus = (FreeCpus(reserved.cpus),) if reserved.cpus else ()
    return (*memory, *cpus)


def node_filters(template: TaskTemplate, state: ClusterState) -> tuple[Filter, ...]:
    """Returns all filters that depend on the node, but not on its conditions or tasks."""
    return (*static_filters(template), *capability_filters(template, state))


def capability_filters(template: TaskTemplate, state: ClusterState) -> tuple[Filter, ...]:
    """Returns the filters for the node's agent, volumes, permissions and devices."""
    return (
        *feature_filters.filters_for(template),
        *volume_filters.node_filters(state, template),
        *permissions.required_permissions(template),
        *device_filters.node_filters(template),
    )


def filters_for(
    service: str, template: TaskTemplate, ports: Sequence[Port], state: ClusterState
) -> tuple[Filter, ...]:
    """Returns all filters that a task must pass, in the order in which rejections are counted."""
    dynamic = dynamic_filters(service, template, ports, state)
    return (*node_filters(template, state), *dynamic)


def explain(filters: Sequence[Filter], nodes: Sequence[NodeInfo]) -> str:
    """Explains in one line why none of `nodes` passes, most common reason first."""
    if not nodes:
        return "there are no nodes"
    for each in filters:
        if isinstance(
            each,
            ranking_filters.AwaitsRanking | volume_filters.Unavailable | volume_filters.NotMoving,
        ):
            return each.reason
    tied = next((each for each in filters if isinstance(each, volume_filters.OnVolumeNode)), None)
    if tied is not None:
        return _explain_bound_node(filters, tied, nodes)
    filters = [_detailed(filters, position, nodes) for position in range(len(filters))]
    rejecting = (_first_rejecting(filters, usage) for usage in nodes)
    rejections = Counter(index for index in rejecting if index is not None)
    if rejections.total() < len(nodes):
        # A node became suitable after it was evaluated, and the next scheduling pass follows soon.
        return "will be placed shortly"
    most_first = sorted(rejections.items(), key=lambda refusal: (-refusal[1], refusal[0]))
    first = filters[most_first[0][0]]
    if len(most_first) == 1 and isinstance(first, constraint_filters.MeetsConstraint):
        return first.explain_all(nodes)
    parts = [filters[index].explain(count, len(nodes)) for index, count in most_first]
    if len(most_first) == 1:
        return parts[0]
    return f"no suitable node ({len(nodes)} nodes): {', '.join(parts)}"


def explain_one(filters: Sequence[Filter], usage: NodeInfo) -> str:
    """Lists every reason why the node fails, such as `w2 has less than 1 GiB of memory free`."""
    why = _reasons(filters, usage)
    return f"{usage.node.spec.name} {why}" if why else ""


def _detailed(filters: Sequence[Filter], position: int, nodes: Sequence[NodeInfo]) -> Filter:
    """Returns the filter at `position`, prepared to describe the nodes that it rejects."""
    found = filters[position]
    if isinstance(found, ranking_filters.NotExcluded):
        earlier = filters[:position]
        return found.among(each for each in nodes if passes_all(earlier, each))
    return found.among(nodes) if isinstance(found, _DETAILED_FILTERS) else found


def _explain_bound_node(
    filters: Sequence[Filter], tied: volume_filters.OnVolumeNode, nodes: Sequence[NodeInfo]
) -> str:
    """Explains what is wrong with the volume's node, or else which writer the task waits for."""
    found = next((usage for usage in nodes if tied.passes(usage)), None)
    if found is None:
        return volume_filters.explain_volume_node(tied, None)
    writers = [each for each in filters if isinstance(each, volume_filters.HasNoWriter)]
    if reasons := _reasons([each for each in filters if each not in writers], found):
        return volume_filters.explain_volume_node(tied, reasons)
    if busy := next((each.volume for each in writers if not each.passes(found)), ""):
        return f"waiting for the task that writes to volume {busy} to stop"
    return "will be placed shortly"


def _reasons(filters: Sequence[Filter], usage: NodeInfo) -> str:
    failed = device_filters.for_one_node([f for f in filters if not f.passes(usage)], usage)
    own = (f.among([usage]) if isinstance(f, ranking_filters.NotExcluded) else f for f in failed)
    parts = (each.explain(1, 2) for each in own)
    return names.format_list([part.removeprefix("1 ") for part in parts])


def _first_rejecting(filters: Sequence[Filter], usage: NodeInfo) -> int | None:
    return next((i for i, filter_ in enumerate(filters) if not filter_.passes(usage)), None)


def passes_all(filters: Sequence[Filter], usage: NodeInfo) -> bool:
    """Returns whether the node passes every filter."""
    for each in filters:  # noqa: SIM110 - asked for each task and node: no generator for each
        if not each.passes(usage):
            return False
    return True
