"""Checks and plans a user's request for a backup, a restore test or a restore."""

from dataclasses import dataclass, replace
from datetime import datetime

from warren.core.backups import runs, settings
from warren.model.backups import STATE, BackupAction, BackupPhase, BackupPlan, BackupRun
from warren.model.constraints import DNS_LABEL
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound
from warren.model.nodes import Node, NodeState
from warren.model.volumes import DataState, Volume
from warren.state import backups, mounts
from warren.state.cluster import ClusterState


@dataclass(frozen=True, slots=True, kw_only=True)
class Origin:
    """The repository that a user wants to read, and the node that reads it.

    Empty fields follow from the volume.
    """

    name: str
    source: str = ""
    target: str = ""
    node: str = ""


def backup(
    state: ClusterState, name: str, action: BackupAction, now: datetime, run_id: str
) -> BackupPlan:
    """Plans a backup or a test. If any run is in progress, the plan has it and is unchanged."""
    if name != STATE:
        _require(state, name)
        name = backups.sources(backups.policies(state)).get(name, name)
    own, status = backups.schedules(state).get(name), backups.status_of(state, name)
    what = f"volume {name}" if name != STATE else "the state"
    if own is None:
        remedy = "set its backup" if name != STATE else "set warren_state_backup and run site.yml"
        raise FailedPrecondition(f"{what} has no backup settings: {remedy}")
    if status.live_run is not None:
        return BackupPlan(name=name, run=status.live_run)
    if reason := settings.blocker(state, name, own):
        raise FailedPrecondition(reason)
    if action is BackupAction.TEST and status.backed_up is None:
        raise FailedPrecondition(f"{what} has no backup to test yet")
    if settings.is_unused(state, name, own):
        raise FailedPrecondition(f"nothing has been written to {what} yet")
    run = runs.begin(state, name, own, action, now, run_id).run
    return BackupPlan(changed=True, name=name, run=run)


def reader(state: ClusterState, origin: Origin, now: datetime, run_id: str) -> BackupRun:
    """Returns a restore without its snapshot, on any node that can list the repository."""
    volume, policies = _require(state, origin.name), backups.policies(state)
    source = origin.source or backups.sources(policies).get(origin.name, origin.name)
    if error := DNS_LABEL.check(source):  # It becomes a part of the repository's location.
        raise InvalidInput(error, path="source")
    policy = policies.get(source) or policies.get(origin.name)
    if not origin.target and policy is None:
        raise FailedPrecondition(f"volume {source} has no backup settings: name a target")
    target = origin.target or (policy.target if policy is not None else "")
    settings.require_target(state, target, "target")
    node = _node(state, volume, origin.node)
    return BackupRun(
        id=run_id,
        action=BackupAction.RESTORE,
        phase=BackupPhase.COPYING,
        started_at=now,
        target=target,
        source=source,
        volume_id=volume.id,
        node_id=node.id,
        node_name=node.spec.name,
    )


def restore(state: ClusterState, origin: Origin, run: BackupRun) -> BackupPlan:
    """Plans the restore that `reader` has returned."""
    volume, name = state.volumes[origin.name], origin.name
    own = state.nodes.get(volume.node_id)
    is_elsewhere = volume.is_local and run.node_id != volume.node_id
    if is_elsewhere and own is not None and own.status.state is NodeState.READY:
        remedy = (
            "restore it there and then move it" if origin.node else settings.usable(own, volume)
        )
        raise FailedPrecondition(f"volume {name} is on {own.spec.name}: {remedy}")
    if is_elsewhere and not origin.node and len(state.nodes) > 1:
        where = f"{volume.node_name} is not ready" if volume.node_name else "it has none yet"
        raise InvalidInput(f"is required to restore volume {name}, because {where}", path="node")
    is_missing = volume.data is DataState.MISSING
    if volume.is_directory or (volume.is_local and (is_elsewhere or is_missing)):
        run = replace(run, copy_id=run.id)
    warnings: tuple[str, ...] = ()
    if is_elsewhere and volume.has_held_data:
        warnings = (f"any data of volume {name} on {volume.node_name} stays there, unused",)
    elif not is_missing and (volume.has_held_data or not volume.is_local):
        warnings = (f"the current data of volume {name} is deleted",)
    tasks = sorted(task.name for task in mounts.live_tasks(state, name) if task.node_id)
    return BackupPlan(changed=True, name=name, run=run, tasks=tuple(tasks), warnings=warnings)


def _require(state: ClusterState, name: str) -> Volume:
    volume = state.volumes.get(name)
    if volume is None or volume.removing:
        raise NotFound(f"volume {name} not found")
    return volume


def _node(state: ClusterState, volume: Volume, name: str) -> Node:
    if name and state.node_named(name) is None:
        raise InvalidInput(f"node {name} not found", path="node")
    if name:
        found = [settings.usable(state.node_named(name), volume)]
    else:
        others = (settings.usable(node, volume) for _, node in sorted(state.nodes.items()))
        found = [*([settings.node_for(state, volume)] if volume.node_id else ()), *others]
    node = next((each for each in found if isinstance(each, Node)), found[0])
    if isinstance(node, str):
        raise FailedPrecondition(node)
    return node
