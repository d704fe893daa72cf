"""Recognizes the writes with which a volume backup or restore stops its services and starts them.

It labels the volume with each service's replica count, scales the service to 0 and back, and
removes the label. No policy may interrupt that, or the service would stay at 0. The label can be
trusted for three reasons: it counts only for a service that mounts the volume, it can be set only
to the service's count, and every later change to the service is evaluated with that count too.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace

from warren.model import containers
from warren.model.services import ServiceSpec
from warren.model.volumes import HOLD_LABEL, VolumeSpec
from warren.state import mounts
from warren.state.cluster import ClusterState


def counts(service: ServiceSpec, volumes: Iterable[VolumeSpec]) -> dict[str, int]:
    """Returns the replica counts that the service's volumes hold for it, by volume name."""
    key, own = f"{HOLD_LABEL}{service.name}", containers.all_mounts(service)
    return {
        volume.name: int(count)
        for volume in volumes
        if (count := volume.labels.get(key, "")).isdecimal()
        and len(count) < 10
        and any(mounts.provides(mount, volume.name) for mount in own)
    }


def is_scaling_step(before: object, after: ServiceSpec, held: Mapping[str, int]) -> bool:
    """Returns whether the change only scales the service between 0 and one of the `counts`."""
    if not isinstance(before, ServiceSpec) or bool(before.replicas) == bool(after.replicas):
        return False
    is_scaled = replace(before, replicas=after.replicas) == after
    return is_scaled and (before.replicas or after.replicas) in held.values()


def is_label_step(state: ClusterState, before: object, after: object) -> bool:
    """Returns whether the change only adds true hold labels to a volume, or removes any."""
    if not isinstance(before, VolumeSpec) or not isinstance(after, VolumeSpec):
        return False
    is_same = _without_holds(before) == _without_holds(after)
    return is_same and not label_problem(state, before, after)


def label_problem(state: ClusterState, before: object, after: object) -> str:
    """Returns why a volume's new hold label is false, or an empty string."""
    if not isinstance(after, VolumeSpec):
        return ""
    known = before.labels if isinstance(before, VolumeSpec) else {}
    for key, count in sorted(after.labels.items()):
        if key.startswith(HOLD_LABEL) and known.get(key) != count:
            service = state.services.get(key.removeprefix(HOLD_LABEL))
            if service is None or count != str(service.spec.replicas):
                return (
                    f"the label {key} is reserved for backups, and must be the service's number "
                    "of replicas"
                )
    return ""


def _without_holds(spec: VolumeSpec) -> VolumeSpec:
    labels = {key: text for key, text in spec.labels.items() if not key.startswith(HOLD_LABEL)}
    return replace(spec, labels=labels)
