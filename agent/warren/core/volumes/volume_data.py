"""Decides which volumes have held data, and which of them have lost it.

    UNKNOWN -> NEW or PRESUMED    when the volume has a node, by the history of its tasks
    any     -> PRESENT, MISSING   when its node reports that

Only a release makes a volume NEW again. The history is needed because releases before 0.4.0 have
recorded nothing, and the directory may be gone before a worker can report it.

A volume that is not local becomes PRESUMED when any node reports that a program has mounted it.
Only that program can tell whether its data is missing.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from warren.model.tasks import Task, TaskState
from warren.model.volume_moves import MovePhase
from warren.model.volumes import DataState, Volume, VolumeCopy, VolumeReport
from warren.state import mounts
from warren.state.cluster import ClusterState
from warren.state.commands import SetVolumeData


def records(
    state: ClusterState, reports: Mapping[str, VolumeReport], recorded_since: int
) -> Iterator[SetVolumeData]:
    """Yields the records that have changed. `reports` has those of connected nodes, by node ID.

    A volume that was created or assigned after the log index `recorded_since` has no history.
    """
    reported: dict[tuple[str, str], DataState] = {}
    copies = defaultdict[str, set[VolumeCopy]](set)
    names = {each: state.nodes[each].spec.name for each in reports if each in state.nodes}
    for node_id, node in names.items():
        report = reports[node_id]
        reported |= {(node_id, each): DataState.PRESUMED for each in report.mounted}
        reported |= {(node_id, each): DataState.PRESENT for each in report.found}
        reported |= {(node_id, each): DataState.MISSING for each in report.missing}
        for name, _, copy_id in (each.partition(".") for each in report.found):
            copies[name].add(VolumeCopy(node=node, id=copy_id))
    silent = {node.spec.name for node in state.nodes.values() if node.id not in names}
    mounted = {each for node_id in names for each in reports[node_id].mounted}
    for name, volume in state.volumes.items():
        if volume.removing or (volume.is_local and not volume.node_id):
            continue
        data = reported.get((volume.node_id, volume.directory), volume.data)
        if not volume.is_local:
            data = DataState.PRESUMED if volume.directory in mounted else volume.data
        elif data is DataState.UNKNOWN:
            is_used = volume.version <= recorded_since and has_held_data(state, volume)
            data = DataState.PRESUMED if is_used else DataState.NEW
        found: tuple[VolumeCopy, ...] = ()
        if data is DataState.MISSING or mounts.has_left(state, volume):
            found = tuple(sorted({*copies[name], *(c for c in volume.copies if c.node in silent)}))
        if (data, found) != (volume.data, volume.copies):
            yield SetVolumeData(
                name=name, id=volume.id, node_id=volume.node_id, data=data, copies=found
            )


def with_records(state: ClusterState) -> ClusterState:
    """Completes the records in a backup. They must be there before its tasks are scheduled."""
    used = {
        name: replace(volume, data=DataState.PRESUMED)
        for name, volume in state.volumes.items()
        if not volume.has_held_data and has_held_data(state, volume)
    }
    return replace(state, volumes={**state.volumes, **used})


def has_held_data(state: ClusterState, volume: Volume) -> bool:
    """Returns whether the volume has been used, by its record or else by its history."""
    name = volume.spec.name
    tasks = state.tasks_on(volume.node_id)
    if volume.data is DataState.NEW:  # An older worker reports nothing.
        return any(t.status.state is TaskState.RUNNING for t in _tasks_with(volume, tasks))
    if volume.has_held_data or was_used(volume, tasks):
        return True
    return volume.is_local and bool(volume.node_id) and _was_stopped(state, name)


def was_used(volume: Volume, tasks: Iterable[Task]) -> bool:
    """Returns whether the tasks of its node suggest that a volume without a record has data."""
    if not volume.is_local or not volume.node_id:
        return False
    if volume.move is not None and volume.move.phase is MovePhase.DONE:
        return True
    own = list(_tasks_with(volume, tasks))
    # A volume that the user has not assigned to a node has got its node from a task.
    return any(map(_has_started, own)) if own else not volume.spec.node


def _tasks_with(volume: Volume, tasks: Iterable[Task]) -> Iterator[Task]:
    """Yields the tasks that mount the volume, except those that may have had an earlier one."""
    since = volume.created_at if volume.spec.node else volume.updated_at
    for task in tasks if volume.is_local else ():
        is_earlier = task.status.state.terminal and task.status.since < since
        sources = (mount.source for mount in mounts.volume_mounts(task.template))
        if volume.spec.name in sources and not is_earlier:
            yield task


def _has_started(task: Task) -> bool:
    status = task.status
    if status.state in (TaskState.RUNNING, TaskState.LOST) or status.exit_code is not None:
        return True
    return status.state.terminal and bool(status.image_digest)


def _was_stopped(state: ClusterState, name: str) -> bool:
    """Returns whether a service with the volume was scaled to zero, which drops its tasks."""
    return any(
        not service.spec.replicas
        and service.updated_at > service.created_at
        and any(mount.source == name for mount in mounts.volume_mounts(service.spec))
        for service in state.services.values()
    )
