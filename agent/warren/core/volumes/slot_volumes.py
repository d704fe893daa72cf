"""Creates the volumes of a stateful service's slots, and describes them in plans.

The orchestrator creates a slot's volumes together with its first task. Nothing here removes one:
scaling down and removing the service keep them, and a slot that returns finds its data again.
"""

from collections.abc import Callable, Iterator
from datetime import datetime

from warren.core.base import names
from warren.model import image_volumes, slot_templates
from warren.model.services import ServiceSpec, TaskTemplate
from warren.model.volumes import VolumeSpec
from warren.state import mounts
from warren.state.cluster import ClusterState
from warren.state.commands import PutVolume

PLAN_LINES_MAX = 20


def creations(
    state: ClusterState,
    template: TaskTemplate,
    slot: int,
    now: datetime,
    new_id: Callable[[], str],
    service: str = "",
) -> tuple[PutVolume, ...]:
    """Returns the commands that create those of the slot's volumes that do not exist."""
    return tuple(
        PutVolume(spec=spec, id=new_id(), expected_version=0, now=now)
        for spec in specs(template, slot, service)
        if spec.name not in state.volumes
    )


def specs(template: TaskTemplate, slot: int, service: str = "") -> tuple[VolumeSpec, ...]:
    """Returns the specs that the slot's volumes are created with."""
    found: dict[str, VolumeSpec] = {}
    labels = image_volumes.labels(service, template)
    for mount in slot_templates.per_slot_mounts(template):
        name = slot_templates.volume_name(mount, slot)
        if name not in found or mount.has_volume_settings:
            found[name] = VolumeSpec(
                name=name,
                uid=mount.uid,
                gid=mount.gid,
                mode=mount.mode or "0755",
                labels=labels.get(mount.source, {}),
            )
    return tuple(found.values())


def being_removed(state: ClusterState, template: TaskTemplate, slot: int) -> str:
    """Returns the name of one of the slot's volumes whose data is being deleted, or ""."""
    own = (slot_templates.volume_name(m, slot) for m in slot_templates.per_slot_mounts(template))
    return next(
        (name for name in own if name in state.volumes and state.volumes[name].removing), ""
    )


def plan_lines(
    state: ClusterState, before: ServiceSpec | None, after: ServiceSpec | None
) -> tuple[str, ...]:
    """Returns a line for each per-slot volume that the change starts or stops using."""
    lines = list(_iter_lines(state, _volumes(before), _volumes(after)))
    if len(lines) <= PLAN_LINES_MAX:
        return tuple(lines)
    more = names.count(len(lines) - PLAN_LINES_MAX, "more volume")
    return (*lines[:PLAN_LINES_MAX], f"and {more}")


def _volumes(spec: ServiceSpec | None) -> dict[str, None]:
    return dict.fromkeys(mounts.slot_volumes(spec, spec.replicas)) if spec is not None else {}


def _iter_lines(state: ClusterState, old: dict[str, None], new: dict[str, None]) -> Iterator[str]:
    for name in {**old, **new}:
        volume = state.volumes.get(name)
        data = f" with its data on {volume.node_name}" if volume and volume.node_name else ""
        if name not in old:
            yield f"volume {name}  {'create' if volume is None else 'reuse'}{data}"
        elif name not in new and volume is not None:
            yield f"volume {name}  keep{data}"
