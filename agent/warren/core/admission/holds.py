"""Recognizes the writes with which a volume backup or restore stops its services and starts them.

It labels the volume with each service's replica count, scales the service to 0 and back, and
removes the label. No policy may interrupt that, or the service would stay at 0. The label is
trusted only because a write that sets it to any other count violates every policy for services.
"""

from dataclasses import replace

from warren.model.services import ServiceSpec
from warren.model.volumes import HOLD_LABEL, VolumeSpec
from warren.state.cluster import ClusterState


def is_step(state: ClusterState, before: object, after: object) -> bool:
    """Returns whether the change is nothing but one of these writes."""
    if isinstance(before, VolumeSpec) and isinstance(after, VolumeSpec):
        is_same = _without_holds(before) == _without_holds(after)
        return is_same and not label_problem(state, before, after)
    if not isinstance(before, ServiceSpec) or not isinstance(after, ServiceSpec):
        return False
    stops_or_starts = bool(before.replicas) != bool(after.replicas)
    if not stops_or_starts or replace(before, replicas=after.replicas) != after:
        return False
    key, count = f"{HOLD_LABEL}{after.name}", str(before.replicas or after.replicas)
    return any(each.spec.labels.get(key) == count for each in state.volumes.values())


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
