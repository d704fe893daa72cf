"""Decides whether a task can run only on its current node.

A drain stops such a task instead of waiting for a replacement (`orchestrator.py`). A task is pinned
when every other worker is ruled out by one of these:

    a local volume, a constraint, the image's architecture, or a node permission
    any of these for a service that it is placed `with`
    a host port that is in use there
    the volumes of other slots, which leave no room for this one's

Another worker that is down, drained, full or at `max_per_node` does not pin a task: that can
change, and the drain waits for it. Being on the only worker does not pin a task either, and neither
does a local volume if the drain moves volumes.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from operator import is_

from warren.core.placement import affinity_filters, filters, loads, slot_filters, volume_filters
from warren.core.placement.filters import Filter, NodeInfo
from warren.model import slot_templates
from warren.model.nodes import Node, NodeRole
from warren.model.services import Service, TaskTemplate
from warren.model.tasks import Task
from warren.state import mounts
from warren.state.cluster import ClusterState

_STATE_FILTERS = (filters.Ready, filters.IsWorker, filters.Available)


@dataclass(frozen=True, slots=True, kw_only=True)
class Pinning:
    """The reason why a task cannot move."""

    reason: str
    by_port: bool = False
    """True if other nodes are suitable, but a host port of the service is in use on each."""


def for_task(state: ClusterState, service: Service, task: Task) -> Pinning | None:
    """Returns why the task is pinned, or None. During a rollout, both revisions must be pinned."""
    node = state.nodes[task.node_id]
    if for_template(state, service, task.template, node) is None:
        return None
    return for_template(state, service, slot_templates.for_slot(service.spec, task.slot), node)


def for_template(
    state: ClusterState, service: Service, template: TaskTemplate, node: Node
) -> Pinning | None:
    """Returns why a task with this template would be pinned to the node, or None."""
    usage = _node_usage(state)
    own = usage.by_id[node.id]
    others = [each for each in usage.workers if each is not own]
    return _for_template(state, service, template, own, others)


def awaited_volume(state: ClusterState, service: Service, task: Task) -> str:
    """Returns a volume that the drain of the task's node must move for the task to leave, or ""."""
    node = state.nodes.get(task.node_id)
    if node is None or not node.moves_volumes or for_task(state, service, task) is not None:
        return ""
    ties = mounts.bindings(state, task.template)
    return next((tie.volume for tie in ties if not tie.lost_writer), "")


@dataclass(frozen=True, slots=True)
class _NodeUsage:
    """The usage of all nodes. It is cached, because a drain asks about each service on its node."""

    sources: tuple[object, ...] = (None, None, None, None)
    """The mappings of the state that the usage was computed from."""
    by_id: Mapping[str, NodeInfo] = field(default_factory=dict)
    workers: Sequence[NodeInfo] = ()


def _node_usage(state: ClusterState) -> _NodeUsage:
    known = state.cache.newest(_NodeUsage)
    sources = state.nodes, state.tasks, state.services, state.volumes
    if all(map(is_, known.sources, sources)):
        return known
    usage = filters.node_infos(state, (), stopping=False)
    workers = [each for each in usage if NodeRole.WORKER in each.node.spec.roles]
    return state.cache.keep(_NodeUsage(sources, {each.node.id: each for each in usage}, workers))


def _for_template(
    state: ClusterState,
    service: Service,
    template: TaskTemplate,
    own: NodeInfo,
    others: Sequence[NodeInfo],
) -> Pinning | None:
    needs = tuple(_permanent_filters(state, template))
    if not filters.passes_all(needs, own):
        return None  # The task would not come back to this node.
    name = own.node.spec.name
    ties = [
        need
        for need in needs
        if isinstance(need, volume_filters.OnVolumeNode) and not need.tie.lost_writer
    ]
    if ties and not own.node.moves_volumes:
        return Pinning(reason=f"volume {ties[0].tie.volume} is on {name}")
    needs = tuple(need for need in needs if need not in ties)
    suitable = [each for each in others if filters.passes_all(needs, each)]
    if not suitable:
        is_pinned = others or template.placement.constraints
        return Pinning(reason=f"only {name} meets its placement rules") if is_pinned else None
    apart = slot_filters.filters_for(state, service.spec, template)
    if not (suitable := [each for each in suitable if filters.passes_all(apart, each)]):
        return Pinning(reason="every other suitable node has the volume of another slot")
    ports = [filters.FreeHostPort(port) for port in loads.host_ports(template, service.spec.ports)]
    if any(filters.passes_all(ports, each) for each in suitable):
        return None
    return Pinning(reason="its host port is in use on every other suitable node", by_port=True)


def _permanent_filters(state: ClusterState, template: TaskTemplate) -> Iterator[Filter]:
    """Yields the filters whose result depends on neither the state nor the load of a node."""
    names = affinity_filters.dependencies(state.services, template.placement.with_)
    neighbours = (state.services[name].spec for name in names if name in state.services)
    for each in (template, *neighbours):
        yield from (
            f for f in filters.node_filters(each, state) if not isinstance(f, _STATE_FILTERS)
        )
