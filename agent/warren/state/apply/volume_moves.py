"""Applies the commands that move volumes.

A volume is bound to its target by one command, which is rejected unless the move is in its last
phase, every copy has a checksum, and no task has one of the volumes. A move that ends leaves
exactly one copy of each volume as a leftover, which is the evidence for deleting that copy.
"""

from collections.abc import Iterable, Mapping

from warren.model.records import replace
from warren.model.volume_moves import MovePhase, VolumeLeftover, VolumeMove
from warren.model.volumes import Volume
from warren.state import commands as c
from warren.state import maps, mounts
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing

_NEXT: Mapping[MovePhase, MovePhase] = {
    MovePhase.COPYING: MovePhase.WAITING,
    MovePhase.WAITING: MovePhase.STOPPING,
    MovePhase.STOPPING: MovePhase.FINISHING,
    MovePhase.FINISHING: MovePhase.DONE,
}


def begin(state: ClusterState, command: c.BeginVolumeMove) -> ClusterState:
    """Starts a move, unless one of its volumes has changed its node or is busy."""
    target = existing(state.nodes, command.target_id, "node")
    moving = []
    for name, copy_id in sorted(command.copy_ids.items()):
        volume = existing(state.volumes, name, "volume")
        is_there = volume.is_directory and volume.node_id == command.source_id != target.id
        if not is_there or volume.removing or volume.is_moving or volume.is_restoring:
            raise Rejection("Conflict", f"volume {name} was modified")
        move = VolumeMove(
            id=command.id,
            copy_id=copy_id,
            source=volume.node_name,
            target=target.spec.name,
            target_id=target.id,
            started_at=command.now,
            drain_version=command.drain_version,
            failed_targets=command.failed_targets,
        )
        moving.append(replace(volume, move=move))
    return _with_volumes(state, moving)


def advance(state: ClusterState, command: c.SetVolumeMove) -> ClusterState:
    """Keeps the phase of a live move, enters the next one, or ends the move early."""
    found = [
        (volume, volume.move)
        for _, volume in sorted(state.volumes.items())
        if volume.move is not None and volume.move.live and volume.move.id == command.id
    ]
    if not found:
        raise Rejection("Conflict", f"move {command.id} has ended")
    phase = found[0][1].phase
    if command.phase not in (phase, _NEXT[phase], MovePhase.FAILED, MovePhase.CANCELED):
        raise Rejection("Conflict", f"move {command.id} is {phase.value}")
    return _with_volumes(state, [_advanced(state, *each, command) for each in found])


def cancel(state: ClusterState, command: c.CancelVolumeMove) -> ClusterState:
    """Ends a live move and leaves its volumes where they are."""
    move = existing(state.volumes, command.name, "volume").move
    if move is None or not move.live:
        raise Rejection("Conflict", f"volume {command.name} is not being moved")
    return advance(state, c.SetVolumeMove(id=move.id, phase=MovePhase.CANCELED, now=command.now))


def forget_leftover(state: ClusterState, command: c.ForgetVolumeLeftover) -> ClusterState:
    """Removes the record of a leftover."""
    volume = existing(state.volumes, command.name, "volume")
    kept = tuple(each for each in volume.leftovers if each.id != command.id)
    return _with_volumes(state, [replace(volume, leftovers=kept)])


def _advanced(
    state: ClusterState, volume: Volume, move: VolumeMove, command: c.SetVolumeMove
) -> Volume:
    move = replace(move, phase=command.phase, message=command.message)
    if command.total_bytes:
        move = replace(move, copied_bytes=command.copied_bytes, total_bytes=command.total_bytes)
    if move.blocks_tasks and move.stopped_at is None:
        move = replace(move, stopped_at=command.now)
    if move.live:
        return replace(volume, move=move)
    move = replace(move, ended_at=command.now)
    if move.phase is MovePhase.DONE:
        return _switched(state, volume, move, command)
    unused = VolumeLeftover(
        id=move.copy_id, node_id=move.target_id, node_name=move.target, is_incoming=True
    )
    return replace(volume, move=move, leftovers=(*volume.leftovers, unused))


def _switched(
    state: ClusterState, volume: Volume, move: VolumeMove, command: c.SetVolumeMove
) -> Volume:
    name = volume.spec.name
    target = existing(state.nodes, move.target_id, "node")
    checksum = command.checksums.get(name, "")
    if not checksum or any(task.node_id for task in mounts.live_tasks(state, name)):
        raise Rejection("Conflict", f"the copy of volume {name} is not verified")
    old = VolumeLeftover(id=volume.id, node_id=volume.node_id, node_name=volume.node_name)
    return replace(
        volume,
        spec=replace(volume.spec, node=target.spec.name) if volume.spec.node else volume.spec,
        id=move.copy_id,
        node_id=target.id,
        node_name=target.spec.name,
        version=state.index,
        updated_at=command.now,
        move=replace(move, checksum=checksum),
        leftovers=(*volume.leftovers, old),
    )


def _with_volumes(state: ClusterState, changed: Iterable[Volume]) -> ClusterState:
    volumes = state.volumes
    for volume in changed:
        volumes = maps.put(volumes, volume.spec.name, volume)
    return replace(state, volumes=volumes)
