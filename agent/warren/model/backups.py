"""Defines the scheduled backups of volumes and of the cluster's state, and their runs.

    backup    QUEUED -> PREPARING -> COPYING -> SUCCEEDED
    test      QUEUED -> COPYING -> CHECKING -> SUCCEEDED
    restore   COPYING -> STOPPING -> REPLACING -> SUCCEEDED

A run skips the phases that it does not need, and can end early in any of them. A volume has at most
one live run. The decisions are in `core/backups/`.
"""

from dataclasses import field, fields
from datetime import datetime, timedelta
from enum import Enum
from typing import Annotated

from warren.model.constraints import DNS_LABEL, ONE_LINE, DurationRange, OrNothing, Range
from warren.model.field_docs import FieldDoc
from warren.model.records import dataclass
from warren.model.units import format_bytes_short

STATE = ""
"""Takes the place of a volume's name in the runs that back up the cluster's state."""
NEVER = "never"
TEST_VARIABLE = "WARREN_RESTORE_TEST"
"""Names the restored copy, as `<volume>.<id>`, that the job of a restore test gets."""
_Count = Annotated[int, Range(0, 10_000)]
_CRON = "cron schedule with five fields, or a name such as @daily"


@dataclass(frozen=True, slots=True, kw_only=True)
class Retention:
    """The snapshots that a backup keeps. One that any rule selects stays."""

    last: Annotated[_Count, FieldDoc("number of most recent snapshots")] = 0
    hourly: Annotated[_Count, FieldDoc("number of hours whose last snapshot stays")] = 0
    daily: Annotated[_Count, FieldDoc("number of days whose last snapshot stays")] = 0
    weekly: Annotated[_Count, FieldDoc("number of weeks whose last snapshot stays")] = 0
    monthly: Annotated[_Count, FieldDoc("number of months whose last snapshot stays")] = 0
    yearly: Annotated[_Count, FieldDoc("number of years whose last snapshot stays")] = 0

    @property
    def rules(self) -> dict[str, int]:
        """The counts that are in effect, by name."""
        given = {each.name: getattr(self, each.name) for each in fields(self)}
        rules = {name: count for name, count in given.items() if count}
        return rules or {"last": 3, "daily": 7, "weekly": 4, "monthly": 6}


@dataclass(frozen=True, slots=True, kw_only=True)
class BackupHook:
    """A job that must succeed before each backup."""

    job: Annotated[str, DNS_LABEL, FieldDoc("name of the job")]


@dataclass(frozen=True, slots=True, kw_only=True)
class RestoreTest:
    """The settings of the test that restores the latest snapshot."""

    schedule: Annotated[str, ONE_LINE, FieldDoc(f"{_CRON}, or {NEVER}")] = "@weekly"
    job: Annotated[
        str,
        OrNothing(DNS_LABEL),
        FieldDoc("job that must then succeed, with the restored copy in place of the volume"),
    ] = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class BackupSchedule:
    """The settings that all backups have. Written by users only."""

    schedule: Annotated[str, ONE_LINE, FieldDoc(f"{_CRON}, or {NEVER}")] = "@daily"
    time_zone: Annotated[str, ONE_LINE, FieldDoc("time zone of the schedules")] = "UTC"
    keep: Annotated[
        Retention, FieldDoc("snapshots to keep; by default 3 last, 7 daily, 4 weekly, 6 monthly")
    ] = Retention()
    deadline: Annotated[
        timedelta,
        DurationRange(timedelta(seconds=1), timedelta(days=30)),
        FieldDoc("time after which a backup or a restore test fails"),
    ] = timedelta(hours=6)
    restore_test: Annotated[RestoreTest, FieldDoc("test that restores the latest snapshot")] = (
        RestoreTest()
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class BackupPolicy(BackupSchedule):
    """The backup settings of a volume. Written by users only."""

    target: Annotated[str, DNS_LABEL, FieldDoc("name of the backup target")]
    before: Annotated[
        BackupHook | None, FieldDoc("job that writes a consistent copy, such as a database dump")
    ] = None
    live: Annotated[bool, FieldDoc("copy the files while tasks may be writing to them")] = False
    copy_of: Annotated[
        str,
        OrNothing(DNS_LABEL),
        FieldDoc("volume that is restored from these snapshots, because this one holds its copy"),
    ] = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Snapshot:
    """One backup in a restic repository."""

    id: str
    created_at: datetime
    series: str = ""
    """The history that it belongs to. Retention never deletes the snapshots of another one."""
    size: int = 0
    added: int = 0
    """The bytes that it added to the repository."""
    tags: tuple[str, ...] = ()

    @property
    def label(self) -> str:
        """The short ID and the time, as they appear in messages."""
        return f"{self.id[:8]} of {self.created_at:%Y-%m-%d %H:%M:%S} UTC"


class BackupAction(Enum):
    """What a run does."""

    BACKUP = "backup"
    TEST = "test"
    RESTORE = "restore"

    @property
    def noun(self) -> str:
        """The action as it appears in messages."""
        return "restore test" if self is BackupAction.TEST else self.value


class BackupPhase(Enum):
    """The progress of a run."""

    QUEUED = "queued"
    PREPARING = "preparing"
    """The job `before` runs."""
    COPYING = "copying"
    CHECKING = "checking"
    """The job of the restore test runs."""
    STOPPING = "stopping"
    """The restored data is complete, and the volume's tasks stop."""
    REPLACING = "replacing"
    """The restored files replace the old ones, in a volume that is not a plain directory."""
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    CANCELED = "canceled"
    POSTPONED = "postponed"
    """The run has given way to a move or a restore. If it was scheduled, it is still due."""


_ENDED = (BackupPhase.SUCCEEDED, BackupPhase.FAILED, BackupPhase.CANCELED, BackupPhase.POSTPONED)


@dataclass(frozen=True, slots=True, kw_only=True)
class BackupRun:
    """A backup, restore test or restore. The leader writes everything after its start."""

    id: str
    action: BackupAction = BackupAction.BACKUP
    phase: BackupPhase = BackupPhase.QUEUED
    started_at: datetime
    ended_at: datetime | None = None
    deadline: datetime | None = None
    """The time at which the run fails. Waiting in the queue does not count."""
    target: str = ""
    source: str = ""
    """The name of the repository in the target, which is that of the volume that wrote it."""
    repository: str = ""
    """The repository's location, once a backup has succeeded."""
    creates: bool = False
    """True if a user has allowed a new repository in place of one that is gone."""
    volume_id: str = ""
    node_id: str = ""
    node_name: str = ""
    copy_id: str = ""
    """The ID under which the data is restored, or empty if it is restored inside the volume."""
    job: str = ""
    snapshot: Snapshot | None = None
    percent: int = 0
    message: str = ""
    """What the run waits for, why it has failed, or a warning after its success."""

    @property
    def live(self) -> bool:
        """True until the run has ended."""
        return self.phase not in _ENDED

    @property
    def summary(self) -> str:
        """The progress or the outcome, as it follows the volume's name in a message."""
        step = self.phase.value
        if self.phase in (BackupPhase.PREPARING, BackupPhase.CHECKING):
            step = f"waiting for job {self.job}"
        elif self.phase is BackupPhase.COPYING:
            step = f"copied {self.percent} %"
        elif self.phase is BackupPhase.STOPPING:
            step = "stopping the tasks"
        elif self.phase is BackupPhase.SUCCEEDED and (snapshot := self.snapshot) is not None:
            step += f" with snapshot {snapshot.label}, {format_bytes_short(snapshot.size)}"
            if self.action is BackupAction.BACKUP:
                step += f", of which {format_bytes_short(snapshot.added)} were sent"
        line = f"{self.action.noun}{':' if self.live else ''} {step}"
        return f"{line}: {self.message}" if self.message else line


@dataclass(frozen=True, slots=True, kw_only=True)
class BackupStatus:
    """The runs of a volume or of the state. Only `apply` writes it."""

    series: str = ""
    """The series of the snapshots. A volume that starts again empty begins a new one."""
    runs: tuple[BackupRun, ...] = ()
    """The latest runs of each action, oldest first. Only the last can be live."""
    backed_up: BackupRun | None = None
    """The latest backup that has succeeded."""
    tested_at: datetime | None = None
    """The end of the latest restore test that has succeeded."""

    @property
    def live_run(self) -> BackupRun | None:
        """The run in progress, if any."""
        return self.runs[-1] if self.runs and self.runs[-1].live else None

    def latest(self, action: BackupAction, *phases: BackupPhase) -> BackupRun | None:
        """Returns the latest run of an action that is in one of the phases."""
        found = (run for run in reversed(self.runs) if run.action is action and run.phase in phases)
        return next(found, None)


@dataclass(frozen=True, slots=True, kw_only=True)
class BackupView:
    """The settings that are in effect for a volume or the state, and what they will do."""

    target: str = ""
    source: str = ""
    """The volume whose snapshots this one is restored from, which is usually itself."""
    status: BackupStatus = BackupStatus()
    """The status of `source`."""
    next_at: datetime | None = None
    blocker: str = ""
    """The reason why no backup can start now."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BackupPlan:
    """The effect of a request to start or cancel a run."""

    changed: bool = False
    name: str = ""
    """The volume that has the run. For a backup, that may be the copy of the requested one."""
    run: BackupRun | None = None
    tasks: tuple[str, ...] = ()
    """The names of the tasks that a restore stops once it has fetched the data."""
    warnings: tuple[str, ...] = ()


class BackupStep(Enum):
    """What the leader asks of a worker. Every step can be repeated."""

    LIST = "list"
    STORE = "store"
    FETCH = "fetch"
    REPLACE = "replace"
    END = "end"


@dataclass(frozen=True, slots=True, kw_only=True)
class BackupOrder:
    """The leader's request to the node of a run. It is never stored."""

    step: BackupStep = BackupStep.LIST
    run: BackupRun
    target: bytes = field(default=b"", repr=False)
    """The value of the target's secret."""
    series: str = ""
    keep: Retention = Retention()
    may_create: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class BackupReport:
    """A worker's response to a `BackupOrder`."""

    done: bool = False
    percent: int = 0
    snapshots: tuple[Snapshot, ...] = ()
    """The repository's snapshots, oldest first, or the one that was just stored."""
    message: str = ""
    """The error that restic is retrying, or a warning about a step that is done."""
