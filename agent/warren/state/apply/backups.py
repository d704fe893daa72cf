"""Applies the commands for backups, restore tests and restores.

A restore holds its volume only once the data is complete. The command that ends it is rejected
while a task has the volume. It switches the volume to the restored copy, and lists the old one as a
leftover only if that is on the same node: a lost node may have newer data than the backup.
"""

from datetime import datetime

from warren.model.backups import STATE, BackupAction, BackupPhase, BackupRun, BackupStatus
from warren.model.records import replace
from warren.model.volume_moves import VolumeLeftover
from warren.model.volumes import DataState, Volume, VolumeHold
from warren.state import backups, maps, mounts
from warren.state import commands as c
from warren.state.apply import volumes
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing

RUNS_KEPT = 3
"""The number of runs of each action that a status retains."""


def begin(state: ClusterState, command: c.BeginBackupRun) -> ClusterState:
    """Starts a run, unless the volume is busy."""
    name, run = command.name, command.run
    if name != STATE:
        volume = existing(state.volumes, name, "volume")
        if volume.removing or volume.id != run.volume_id:
            raise Rejection("Conflict", f"volume {name} was modified")
        if reason := volumes.busy_message(volume):
            raise Rejection("FailedPrecondition", reason)
        if volume.hold is not None and volume.hold.group != _group(volume):
            raise Rejection("FailedPrecondition", mounts.held_message(volume))
    if (live := backups.status_of(state, name).live_run) is not None:
        if run.action is not BackupAction.RESTORE:
            raise Rejection("FailedPrecondition", f"a {live.action.noun} is in progress")
        state = postpone(state, name, "the volume is being restored", run.started_at)
    status = backups.status_of(state, name)
    dropped = [each for each in status.runs if each.action is run.action][: 1 - RUNS_KEPT]
    runs = (*(each for each in status.runs if each not in dropped), run)
    return _with_status(state, name, replace(status, series=status.series or run.id, runs=runs))


def advance(state: ClusterState, command: c.SetBackupRun) -> ClusterState:
    """Records the progress or the end of the live run."""
    live = backups.status_of(state, command.name).live_run
    if live is None or (live.id, live.phase) != (command.run.id, command.expected):
        raise Rejection("Conflict", f"the {command.run.action.noun} has changed its phase")
    return _with_run(state, command.name, command.run, command.now)


def postpone(state: ClusterState, name: str, reason: str, now: datetime) -> ClusterState:
    """Ends the live run, if there is one."""
    live = backups.status_of(state, name).live_run
    if live is None:
        return state
    return _with_run(state, name, replace(live, phase=BackupPhase.POSTPONED, message=reason), now)


def take_over(state: ClusterState) -> ClusterState:
    """Removes the mark of a restored copy."""
    assert state.cluster is not None
    return replace(state, cluster=replace(state.cluster, restored_at=None))


def _with_run(state: ClusterState, name: str, run: BackupRun, now: datetime) -> ClusterState:
    run = run if run.live else replace(run, ended_at=now)
    status = backups.status_of(state, name)
    status = replace(status, runs=(*status.runs[:-1], run))
    if run.phase is BackupPhase.SUCCEEDED and run.action is BackupAction.BACKUP:
        status = replace(status, backed_up=run)
    if run.phase is BackupPhase.SUCCEEDED and run.action is BackupAction.TEST:
        status = replace(status, tested_at=now)
    if name != STATE:
        volume = _with_effects(state, state.volumes[name], run, now)
        state = replace(state, volumes=maps.put(state.volumes, name, volume))
    return _with_status(state, name, status)


def _with_effects(state: ClusterState, volume: Volume, run: BackupRun, now: datetime) -> Volume:
    is_restore = run.action is BackupAction.RESTORE
    if run.phase is BackupPhase.STOPPING:
        return replace(volume, hold=volume.hold or VolumeHold(since=now, group=_group(volume)))
    if is_restore and run.phase in (BackupPhase.REPLACING, BackupPhase.SUCCEEDED):
        name = volume.spec.name
        if volume.hold is None or any(task.node_id for task in mounts.live_tasks(state, name)):
            raise Rejection("Conflict", f"volume {name} is still in use")
        if run.live:  # After a failure from here on, the volume has a mixture of files.
            return replace(volume, hold=replace(volume.hold, restoring=True))
        return _restored(state, replace(volume, hold=None), run, now)
    if run.live:
        return volume
    if is_restore and volume.hold is not None and not volume.hold.restoring:
        volume = replace(volume, hold=None)
    if run.copy_id and (volume.is_directory or not is_restore):
        unused = VolumeLeftover(
            id=run.copy_id, node_id=run.node_id, node_name=run.node_name, is_incoming=True
        )
        volume = replace(volume, leftovers=(*volume.leftovers, unused))
    return volume


def _restored(state: ClusterState, volume: Volume, run: BackupRun, now: datetime) -> Volume:
    if not run.copy_id:
        return volume
    node = existing(state.nodes, run.node_id, "node")
    # The older copies of moves may now be the only ones with their data.
    leftovers = tuple(each for each in volume.leftovers if each.is_incoming)
    if volume.is_directory and volume.node_id == node.id and volume.data is not DataState.MISSING:
        leftovers += (VolumeLeftover(id=volume.id, node_id=node.id, node_name=node.spec.name),)
    return replace(
        volume,
        spec=replace(volume.spec, node=node.spec.name) if volume.spec.node else volume.spec,
        id=run.copy_id,
        node_id=node.id,
        node_name=node.spec.name,
        data=DataState.PRESUMED,
        copies=(),
        move=None,
        leftovers=leftovers,
        version=state.index,
        updated_at=now,
    )


def _group(volume: Volume) -> str:
    return f"volume {volume.spec.name}"


def _with_status(state: ClusterState, name: str, status: BackupStatus) -> ClusterState:
    if name == STATE:
        assert state.cluster is not None
        return replace(state, cluster=replace(state.cluster, backups=status))
    volume = replace(state.volumes[name], backups=status)
    return replace(state, volumes=maps.put(state.volumes, name, volume))
