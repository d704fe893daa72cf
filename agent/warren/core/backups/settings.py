"""Validates backup settings, and says when they next take effect or what prevents that."""

from collections.abc import Callable, Iterator
from datetime import datetime

from warren.core.base.decisions import is_in_future
from warren.core.jobs import schedules
from warren.core.jobs.schedules import Schedule
from warren.model import slot_templates
from warren.model.backups import (
    NEVER,
    STATE,
    BackupAction,
    BackupPhase,
    BackupPolicy,
    BackupSchedule,
    BackupView,
)
from warren.model.clusters import ClusterSpec
from warren.model.errors import InvalidInput
from warren.model.features import Feature
from warren.model.nodes import Node, NodeState
from warren.model.services import ServiceSpec
from warren.model.volumes import Volume, VolumeSpec
from warren.state import backups, mounts
from warren.state.apply.volumes import busy_message
from warren.state.cluster import ClusterState

PAUSED = (
    "backups are paused, because this cluster was restored from a backup: if it replaces the "
    "original, run warren cluster take-over"
)
_ATTEMPTS = (BackupPhase.SUCCEEDED, BackupPhase.FAILED, BackupPhase.CANCELED)


def check_volume(state: ClusterState, spec: VolumeSpec) -> None:
    """Raises InvalidInput if the volume's backup settings are invalid."""
    if spec.backup is None:
        return
    _check_policy(state, spec.backup, f"{spec.name}.backup")
    for name, other in state.volumes.items() if spec.backup.copy_of else ():
        theirs = other.spec.backup
        if name != spec.name and theirs is not None and theirs.copy_of == spec.backup.copy_of:
            message = f"volume {name} is already the copy of {theirs.copy_of}"
            raise InvalidInput(message, path=f"{spec.name}.backup.copy_of")


def check_service(state: ClusterState, spec: ServiceSpec) -> None:
    """Raises InvalidInput if the backup settings for the service's slots are invalid."""
    policy, path = spec.slot_backup, f"{spec.name}.slot_backup"
    if policy is None:
        return
    if not slot_templates.per_slot_mounts(spec):
        raise InvalidInput("requires a per-slot mount: set backup on other volumes", path=path)
    for name, value in (("copy_of", policy.copy_of), ("restore_test.job", policy.restore_test.job)):
        if value:
            raise InvalidInput("is only valid in the backup of one volume", path=f"{path}.{name}")
    _check_policy(state, policy, path)


def check_cluster(spec: ClusterSpec) -> None:
    """Raises InvalidInput if the settings for backups of the state are invalid."""
    if spec.state_backup is None:
        return
    _check_schedules(spec.state_backup, "cluster.state_backup")
    if spec.state_backup.restore_test.job:
        path = "cluster.state_backup.restore_test.job"
        raise InvalidInput("is only valid in the backup of one volume", path=path)


def _check_schedules(settings: BackupSchedule, path: str) -> None:
    schedules.check(Schedule(line="@daily", time_zone=settings.time_zone), path)
    lines = {path: settings.schedule, f"{path}.restore_test": settings.restore_test.schedule}
    for place, line in lines.items():
        if line != NEVER:
            schedules.check(Schedule(line=line), place)
            schedules.check_steps(line, place)


def require_target(state: ClusterState, name: str, path: str) -> None:
    """Raises InvalidInput unless the backup target exists."""
    if not backups.is_target(state, name):
        known = sorted(each for each in state.secrets if backups.is_target(state, each))
        hint = f"the targets are {', '.join(known)}" if known else "declare it in backup_targets"
        raise InvalidInput(f"backup target {name} not found: {hint}", path=path)


def _check_policy(state: ClusterState, policy: BackupPolicy, path: str) -> None:
    require_target(state, policy.target, f"{path}.target")
    _check_schedules(policy, path)
    if policy.before is None and not policy.live:
        raise InvalidInput(
            "needs before, with a job that writes a consistent copy such as a database dump, or "
            "live: true if the files can be copied while they change",
            path=path,
        )


def plan_lines(
    state: ClusterState, before: VolumeSpec | None, after: VolumeSpec, now: datetime
) -> tuple[str, ...]:
    """Says what a change means for a volume's backups, in a cluster that has a target."""
    policy = after.backup
    if before is not None and before.backup == policy:
        return ()
    if policy is None:
        has_target = any(each.spec.backup_target for each in state.secrets.values())
        return (f"volume {after.name} has no backup of its own",) if has_target else ()
    if not any(Feature.BACKUPS.value in each.description.features for each in state.nodes.values()):
        return ("no node has restic: run site.yml with warren_backups: true",)
    if policy.schedule == NEVER:
        return ("backups run only on request",)
    stored = state.volumes.get(after.name)
    last = backups.status_of(state, after.name).latest(BackupAction.BACKUP, *_ATTEMPTS)
    since = last.started_at if last else stored.created_at if stored else now
    at = schedules.upcoming(Schedule(line=policy.schedule, time_zone=policy.time_zone), since)
    when = f"at {at:%Y-%m-%d %H:%M} UTC" if at is not None and at > now else "now"
    return (f"the next backup is due {when}",)


def of_volumes(state: ClusterState, now: datetime) -> Callable[[str], BackupView | None]:
    """Returns the function that describes the backups of a volume, if it has any."""
    policies = backups.policies(state)
    found = backups.sources(policies)
    return lambda name: (
        _view(state, found[name], policies[found[name]], now) if name in found else None
    )


def of_state(state: ClusterState, now: datetime) -> BackupView | None:
    """Describes the backups of the state, if it has any."""
    own = state.cluster.spec.state_backup if state.cluster is not None else None
    return _view(state, STATE, own, now) if own is not None else None


def _view(state: ClusterState, name: str, settings: BackupSchedule, now: datetime) -> BackupView:
    return BackupView(
        target=settings.target if isinstance(settings, BackupPolicy) else "",
        source=name,
        status=backups.status_of(state, name),
        next_at=due_at(state, name, settings, BackupAction.BACKUP, now),
        blocker=blocker(state, name, settings),
    )


def due_at(
    state: ClusterState, name: str, settings: BackupSchedule, action: BackupAction, now: datetime
) -> datetime | None:
    """Returns when a backup or a test is due, or None if it is not scheduled.

    A missed time stays due. The first test follows the first backup at once.
    """
    status, is_test = backups.status_of(state, name), action is BackupAction.TEST
    line = settings.restore_test.schedule if is_test else settings.schedule
    if line == NEVER or (status.backed_up is None if is_test else is_unused(state, name, settings)):
        return None
    last = status.latest(action, *_ATTEMPTS)
    if last is None and (is_test or name == STATE):
        return now
    since = last.started_at if last is not None else state.volumes[name].created_at
    if is_in_future(since, now) or (name == STATE and not is_test and _is_behind(state, since)):
        return now
    return schedules.upcoming(Schedule(line=line, time_zone=settings.time_zone), since)


def _is_behind(state: ClusterState, since: datetime) -> bool:
    """Returns whether volumes have finished backups after that of the state.

    Only a state that is as new as these backups knows that the volumes have held data.
    """
    statuses = [each.backups for each in state.volumes.values() if each.backups is not None]
    ends = (each.backed_up.ended_at for each in statuses if each.backed_up is not None)
    return not any(each.live_run for each in statuses) and any(end and end > since for end in ends)


def is_unused(state: ClusterState, name: str, settings: BackupSchedule) -> bool:
    """Returns whether a volume has no data yet, and no job that would write some."""
    if not isinstance(settings, BackupPolicy) or settings.before is not None:
        return False
    return state.volumes[name].is_local and not state.volumes[name].has_held_data


def blocker(state: ClusterState, name: str, settings: BackupSchedule) -> str:
    """Returns why no backup or test can start now, or an empty string."""
    if state.is_restored_copy:
        return PAUSED
    if not isinstance(settings, BackupPolicy):
        return ""
    volume = state.volumes[name]
    reason = busy_message(volume) or mounts.unavailable_reason(state, volume)
    if not reason and (volume.node_id or not volume.is_local):
        node = node_for(state, volume)
        reason = node if isinstance(node, str) else ""
    return reason or next(job_problems(state, name, settings), "")


def job_problems(state: ClusterState, name: str, policy: BackupPolicy) -> Iterator[str]:
    """Yields the faults of the policy's jobs. They mount the volume, so they are stored later."""
    for job in filter(None, (policy.before.job if policy.before else "", policy.restore_test.job)):
        found = state.services.get(job)
        if found is None or not found.spec.is_job or found.removing:
            yield f"job {job} not found"
        elif job == policy.restore_test.job and not any(
            each.source == name and not each.file for each in mounts.volume_mounts(found.spec)
        ):
            yield f"job {job} does not mount volume {name}, so it cannot test the restored copy"


def node_for(state: ClusterState, volume: Volume) -> Node | str:
    """Returns the node that can read the volume and run restic, or why there is none."""
    if volume.is_local:
        return usable(state.nodes.get(volume.node_id), volume)
    using = {task.node_id for task in mounts.live_tasks(state, volume.spec.name)}
    nodes = sorted(state.nodes.values(), key=lambda node: (node.id not in using, node.spec.name))
    found = [usable(node, volume) for node in nodes]
    return next((each for each in found if isinstance(each, Node)), found[0])


def usable(node: Node | None, volume: Volume) -> Node | str:
    """Returns the node if it can back up and restore the volume, or else the reason."""
    if node is None:
        return f"volume {volume.spec.name} has no node"
    name, driver = node.spec.name, volume.spec.driver
    if node.status.state is not NodeState.READY:
        return f"node {name} is not ready"
    if Feature.BACKUPS.value not in node.description.features:
        return f"node {name} has no restic: run site.yml with warren_backups: true"
    if not volume.is_directory and driver not in node.description.volume_drivers:
        return f"node {name} has no volume driver {driver}"
    return node
