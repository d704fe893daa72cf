"""Applies the commands that change volumes.

The placement invariants are in `state/mounts.py`. In addition, every volume that a service mounts
exists, and a volume in use cannot be removed. A volume with data on a node is removed in two steps,
so that its record is deleted only after its data.
"""

from warren.model import containers
from warren.model.backups import BackupStatus
from warren.model.nodes import Node
from warren.model.records import replace
from warren.model.services import TaskTemplate
from warren.model.tasks import Task
from warren.model.volumes import DataState, Volume
from warren.state import commands as c
from warren.state import maps, mounts
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing, expect_version


def put(state: ClusterState, command: c.PutVolume) -> ClusterState:
    """Creates or updates a volume."""
    spec = command.spec
    before = state.volumes.get(spec.name)
    expect_version(before, command.expected_version, f"volume {spec.name}")
    if before is not None:
        _require_not_removing(before)
        _require_one_writer(state, before, command)
        if spec.driver != before.spec.driver:
            raise Rejection(
                "InvalidInput",
                f"cannot change the driver of volume {spec.name}: it uses {before.spec.driver}",
            )
        after = replace(before, spec=spec, version=state.index, updated_at=command.now)
        return _with_volume(state, after)
    node = _node(state, spec.node) if spec.node else None
    volume = Volume(
        spec=spec,
        id=command.id,
        version=state.index,
        created_at=command.now,
        updated_at=command.now,
        node_id=node.id if node is not None else "",
        node_name=spec.node,
        traits=command.traits,
    )
    return _with_volume(state, volume)


def remove(state: ClusterState, command: c.RemoveVolume) -> ClusterState:
    """Deletes a volume, or marks it as removing if it has data on a node. Rejects it if in use."""
    volume = existing(state.volumes, command.name, "volume")
    if volume.removing:
        return state
    _require_not_busy(volume)
    if command.expected_version:
        expect_version(volume, command.expected_version, f"volume {command.name}")
    users = mounts.users(state, command.name)
    if users:
        raise Rejection("FailedPrecondition", in_use_message(command.name, users))
    # Of the drivers for network storage, only programs delete data.
    has_data = volume.node_id in state.nodes if volume.is_local else volume.traits is not None
    if not has_data and (volume.is_local or volume.backups is None):  # Tests leave copies.
        return replace(state, volumes=maps.without(state.volumes, command.name))
    leaving = replace(volume, removing=True, version=state.index, updated_at=command.now)
    return _with_volume(state, leaving)


def delete(state: ClusterState, command: c.ForgetVolume) -> ClusterState:
    """Deletes the record of a volume whose data has been deleted."""
    volume = state.volumes.get(command.name)
    if volume is None or volume.id != command.id:
        return state
    if not volume.removing:
        raise Rejection("FailedPrecondition", f"volume {command.name} is not being removed")
    return replace(state, volumes=maps.without(state.volumes, command.name))


def release(state: ClusterState, command: c.ReleaseVolume) -> ClusterState:
    """Unbinds a volume from its node, or binds it to another node.

    The command is rejected while a task uses the volume. A volume that is being removed, and is
    waiting for a lost node, is deleted immediately.
    """
    volume = existing(state.volumes, command.name, "volume")
    if command.expected_version:
        expect_version(volume, command.expected_version, f"volume {command.name}")
    _require_not_busy(volume)
    mounted_by = sorted(
        task.name for task in mounts.live_tasks(state, command.name) if task.node_id
    )
    if mounted_by:
        raise Rejection("FailedPrecondition", mounted_message(command.name, tuple(mounted_by)))
    if volume.removing:
        return replace(state, volumes=maps.without(state.volumes, command.name))
    node = _node(state, command.node) if command.node else None
    starts_over = volume.is_local and node is None and volume.node_id
    data = DataState.PRESUMED if volume.data is DataState.MISSING else volume.data
    if starts_over and data is not DataState.UNKNOWN:
        data = DataState.NEW
    after = replace(
        volume,
        spec=replace(volume.spec, node=command.node),
        id=command.id if starts_over else command.copy or volume.id,
        data=data,
        copies=(),
        node_id=node.id if node is not None else "",
        node_name=command.node,
        move=None,
        # Retention never deletes the snapshots of the old data, because a new series begins.
        backups=_without_series(volume) if starts_over else volume.backups,
        # An old copy may now be the only one, so it is no longer deleted.
        leftovers=tuple(each for each in volume.leftovers if each.is_incoming),
        version=state.index,
        updated_at=command.now,
    )
    return _with_volume(state, after)


def _without_series(volume: Volume) -> BackupStatus | None:
    return replace(volume.backups, series="") if volume.backups is not None else None


def set_data(state: ClusterState, command: c.SetVolumeData) -> ClusterState:
    """Records whether a volume has held data. Only a release makes a volume new again."""
    volume = existing(state.volumes, command.name, "volume")
    after = replace(volume, data=command.data, copies=command.copies)
    is_same = (volume.id, volume.node_id) == (command.id, command.node_id)
    if not is_same or (volume.has_held_data and not after.has_held_data):
        raise Rejection("Conflict", f"volume {command.name} was modified")
    return _with_volume(state, after)


def hold(state: ClusterState, command: c.HoldVolume) -> ClusterState:
    """Holds a volume. Its version stays, because no setting of the user changes."""
    volume = existing(state.volumes, command.name, "volume")
    _require_not_removing(volume)
    _require_not_busy(volume)
    if command.renews and (volume.hold is None or volume.hold.since != command.hold.since):
        raise Rejection("Conflict", f"the hold of volume {command.name} has ended")
    return _with_volume(state, replace(volume, hold=command.hold))


def resume(state: ClusterState, command: c.ResumeVolume) -> ClusterState:
    """Ends the hold of a volume."""
    volume = existing(state.volumes, command.name, "volume")
    if volume.is_restoring:
        _require_not_busy(volume)
    if command.expired not in (None, volume.hold):
        raise Rejection("Conflict", f"the hold of volume {command.name} was renewed")
    return _with_volume(state, replace(volume, hold=None))


def require_mounts(state: ClusterState, template: TaskTemplate) -> None:
    """Rejects the command if the template mounts a missing volume."""
    name = mounts.missing(state, template)
    if name:
        raise Rejection("FailedPrecondition", f"volume {name} not found")


def bind_to_node(state: ClusterState, task: Task, node: Node) -> ClusterState:
    """Binds the task's volumes to its node. Rejects the command if they cannot be used there."""
    if not containers.all_mounts(task.template):
        return state
    why = mounts.placement_error(state, task, node.id)
    if why:
        raise Rejection("Conflict", f"{task.id} cannot run on {node.spec.name}: {why}")
    for mount in mounts.volume_mounts(task.template):
        volume = state.volumes[mount.source]
        binds = (
            not volume.node_id
            if volume.is_local
            else mounts.needs_exclusive_write(volume, task.template)
        )
        if binds and volume.node_id != node.id:
            state = _with_volume(state, replace(volume, node_id=node.id, node_name=node.spec.name))
    return state


def in_use_message(name: str, users: tuple[str, ...]) -> str:
    """Returns the message for a volume that cannot be removed because it is in use."""
    noun = "service" if len(users) == 1 else "services"
    return f"volume {name} is used by {noun} {', '.join(users)}"


def mounted_message(name: str, tasks: tuple[str, ...]) -> str:
    """Returns the message for a volume that cannot be released because tasks have it mounted."""
    noun = "task" if len(tasks) == 1 else "tasks"
    return f"volume {name} is mounted by {noun} {', '.join(tasks)}"


def moving_message(volume: Volume) -> str:
    """Returns the message for a request that conflicts with the volume's live move."""
    assert volume.move is not None
    name = volume.spec.name
    return (
        f"volume {name} is being moved to {volume.move.target}: wait for the move, or run "
        f"warren volume move {name} --cancel"
    )


def busy_message(volume: Volume) -> str:
    """Returns the message for a request that conflicts with a move or a restore, if one does."""
    if volume.is_restoring:
        name = volume.spec.name
        return (
            f"volume {name} is being restored: wait for that, or run warren volume restore "
            f"{name} --cancel"
        )
    return moving_message(volume) if volume.is_moving else ""


def _require_not_busy(volume: Volume) -> None:
    if message := busy_message(volume):
        raise Rejection("FailedPrecondition", message)


def _node(state: ClusterState, name: str) -> Node:
    node = state.node_named(name)
    if node is None:
        raise Rejection("NotFound", f"node {name} not found")
    return node


def _require_not_removing(volume: Volume) -> None:
    if volume.removing:
        raise Rejection("FailedPrecondition", f"volume {volume.spec.name} is being removed")


def _require_one_writer(state: ClusterState, before: Volume, command: c.PutVolume) -> None:
    """Rejects turning off `shared` while several tasks write to the volume."""
    if not before.spec.shared or command.spec.shared:
        return
    name = command.spec.name
    writers = [
        t.name for t in mounts.live_tasks(state, name) if t.node_id and mounts.writes(t, name)
    ]
    if len(writers) > 1:
        raise Rejection("FailedPrecondition", mounted_message(name, tuple(sorted(writers))))


def _with_volume(state: ClusterState, volume: Volume) -> ClusterState:
    return replace(state, volumes=maps.put(state.volumes, volume.spec.name, volume))
