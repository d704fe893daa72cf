"""Validates stateful services, per-slot mounts and placeholders. `plans/services.py` calls this.

Each error includes the field's path.
"""

from collections.abc import Iterator

from warren.core.base import amounts
from warren.model import containers, image_volumes, placeholders, slot_templates
from warren.model.constraints import DNS_LABEL
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.rollouts import Strategy
from warren.model.services import ServiceMode, ServiceSpec, SlotOrder
from warren.model.volumes import MountKind, MountSpec
from warren.state import mounts
from warren.state.cluster import ClusterState

_HIGHEST_SLOT = 10_000
_SOURCE_CHARACTERS_MAX = 57
"""The length of a source that leaves room for the highest slot in the name of its volume."""
_HOST_NAME_PLACEHOLDERS = (placeholders.SLOT, placeholders.SERVICE, placeholders.NODE)


def check(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput for an invalid spec, or FailedPrecondition for a volume conflict."""
    _check_placeholders(spec)
    for prefix, view in containers.by_path(spec, spec.name).items():
        for index, mount in enumerate(view.mounts):
            path = f"{prefix}.mounts[{index}]"
            _check_mount(spec, mount, path)
            if mount.per_slot:
                _check_volumes(spec, mount, state, f"{path}.source")
    if spec.slot_order is SlotOrder.ORDERED:
        _require_replicated(spec, f"{spec.name}.slot_order")
    if spec.stateful:
        _require_replicated(spec, f"{spec.name}.stateful")
        _check_update(spec)


def warnings(spec: ServiceSpec) -> Iterator[str]:
    """Yields a warning if the spec seems to use a placeholder without having turned them on."""
    if spec.placeholders:
        return
    for path, text in placeholders.texts_of(spec, spec.name):
        for name in set(placeholders.names_in(text)).intersection(placeholders.NAMES):
            yield f"{path}: $({name}) is passed on as literal text: set placeholders to true"
            return


def _check_placeholders(spec: ServiceSpec) -> None:
    if spec.placeholders:
        for path, text in placeholders.texts_of(spec, spec.name):
            for name in placeholders.names_in(text):
                if name not in placeholders.NAMES:
                    valid = ", ".join(map(placeholders.reference, placeholders.NAMES))
                    message = f"$({name}) is not a placeholder; valid placeholders are {valid}"
                    raise InvalidInput(message, path=path)
    if "$" in spec.hostname:
        _check_host_name(spec, f"{spec.name}.hostname")


def _check_host_name(spec: ServiceSpec, path: str) -> None:
    if not spec.placeholders:
        raise InvalidInput(
            f"{spec.hostname!r} has a placeholder: set placeholders to true", path=path
        )
    values = {
        placeholders.SLOT: str(_HIGHEST_SLOT),
        placeholders.SERVICE: spec.name,
        placeholders.NODE: "n",
    }
    longest = placeholders.expand(spec.hostname, values)
    if "$" in longest:
        valid = ", ".join(map(placeholders.reference, _HOST_NAME_PLACEHOLDERS))
        raise InvalidInput(f"{spec.hostname!r} may have only the placeholders {valid}", path=path)
    if problem := DNS_LABEL.check(longest):
        raise InvalidInput(problem, path=path)


def _check_mount(spec: ServiceSpec, mount: MountSpec, path: str) -> None:
    if not mount.per_slot:
        for name in ("uid", "gid"):
            if getattr(mount, name):
                raise InvalidInput("is only valid with per_slot", path=f"{path}.{name}")
        if mount.type is MountKind.VOLUME and ("$(" in mount.source or "{{" in mount.source):
            message = "cannot have placeholders: for a volume in each slot, set per_slot to true"
            raise InvalidInput(message, path=f"{path}.source")
        return
    if mount.type is not MountKind.VOLUME:
        message = f"is only valid for type volume, not {mount.type.value}"
        raise InvalidInput(message, path=f"{path}.per_slot")
    _require_replicated(spec, f"{path}.per_slot")
    if not spec.stateful:
        raise InvalidInput(
            "requires a stateful service: set stateful to true", path=f"{path}.per_slot"
        )
    if DNS_LABEL.check(mount.source) or len(mount.source) > _SOURCE_CHARACTERS_MAX:
        message = (
            f"{mount.source!r} is not the start of a volume name (lower-case letters, digits and "
            f"inner hyphens, at most {_SOURCE_CHARACTERS_MAX} characters)"
        )
        raise InvalidInput(message, path=f"{path}.source")
    for other in slot_templates.per_slot_mounts(spec):
        is_conflict = other.source == mount.source and _settings(other) != _settings(mount)
        if is_conflict and other.has_volume_settings and mount.has_volume_settings:
            message = f"another mount of {mount.source} has a different uid, gid or mode"
            raise InvalidInput(message, path=path)


def _settings(mount: MountSpec) -> tuple[int, int, str]:
    return mount.uid, mount.gid, mount.mode


def _require_replicated(spec: ServiceSpec, path: str) -> None:
    if spec.mode is ServiceMode.GLOBAL:
        message = "is only valid in replicated mode: the slots of a global service are its nodes"
        raise InvalidInput(message, path=path)
    if spec.mode is ServiceMode.JOB:
        message = "is only valid in replicated mode: the slots of a job last for one run"
        raise InvalidInput(message, path=path)


def _check_update(spec: ServiceSpec) -> None:
    path = f"{spec.name}.update"
    if spec.update is not None and spec.update.strategy is not Strategy.ROLLING:
        has = "its volume allows" if slot_templates.per_slot_mounts(spec) else "stateful allows"
        message = (
            f"{spec.update.strategy.value} runs two tasks in a slot at the same time, but {has} "
            "only one: use rolling"
        )
        if paths := [mount.target for _, mount in image_volumes.added_mounts(spec.name, spec)]:
            message += f", or add {', '.join(paths)} to disposable_paths"
        raise InvalidInput(message, path=f"{path}.strategy")
    least = spec.policy.min_healthy
    if least and spec.replicas and amounts.to_slots(least, spec.replicas) >= spec.replicas:
        message = (
            f"{least} of {spec.replicas} allows no task to stop, but a stateful service stops a "
            "task before it replaces it"
        )
        raise InvalidInput(message, path=f"{path}.min_healthy")


def _check_volumes(spec: ServiceSpec, mount: MountSpec, state: ClusterState, path: str) -> None:
    """Checks that the slots' volumes are available, and that no other service writes to them."""
    own = {slot_templates.volume_name(mount, slot) for slot in range(1, 1 + spec.replicas)}
    for name in sorted(own):
        if name in state.volumes and state.volumes[name].removing:
            raise FailedPrecondition(f"{path}: volume {name} is being removed")
    if mount.read_only:
        return
    if any(mounts.is_slot_volume(mount, name) for name in mounts.writable_volumes(spec)):
        message = f"the volumes {mount.source}-<slot> cannot also be written through another mount"
        raise InvalidInput(message, path=path)
    for name in sorted(state.volume_users(mount.source, per_slot=True) - {spec.name}):
        other = state.services[name]
        theirs = slot_templates.per_slot_mounts(other.spec)
        if any(each.source == mount.source and not each.read_only for each in theirs):
            message = f"service {name} already writes to the volumes {mount.source}-<slot>"
            raise FailedPrecondition(f"{path}: {message}")
        for volume in sorted(mounts.writable_volumes(other.spec)):
            if mounts.is_slot_volume(mount, volume):
                message = f"volume {volume} would belong to a slot, but service {name} writes to it"
                raise FailedPrecondition(f"{path}: {message}")
