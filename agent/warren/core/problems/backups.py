"""Finds the backups that have failed, are overdue or are paused, and failed tests and restores."""

from collections.abc import Iterator
from datetime import datetime, timedelta

from warren.core.backups import settings
from warren.core.problems.problem import RECENT, Kind, Problem, Subject, format_minute
from warren.model.backups import STATE, BackupAction, BackupPhase, BackupPolicy, BackupSchedule
from warren.state import backups
from warren.state.cluster import ClusterState

OVERDUE_AFTER = timedelta(minutes=30)
"""The time for which a due run may wait, for example for a move or a reboot."""


def find(state: ClusterState, now: datetime) -> Iterator[Problem]:
    """Yields the problems of the backups of all volumes, and of the state."""
    schedules = backups.schedules(state)
    if schedules and state.cluster is not None and state.cluster.restored_at is not None:
        yield Subject(Kind.CLUSTER).warning(settings.PAUSED, state.cluster.restored_at)
        schedules = {}
    for name, own in schedules.items():
        yield from _scheduled(state, name, own, now)
    for name, volume in state.volumes.items():
        ended = (BackupPhase.SUCCEEDED, BackupPhase.FAILED)
        run = volume.backups.latest(BackupAction.RESTORE, *ended) if volume.backups else None
        if run and run.phase is BackupPhase.FAILED and now - (run.ended_at or now) < RECENT:
            yield Subject(Kind.BACKUP, name).warning(run.summary, run.ended_at)


def _scheduled(
    state: ClusterState, name: str, own: BackupSchedule, now: datetime
) -> Iterator[Problem]:
    subject, status = Subject(Kind.BACKUP, name), backups.status_of(state, name)
    prefix = "the state's " if name == STATE else ""
    # A deployment stores a volume before the jobs that mount it.
    if isinstance(own, BackupPolicy) and now - state.volumes[name].updated_at > OVERDUE_AFTER:
        yield from map(subject.warning, settings.job_problems(state, name, own))
    for action in (BackupAction.BACKUP, BackupAction.TEST):
        run = status.latest(action, BackupPhase.SUCCEEDED, BackupPhase.FAILED)
        if run is not None and run.phase is BackupPhase.FAILED:
            yield subject.critical(f"{prefix}{run.summary}", run.ended_at)
        elif run is not None and run.message:
            yield subject.warning(f"{prefix}{action.noun}: {run.message}", run.ended_at)
        due = settings.due_at(state, name, own, action, now)
        is_late = status.live_run is None and due is not None and now - due > OVERDUE_AFTER
        if due and is_late and (reason := settings.blocker(state, name, own)):
            what = f"the {action.noun} that was due at {format_minute(due)}"
            yield subject.critical(f"{what} has not started: {reason}", due)
