"""Defines the commands for the backups of volumes and of the cluster's state."""

from dataclasses import dataclass
from datetime import datetime

from warren.model.backups import BackupPhase, BackupRun
from warren.state.commands.versioning import since


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class BeginBackupRun:
    """Starts a run. Proposed by the leader on schedule, and by the API.

    A restore postpones a backup or a test. Any other live run rejects the command.
    """

    name: str
    """The name of the volume, or empty for the state."""
    run: BackupRun


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetBackupRun:
    """Replaces the live run if it is still in the `expected` phase.

    Proposed by the leader, and by the API to cancel the run.
    """

    name: str
    run: BackupRun
    expected: BackupPhase
    now: datetime


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class TakeOver:
    """Records that this restored cluster replaces its original. Proposed by the API."""
