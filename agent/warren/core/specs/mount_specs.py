"""Validates a service's mounts. `core/plans/services.py` calls this at apply time.

Each error includes the field's path. Node permissions are not checked here, because nodes come and
go. If no node allows a path, the tasks stay pending with that reason.
"""

import re
from collections.abc import Iterator

from warren.core.base import amounts
from warren.core.specs import file_references
from warren.model import containers, slot_templates
from warren.model.constraints import DNS_LABEL
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.rollouts import Strategy, UpdateOrder
from warren.model.services import ServiceSpec
from warren.model.units import format_bytes
from warren.model.volumes import SHARED_MEMORY, MountKind, MountSpec, Volume
from warren.state import mounts, references
from warren.state.cluster import ClusterState

_RESERVED_PATHS = ("/proc", "/sys", "/dev", "/run/secrets")
"""The directories that cannot be mounted over, because the kernel or Warren provides their
content.
"""


def check(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput for invalid mounts, or FailedPrecondition if they conflict with the
    state.
    """
    for path, view in containers.by_path(spec, spec.name).items():
        _check_container(view, path, has_sidecars=bool(spec.sidecars))
    _check_volumes(spec, state)


def _check_container(spec: ServiceSpec, owner: str, *, has_sidecars: bool) -> None:
    """Checks the mounts of one container, whose path in the manifest is `owner`."""
    files = filter(file_references.has_file, references.all_of(spec))
    taken = {file_references.path_of(each): each.name for each in files}
    targets: dict[str, int] = {}
    for index, mount in enumerate(spec.mounts):
        path = f"{owner}.mounts[{index}]"
        if mount.target == SHARED_MEMORY:
            _check_shared_memory(spec, mount, path)
        else:
            _check_target(mount, f"{path}.target")
        if mount.target in targets:
            message = f"{mount.target} is already the target of mounts[{targets[mount.target]}]"
            raise InvalidInput(message, path=f"{path}.target")
        if mount.target in taken:
            message = (
                f"{mount.target} is already the target of secret or config {taken[mount.target]}"
            )
            raise InvalidInput(message, path=f"{path}.target")
        targets[mount.target] = index
        _check_source(mount, path)
        if mount.type is MountKind.TMPFS and mount.source:
            _check_shared_tmpfs(mount, f"{path}.source", has_sidecars=has_sidecars)


def _check_shared_tmpfs(mount: MountSpec, path: str, *, has_sidecars: bool) -> None:
    if not has_sidecars:
        message = (
            "is only valid for a tmpfs in a service with sidecars, which share it by this name"
        )
        raise InvalidInput(message, path=path)
    if not re.fullmatch(DNS_LABEL.regex, mount.source):
        message = f"{mount.source!r} must be a name of lowercase letters, digits and hyphens"
        raise InvalidInput(message, path=path)


def _check_shared_memory(spec: ServiceSpec, mount: MountSpec, path: str) -> None:
    if mount.type is not MountKind.TMPFS:
        raise InvalidInput(f"only a tmpfs can be mounted at {SHARED_MEMORY}", path=f"{path}.type")
    if mount.size and spec.shm_size and mount.size != spec.shm_size:
        sizes = f"{format_bytes(mount.size)} differs from shm_size, {format_bytes(spec.shm_size)}"
        raise InvalidInput(f"{sizes}: set only one of them", path=f"{path}.size")


def _check_target(mount: MountSpec, path: str) -> None:
    if not _is_normalized(mount.target) or mount.target == "/":
        raise InvalidInput(
            f"{mount.target!r} must be an absolute, normalized container path other than /",
            path=path,
        )
    closed = [root for root in _RESERVED_PATHS if f"{mount.target}/".startswith(f"{root}/")]
    if closed:
        raise InvalidInput(
            f"{mount.target} is inside {closed[0]}, where mounts are not allowed", path=path
        )


def _is_normalized(path: str) -> bool:
    if path == "/":
        return True
    parts = path.split("/")
    return parts[0] == "" and not any(part in ("", ".", "..") for part in parts[1:])


def _check_source(mount: MountSpec, path: str) -> None:
    if mount.type is not MountKind.TMPFS:
        for name, given in (("size", mount.size), ("mode", mount.mode)):
            if given and not (name == "mode" and mount.per_slot):
                message = f"is only valid for type tmpfs, not {mount.type.value}"
                raise InvalidInput(message, path=f"{path}.{name}")
    if mount.from_image and mount.type is not MountKind.VOLUME:
        message = f"is only valid for type volume, not {mount.type.value}"
        raise InvalidInput(message, path=f"{path}.from_image")
    if mount.file and (mount.type is not MountKind.VOLUME or mount.from_image or mount.per_slot):
        message = "is only valid for type volume, without from_image and per_slot"
        raise InvalidInput(message, path=f"{path}.file")
    match mount.type:
        case MountKind.TMPFS:
            if mount.read_only and not mount.source:
                raise InvalidInput(
                    "is not valid for a tmpfs, which would stay empty", path=f"{path}.read_only"
                )
        case MountKind.BIND:
            if not _is_normalized(mount.source):
                message = f"{mount.source!r} must be an absolute, normalized path on the node"
                raise InvalidInput(message, path=f"{path}.source")
        case MountKind.VOLUME:
            if not mount.source:
                raise InvalidInput(
                    "is required: specify the name of a volume", path=f"{path}.source"
                )


def _check_volumes(spec: ServiceSpec, state: ClusterState) -> None:
    nodes: dict[str, str] = {}
    for path, mount in _mounts_by_path(spec):
        if mount.type is not MountKind.VOLUME or mount.per_slot:
            continue
        volume = state.volumes.get(mount.source)
        if volume is None:
            raise FailedPrecondition(f"{path}.source: volume {mount.source} not found")
        if volume.removing:
            raise FailedPrecondition(f"{path}.source: volume {mount.source} is being removed")
        if mount.file and not volume.is_local:
            message = f"is only valid for a local volume, but {mount.source} is not local"
            raise InvalidInput(message, path=f"{path}.file")
        if volume.traits is not None and (mount.file or mount.from_image):
            message = f"is only valid for driver local, but {mount.source} has {volume.spec.driver}"
            raise InvalidInput(message, path=f"{path}.{'file' if mount.file else 'from_image'}")
        _check_volume_node(spec, volume, nodes, path)
        if mounts.needs_exclusive_write(volume, spec) and not mount.read_only:
            _check_writer(spec, volume, path)
            _check_other_writers(spec, volume, state, path)


def _mounts_by_path(spec: ServiceSpec) -> Iterator[tuple[str, MountSpec]]:
    for owner, view in containers.by_path(spec, spec.name).items():
        for index, mount in enumerate(view.mounts):
            yield f"{owner}.mounts[{index}]", mount


def _check_volume_node(spec: ServiceSpec, volume: Volume, nodes: dict[str, str], path: str) -> None:
    """Checks that the service's local volumes are on one node, and that the service is not
    global.
    """
    name = volume.spec.name
    if not volume.is_local:
        return
    if spec.is_global:
        message = f"volume {name} is local to one node, but a global service runs on all nodes"
        raise InvalidInput(message, path=f"{path}.source")
    if volume.node_name:
        other, node = next(iter(nodes.items()), (name, volume.node_name))
        if node != volume.node_name:
            message = f"volume {name} is on {volume.node_name}, but volume {other} is on {node}"
            raise FailedPrecondition(f"{path}.source: {message}")
        nodes[name] = volume.node_name


def _check_writer(spec: ServiceSpec, volume: Volume, path: str) -> None:
    """Checks that a service that writes to an unshared volume runs only one task at a time."""
    one = f"volume {volume.spec.name} is not shared, so it allows only one writer"
    if spec.autoscale is not None and spec.autoscale.max > 1:
        message = f"{one}, but autoscale.max is {spec.autoscale.max}"
        raise InvalidInput(message, path=f"{path}.source")
    if spec.is_global or spec.replicas > 1:
        tasks = "a task on each node" if spec.is_global else f"{spec.replicas} replicas"
        message = f"{one}, but the service has {tasks}"
        raise InvalidInput(message, path=f"{path}.source")
    policy = spec.policy
    if policy.strategy is not Strategy.ROLLING:
        message = f"{policy.strategy.value} runs old and new tasks at the same time, but {one}"
        raise InvalidInput(message, path=f"{spec.name}.update.strategy")
    stays = policy.min_healthy and amounts.min_healthy(policy, spec.replicas) >= spec.replicas
    if spec.replicas and stays and policy.order is UpdateOrder.START_FIRST:
        message = (
            f"{policy.min_healthy} prevents the old task from stopping before the new one starts: "
            f"{one}"
        )
        raise InvalidInput(message, path=f"{spec.name}.update.min_healthy")


def _check_other_writers(spec: ServiceSpec, volume: Volume, state: ClusterState, path: str) -> None:
    name = volume.spec.name
    for other in sorted(state.volume_users(name) - {spec.name}):
        if not _may_write(state.services[other].spec, name):
            continue
        message = f"volume {name} is not shared, and service {other} already writes to it"
        raise FailedPrecondition(f"{path}.source: {message}")


def _may_write(spec: ServiceSpec, name: str) -> bool:
    """Returns whether the service writes to the volume, or would after scaling up."""
    per_slot = (each for each in slot_templates.per_slot_mounts(spec) if not each.read_only)
    is_of_slot = any(mounts.is_slot_volume(each, name) for each in per_slot)
    return is_of_slot or name in mounts.writable_volumes(spec)


def check_sharing(state: ClusterState, volume: Volume) -> None:
    """Raises FailedPrecondition if the services that write to the volume require it to be
    shared.
    """
    for name in sorted(state.volume_users(volume.spec.name)):
        spec = state.services[name].spec
        if volume.spec.name not in mounts.writable_volumes(spec):
            continue
        try:
            _check_writer(spec, volume, f"{name}.mounts")
            _check_other_writers(spec, volume, state, f"{name}.mounts")
        except (InvalidInput, FailedPrecondition) as error:
            message = f"{volume.spec.name}.shared: is required by service {name}: {error}"
            raise FailedPrecondition(message) from None
