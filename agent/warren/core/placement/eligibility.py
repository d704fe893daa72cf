"""Determines which nodes are eligible for a service's tasks.

Each eligible node is a slot of a global service, with a slot number that never changes. These rules
apply to a node, using the template of the service's desired revision:

    ready, active worker that meets every constraint   a slot
    ineligible only because it is paused               a slot while it has a task of that
                                                       revision; any other task is held
    eligible only for a rollout's other revision       its task is held until that is `ending`
    drained, with tasks of non-global services         its task is held until those are gone,
                                                       because it may ship their logs
    otherwise (down, drained, no worker, constraints)  not a slot: a task there is stopped

A held task keeps running unchanged: it belongs to no slot, is not counted, and is not stopped. Free
resources and ports do not affect eligibility. Without them, the task is pending with a reason.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from ipaddress import IPv4Address, IPv4Network

from warren.core.placement import architectures, filters
from warren.model.nodes import Availability, Node, NodeRole
from warren.model.services import Service, TaskTemplate
from warren.model.tasks import Task
from warren.state import maps
from warren.state.cluster import ClusterState


def slot_numbers(state: ClusterState, service: Service, tasks: Iterable[Task]) -> Collection[int]:
    """Returns the numbers of the service's desired slots, given all of its tasks.

    The result is empty for a job, whose slots belong to its runs.
    """
    if service.spec.is_global:
        return slot_nodes(state, service, tasks)
    if service.spec.is_job:
        return ()
    return range(1, 1 + (service.spec.replicas if service.has_slots else 0))


def slot_nodes(state: ClusterState, service: Service, tasks: Iterable[Task]) -> Mapping[int, Node]:
    """Returns the node for each slot number of a global service."""
    if not service.has_slots:
        return {}
    matching, numbers = _matching_nodes(state, service.spec), _slot_numbers(state)
    revision = service.revision
    keeping = {t.node_id for t in tasks if t.wanted and t.node_id and t.revision == revision}
    found = (
        (numbers[node.id], node)
        for node in (state.nodes[node_id] for node_id in matching)
        if node.id in keeping or not _is_paused(node)
    )
    return dict(sorted(found, key=lambda each: each[0]))


def is_held(state: ClusterState, service: Service, task: Task) -> bool:
    """Returns whether a global service's task outside of its slots should keep running
    unchanged.
    """
    node = state.nodes.get(task.node_id)
    if not (service.has_slots and service.spec.is_global) or node is None or not task.wanted:
        return False
    if _is_paused(node) and node.id in _matching_nodes(state, service.spec):
        return True
    if holds_global_tasks(state, node):
        return True
    live = service.live_rollout
    if live is None or live.ending:
        return False
    revisions = (live.from_revision, live.to_revision)
    templates = (each.template for each in service.revisions if each.number in revisions)
    return any(node.id in _matching_nodes(state, template) for template in templates)


def holds_global_tasks(state: ClusterState, node: Node) -> bool:
    """Returns whether global tasks must stay on this draining node until all other tasks are
    gone.
    """
    if node.spec.availability is not Availability.DRAIN:
        return False
    return any(
        not task.status.state.terminal and not state.services[task.service].spec.is_global
        for task in state.tasks_on(node.id)
    )


def is_eligible(state: ClusterState, template: TaskTemplate, node: Node) -> bool:
    """Returns whether the node is eligible for a new task of the template, ignoring capacity."""
    return not _is_paused(node) and node.id in _matching_nodes(state, template)


def eligible_nodes(state: ClusterState, template: TaskTemplate) -> Collection[str]:
    """Returns the IDs of all nodes that are eligible for a new task of the template."""
    return {each for each in _matching_nodes(state, template) if not _is_paused(state.nodes[each])}


def is_leaving(node: Node | None) -> bool:
    """Returns whether the node should no longer run tasks: it is drained or is not a worker."""
    if node is None:
        return False
    drained = node.spec.availability is Availability.DRAIN
    return drained or NodeRole.WORKER not in node.spec.roles


def leaving_nodes(state: ClusterState) -> frozenset[str]:
    """Returns the IDs of the nodes that should no longer run tasks."""
    known = state.cache.newest(_EligibilityCache)
    if known.leaving.nodes is not state.nodes:
        leaving = known.leaving.advance(state.nodes, is_leaving)
        known = state.cache.keep(replace(known, leaving=leaving))
    return known.leaving.ids


def silent_nodes(state: ClusterState) -> frozenset[str]:
    """Returns the IDs of the silent nodes, whose tasks may or may not be running."""
    known = state.cache.newest(_EligibilityCache)
    if known.silent.nodes is not state.nodes:
        silent = known.silent.advance(state.nodes, lambda node: bool(node.status.silent_since))
        known = state.cache.keep(replace(known, silent=silent))
    return known.silent.ids


def drain_deadline(state: ClusterState, task: Task) -> datetime | None:
    """Returns when the task must leave its node even without a replacement, or None if never."""
    node = state.nodes.get(task.node_id)
    return node.drain_deadline if node is not None else None


def belongs_to_node(task: Task, node: Node) -> bool:
    """Returns whether the task belongs to this node, not to an earlier one with its name or
    number.
    """
    return task.node == node.spec.name and task.node_id in ("", node.id)


def explain_none(state: ClusterState, service: Service) -> str:
    """Explains why no node is eligible for the service."""
    nodes = sorted(state.nodes.values(), key=lambda node: node.spec.name)
    usage = [filters.NodeInfo(node=node) for node in nodes]
    return filters.explain(filters.static_filters(service.spec), usage)


_CACHE_SIZE_MAX = 256
_Requirements = tuple[tuple[str, ...], tuple[tuple[str, ...], ...]]
"""A template's constraints and image architectures."""


@dataclass(frozen=True, slots=True)
class _NodeSet:
    """The IDs of the nodes that meet a condition."""

    nodes: Mapping[str, Node] = field(default_factory=dict)
    ids: frozenset[str] = frozenset()

    def advance(self, nodes: Mapping[str, Node], meets: Callable[[Node], bool]) -> "_NodeSet":
        """Returns the set for `nodes`, and evaluates the condition only for changed nodes."""
        changed = {key: node for key, _, node in maps.changes(self.nodes, nodes)}
        added = (key for key, node in changed.items() if node is not None and meets(node))
        return _NodeSet(nodes, self.ids.difference(changed).union(added))


@dataclass(frozen=True, slots=True)
class _EligibilityCache:
    """Caches eligibility results, because every decision repeats the same queries."""

    leaving: _NodeSet = _NodeSet()
    silent: _NodeSet = _NodeSet()
    matching: Mapping[_Requirements, _NodeSet] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class _SlotNumbers:
    """The slot number of each node, which is the offset of its address in the mesh network.

    It is unique among the current nodes and never changes for a node.
    """

    nodes: Mapping[str, Node] = field(default_factory=dict)
    by_id: Mapping[str, int] = field(default_factory=dict)


def _slot_numbers(state: ClusterState) -> Mapping[str, int]:
    known = state.cache.newest(_SlotNumbers)
    if known.nodes is state.nodes:
        return known.by_id
    assert state.cluster is not None, "a service exists only in an initialized cluster"
    first = int(IPv4Network(state.cluster.spec.mesh_network).network_address)
    numbers = dict(known.by_id)
    for node_id, _, node in maps.changes(known.nodes, state.nodes):
        if node is None:
            del numbers[node_id]
        else:
            numbers[node_id] = int(IPv4Address(node.mesh.address)) - first
    return state.cache.keep(_SlotNumbers(state.nodes, numbers)).by_id


def _matching_nodes(state: ClusterState, template: TaskTemplate) -> frozenset[str]:
    """Returns the IDs of the nodes that are eligible for the template, treating paused ones as
    active.
    """
    requirements = template.placement.constraints, architectures.of(template)
    known = state.cache.newest(_EligibilityCache)
    found = known.matching.get(requirements) or _NodeSet()
    if found.nodes is state.nodes:
        return found.ids
    needs = filters.static_filters(template)
    found = found.advance(
        state.nodes, lambda node: filters.passes_all(needs, filters.NodeInfo(node=_as_active(node)))
    )
    others = known.matching if len(known.matching) < _CACHE_SIZE_MAX else {}
    state.cache.keep(replace(known, matching={**others, requirements: found}))
    return found.ids


def _as_active(node: Node) -> Node:
    if not _is_paused(node):
        return node
    return replace(node, spec=replace(node.spec, availability=Availability.ACTIVE))


def _is_paused(node: Node) -> bool:
    return node.spec.availability is Availability.PAUSE
