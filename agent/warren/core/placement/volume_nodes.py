"""Chooses the node for a volume that receives files before any task has used it.

Called by the API. A local volume stays on its first node, so the choice must suit the services that
will mount it. Services that share local volumes, or are placed with each other, need the same node.
"""

from collections.abc import Iterable, Mapping, Sequence

from warren.core.placement import affinity_filters, filters, ranking_filters, volume_filters
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound
from warren.model.nodes import Node
from warren.model.services import ServiceSpec, TaskTemplate
from warren.model.volumes import MountSpec, Volume
from warren.state import mounts
from warren.state.apply.volumes import moving_message
from warren.state.cluster import ClusterState


def choose(
    state: ClusterState, name: str, *, node: str = "", planned: Iterable[ServiceSpec] = ()
) -> tuple[Node, tuple[Volume, ...]]:
    """Returns the node that serves the copy, and the volumes that must be pinned to it first.

    `node` is the user's choice. `planned` are services that will be applied after the copy.
    """
    volume = state.volumes.get(name)
    if volume is None or volume.removing:
        raise NotFound(f"volume {name} not found")
    if node and state.node_named(node) is None:
        raise InvalidInput(f"node {node} not found", path="node")
    if volume.move is not None and volume.move.blocks_tasks:
        raise FailedPrecondition(moving_message(volume))
    if volume.is_local and volume.node_id:
        return _current_node(state, volume, node), ()
    specs = {each.spec.name: each.spec for each in state.services.values() if not each.removing}
    specs |= {spec.name: spec for spec in planned}
    group = _group(state, specs, name) if volume.is_local else []
    chosen = _best_node(state, volume, group, node)
    names = {name}.union(*(_local_volumes(state, spec) for spec in group))
    found = (state.volumes[each] for each in sorted(names))
    return chosen, tuple(each for each in found if each.is_local and not each.node_id)


def _current_node(state: ClusterState, volume: Volume, requested: str) -> Node:
    where = f"volume {volume.spec.name} is on {volume.node_name}"
    if requested not in ("", volume.node_name):
        raise FailedPrecondition(f"{where}, not on {requested}")
    if volume.node_id not in state.nodes:
        raise FailedPrecondition(f"{where}, which has left the cluster")
    return state.nodes[volume.node_id]


def _group(state: ClusterState, specs: Mapping[str, ServiceSpec], volume: str) -> list[ServiceSpec]:
    """Returns the services that must be on the volume's node, directly or through each other."""
    group: dict[str, ServiceSpec] = {}
    volumes, partners = {volume}, set[str]()
    while added := [
        spec
        for name, spec in specs.items()
        if name not in group and (name in partners or volumes & _local_volumes(state, spec))
    ]:
        for spec in added:
            group[spec.name] = spec
            volumes |= _local_volumes(state, spec)
            partners.update(spec.placement.with_)
    return list(group.values())


def _local_volumes(state: ClusterState, spec: ServiceSpec) -> set[str]:
    found = (state.volumes.get(mount.source) for mount in mounts.volume_mounts(spec))
    return {volume.spec.name for volume in found if volume is not None and volume.is_local}


def _best_node(
    state: ClusterState, volume: Volume, group: Sequence[ServiceSpec], requested: str
) -> Node:
    """Returns the best node. Static filters are required, and dynamic ones are only preferences."""
    name = volume.spec.name
    user = TaskTemplate(image="-", mounts=(MountSpec(source=name, target="/volume"),))
    required: list[filters.Filter]
    if requested:
        required = [filters.Ready(), *volume_filters.node_filters(state, user)]
    else:
        required = [each for spec in (user, *group) for each in filters.node_filters(spec, state)]
    preferred = [
        each
        for spec in group
        for each in filters.dynamic_filters(spec.name, spec, spec.ports, state)
    ]
    services = {
        n for spec in group for n in affinity_filters.related_services(state, spec.name, spec)
    }
    nodes = [
        each
        for each in filters.node_infos(state, services)
        if requested in ("", each.node.spec.name)
    ]
    candidates = [each for each in nodes if filters.passes_all(required, each)]
    if not candidates:
        reason = filters.explain(required, nodes)
        raise FailedPrecondition(f"no node is suitable for volume {name}: {reason}")

    def rank(usage: filters.NodeInfo) -> tuple[int, float, int]:
        score = ranking_filters.total_score(state, group, usage.node)
        return sum(not each.passes(usage) for each in preferred), -score, usage.tasks

    return min(candidates, key=rank).node
