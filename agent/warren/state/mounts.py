"""Determines who uses each volume, and on which nodes a task with volumes may run.

`apply` guarantees these invariants no matter who proposes the commands:
- A local volume is bound to the node of its first use, and its tasks run on that node.
- A volume that is not shared has one writer at a time. A writer is a live, assigned task
  that does not mount the volume read-only. The task of a one-off job does not count, and
  `core/specs/one_off_specs.py` limits it to local volumes, where it is on the writer's node.
- If the writer was LOST, the next writer goes to the same node, whose worker makes sure
  that the first has stopped. Otherwise a user must release the volume, unless its driver is
  exclusive and so keeps a second node out by itself.
- No task is placed with a volume from the time that a move stops its tasks until the move ends.
- No task is placed with a volume that is held, or whose data is missing.

The functions are pure, and are used by `apply`, by placement filters, and for status reports.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from warren.model import containers, slot_templates
from warren.model.services import Service, TaskTemplate
from warren.model.tasks import Task, TaskState
from warren.model.volume_moves import VolumeMove
from warren.model.volumes import DataState, MountKind, MountSpec, Volume, missing_message
from warren.state import references
from warren.state.cluster import ClusterState


def volume_mounts(template: TaskTemplate) -> tuple[MountSpec, ...]:
    """Returns the mounts of type volume of all the template's containers, except per-slot ones."""
    if not (template.mounts or template.sidecars):
        return ()
    return tuple(
        mount
        for mount in containers.all_mounts(template)
        if mount.type is MountKind.VOLUME and not mount.per_slot
    )


def slot_volumes(template: TaskTemplate, replicas: int) -> Iterator[str]:
    """Yields the names of the per-slot volumes of this many slots, whether or not they exist."""
    for mount in slot_templates.per_slot_mounts(template):
        yield from (slot_templates.volume_name(mount, slot) for slot in range(1, 1 + replicas))


def is_slot_volume(mount: MountSpec, name: str) -> bool:
    """Returns True if the per-slot mount gives this volume to some slot."""
    source, _, slot = name.rpartition("-")
    return source == mount.source and slot.isdecimal() and not slot.startswith("0")


def provides(mount: MountSpec, name: str) -> bool:
    """Returns True if the mount gives this volume to some task."""
    if mount.per_slot:
        return is_slot_volume(mount, name)
    return mount.type is MountKind.VOLUME and mount.source == name


def writable_volumes(template: TaskTemplate) -> frozenset[str]:
    """Returns the names of the volumes of which a task with this template counts as a writer."""
    if template.one_off is not None:
        return frozenset()
    return frozenset(mount.source for mount in volume_mounts(template) if not mount.read_only)


def missing(state: ClusterState, template: TaskTemplate) -> str:
    """Returns the first mounted volume that is missing or being removed, or an empty string."""
    for mount in volume_mounts(template):
        volume = state.volumes.get(mount.source)
        if volume is None or volume.removing:
            return mount.source
    return ""


def users(state: ClusterState, name: str) -> tuple[str, ...]:
    """Returns the services that need the volume.

    A service needs it if it is mounted by the spec, by a revision of a live rollout, or by a live
    task. It does not need the volume of a slot that scaling has removed.
    """
    found = {each.spec.name for each in state.services.values() if name in _needed_volumes(each)}
    found |= {task.service for task in live_tasks(state, name)}
    return tuple(sorted(found))


@dataclass(frozen=True, slots=True, kw_only=True)
class VolumeUses:
    """The users of all volumes in a state, computed once for queries about many volumes."""

    services: Mapping[str, frozenset[str]]
    """The services that need each volume, as `users` defines it."""
    tasks: Mapping[str, tuple[str, ...]]
    """The names of the tasks that currently mount each volume."""


def uses(state: ClusterState) -> VolumeUses:
    """Returns the users of all volumes."""
    services: defaultdict[str, set[str]] = defaultdict(set)
    tasks: defaultdict[str, set[str]] = defaultdict(set)
    for service in state.services.values():
        for name in _needed_volumes(service):
            services[name].add(service.spec.name)
    for task in state.tasks.values():
        if not containers.all_mounts(task.template) or task.status.state.terminal:
            continue
        for mount in volume_mounts(task.template):
            services[mount.source].add(task.service)
            if task.node_id:
                tasks[mount.source].add(task.name)
    return VolumeUses(
        services={name: frozenset(found) for name, found in services.items()},
        tasks={name: tuple(sorted(found)) for name, found in tasks.items()},
    )


def _needed_volumes(service: Service) -> Iterator[str]:
    for template in references.active_templates(service):
        yield from (mount.source for mount in volume_mounts(template))
        yield from slot_volumes(template, service.spec.replicas)


def live_tasks(state: ClusterState, name: str) -> Iterator[Task]:
    """Yields the live tasks that mount the volume."""
    for task in state.tasks.values():
        if (
            containers.all_mounts(task.template)
            and not task.status.state.terminal
            and _mounts(task.template, name)
        ):
            yield task


def writes(task: Task, name: str) -> bool:
    """Returns True if the task can write to the volume."""
    return name in writable_volumes(task.template)


def needs_exclusive_write(volume: Volume, template: TaskTemplate) -> bool:
    """Returns True if a task with this template needs exclusive write access to the volume."""
    return not volume.spec.shared and volume.spec.name in writable_volumes(template)


@dataclass(frozen=True, slots=True)
class VolumeBinding:
    """A volume that restricts a task to one node."""

    volume: str
    node_id: str
    node_name: str
    lost_writer: str = ""
    """The name of the lost task that wrote to the volume on that node and may still be running."""


def bindings(state: ClusterState, template: TaskTemplate) -> tuple[VolumeBinding, ...]:
    """Returns the volumes that restrict tasks with this template to specific nodes."""
    found = []
    for mount in volume_mounts(template):
        volume = state.volumes.get(mount.source)
        if volume is None or not volume.node_id:
            continue
        lost = ""
        if not volume.is_local:
            if volume.traits is not None and volume.traits.exclusive:
                continue
            writer = (
                _last_writer(state, volume) if needs_exclusive_write(volume, template) else None
            )
            if writer is None or writer.status.state is not TaskState.LOST:
                continue
            if volume.node_id not in state.nodes:  # Removing the node declared the writer gone.
                continue
            lost = writer.name
        found.append(VolumeBinding(mount.source, volume.node_id, volume.node_name, lost))
    return tuple(found)


def blocking_move(state: ClusterState, template: TaskTemplate) -> tuple[str, VolumeMove] | None:
    """Returns a volume's name and its move, if that keeps the template's tasks from starting."""
    for mount in volume_mounts(template):
        volume = state.volumes.get(mount.source)
        if volume is not None and volume.move is not None and volume.move.blocks_tasks:
            return mount.source, volume.move
    return None


def has_left(state: ClusterState, volume: Volume) -> bool:
    """Returns whether the volume is on a node that is no longer in the cluster."""
    return volume.is_local and bool(volume.node_id) and volume.node_id not in state.nodes


def unavailable_reason(state: ClusterState, volume: Volume) -> str:
    """Returns why no task may start with the volume on any node, or an empty string."""
    node_left = has_left(state, volume)
    if volume.data is DataState.MISSING or (node_left and volume.has_held_data):
        return missing_message(volume, node_left=node_left)
    return held_message(volume) if volume.hold is not None else ""


def held_message(volume: Volume) -> str:
    """Returns the message for a volume that a backup or restore holds."""
    name, hold = volume.spec.name, volume.hold
    if hold is not None and hold.restoring and not volume.is_restoring:
        return (
            f"volume {name} is held until the restore of {hold.group or 'its stack'} is complete: "
            "if that was interrupted, run it again, or accept a mixture of old and restored "
            f"volumes with warren volume resume {name}"
        )
    if volume.is_restoring:
        return f"volume {name} is being restored"
    return (
        f"volume {name} is held for a backup or restore: wait for it, or if it was interrupted, "
        f"run warren volume resume {name}"
    )


def first_unavailable(state: ClusterState, template: TaskTemplate) -> str:
    """Returns the `unavailable_reason` of the first of the template's volumes that has one."""
    found = (state.volumes.get(mount.source) for mount in volume_mounts(template))
    return next(filter(None, (unavailable_reason(state, each) for each in found if each)), "")


def placement_error(state: ClusterState, task: Task, node_id: str) -> str:
    """Returns the reason why the task's volumes rule out this node, or an empty string."""
    if not containers.all_mounts(task.template):
        return ""
    gone = missing(state, task.template)
    if gone:
        return f"volume {gone} not found"
    if (blocking := blocking_move(state, task.template)) is not None:
        return f"volume {blocking[0]} is being moved"
    if reason := first_unavailable(state, task.template):
        return reason
    for binding in bindings(state, task.template):
        if binding.node_id != node_id:
            return f"volume {binding.volume} is on {binding.node_name}"
    for mount in volume_mounts(task.template):
        volume = state.volumes[mount.source]
        if needs_exclusive_write(volume, task.template):
            writer = _last_writer(state, volume)
            if writer is not None and writer.id != task.id and _is_active(writer):
                return f"volume {mount.source} already has a writer, {writer.name}"
    return ""


def _last_writer(state: ClusterState, volume: Volume) -> Task | None:
    """Returns the live writer on the volume's node if there is one, and otherwise the most
    recent.
    """
    name = volume.spec.name
    tasks = (task for task in state.tasks_on(volume.node_id) if writes(task, name))
    return max(tasks, key=lambda t: (_is_active(t), t.created_at, t.id), default=None)


def _is_active(task: Task) -> bool:
    return not task.status.state.terminal and task.status.state is not TaskState.PENDING


def _mounts(template: TaskTemplate, name: str) -> bool:
    return any(mount.source == name for mount in volume_mounts(template))
