"""Validates one-off jobs. `core/plans/services.py` calls this at apply time.

A one-off has the network access of another service, and writes to volumes beside their single
writer. Both stay within its stack, and a second writer is safe only on the same node.
"""

from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.services import ServiceSpec
from warren.state import mounts
from warren.state.cluster import ClusterState


def check(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput or FailedPrecondition if the spec is not a valid one-off."""
    one_off, path = spec.one_off, f"{spec.name}.one_off"
    before = state.services.get(spec.name)
    if before is not None and before.spec.one_off != one_off:
        raise InvalidInput("cannot be changed: remove the service first", path=path)
    if one_off is None:
        return
    if spec.job is None or spec.job.schedule:
        raise InvalidInput("is only valid for a job without a schedule", path=path)
    if not spec.stack or not spec.name.startswith(f"{spec.stack}-"):
        raise InvalidInput("requires a stack, and a name that starts with the stack's", path=path)
    for name in (one_off.service, *one_off.peers):
        other = state.services.get(name)
        if other is not None and other.spec.stack != spec.stack:
            raise FailedPrecondition(f"{path}: service {name} is not in stack {spec.stack}")
    for mount in mounts.volume_mounts(spec):
        if not mount.read_only and (reason := _write_refusal(spec, state, mount.source)):
            raise FailedPrecondition(f"{spec.name}: volume {mount.source} is not shared, {reason}")


def _write_refusal(spec: ServiceSpec, state: ClusterState, name: str) -> str:
    volume = state.volumes[name]
    if volume.spec.shared:
        return ""
    if not volume.is_local:
        return "and its writer may be on another node: mount it read-only"
    for user in mounts.users(state, name):
        if state.services[user].spec.stack != spec.stack:
            return f"and service {user} of another stack uses it"
    return ""
