"""Keeps a slot's volumes away from the nodes on which the slot could never start.

Other filters count tasks, but a volume also ties a slot that has none now.
This applies to the first placement of a slot, and to volume moves.
"""

import sys
from collections import Counter
from dataclasses import dataclass

from warren.core.placement import loads
from warren.core.placement.explanations import format_rejections
from warren.core.placement.volume_filters import VolumeTarget
from warren.model import slot_templates
from warren.model.services import NetworkMode, ServiceSpec, TaskTemplate
from warren.state import mounts
from warren.state.cluster import ClusterState


@dataclass(frozen=True, slots=True)
class FreeOfOtherSlots:
    """Rejects the nodes whose volumes already tie as many slots to them as may run there."""

    service: str
    full: frozenset[str]

    def passes(self, usage: VolumeTarget) -> bool:
        return usage.node.id not in self.full

    def explain(self, count: int, total: int) -> str:
        what = f"the volume of another slot of {self.service}"
        return format_rejections(
            count, total, f"every node has {what}", (f"has {what}", f"have {what}")
        )


def other_slots(
    state: ClusterState, spec: ServiceSpec, template: TaskTemplate, highest: int = sys.maxsize
) -> Counter[str]:
    """Counts the slots whose volumes are on each node or on their way there, by node ID.

    Slots that scaling has removed count too, up to `highest`. `template` is that of the slot to
    leave out.
    """
    own = {mount.source for mount in mounts.volume_mounts(template)}
    tied = {
        (volume.move.target_id if volume.move and volume.is_moving else volume.node_id, slot)
        for mount in slot_templates.per_slot_mounts(spec)
        for name, volume in state.volumes.items()
        if mounts.is_slot_volume(mount, name) and name not in own
        if volume.is_local and not volume.removing
        if (slot := int(name.rpartition("-")[2])) <= highest
    }
    return Counter(node_id for node_id, _ in tied)


def filters_for(
    state: ClusterState, spec: ServiceSpec, template: TaskTemplate, highest: int = sys.maxsize
) -> tuple[FreeOfOtherSlots, ...]:
    """Returns the filter for the nodes that may hold the volumes of a slot."""
    is_alone = loads.host_ports(template, spec.ports) or template.network_mode is NetworkMode.HOST
    most = 1 if is_alone else template.placement.max_per_node
    counts = other_slots(state, spec, template, highest).items() if most else ()
    full = frozenset(node_id for node_id, count in counts if count >= most)
    return (FreeOfOtherSlots(spec.name, full),) if full else ()


def for_new_slot(
    state: ClusterState, service: str, template: TaskTemplate
) -> tuple[FreeOfOtherSlots, ...]:
    """Returns the filter for a slot whose volumes have no node yet.

    A slot that scaling has removed does not count, because that could keep this one from running.
    """
    is_of_slot = template.stateful and not slot_templates.per_slot_mounts(template)
    if not is_of_slot or service not in state.services or mounts.bindings(state, template):
        return ()
    spec = state.services[service].spec
    return filters_for(state, spec, template, spec.replicas)
