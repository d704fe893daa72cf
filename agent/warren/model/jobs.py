"""Defines jobs, which are services that run to completion and are configured under `job:`.

Run records are in `model/services.py`, with their service. A `Calendar` tracks when the next run
starts. The logic is in `core/jobs/`.
"""

from datetime import datetime, timedelta
from enum import Enum
from typing import Annotated

from warren.model.constraints import DNS_LABEL, ONE_LINE, Range
from warren.model.field_docs import FieldDoc
from warren.model.records import dataclass

ONE_OFF_LABEL = "warren.one-off"
"""The label of a secret or config that was copied for a one-off job. It names that job."""


class LostAction(Enum):
    """The action to take when a task's node is lost and the task's progress is unknown."""

    RETRY = "retry"
    FAIL = "fail"


class Concurrency(Enum):
    """The action to take when a run is due while another run of the job is in progress."""

    ALLOW = "allow"
    FORBID = "forbid"
    REPLACE = "replace"


@dataclass(frozen=True, slots=True, kw_only=True)
class JobPolicy:
    """The settings of a job. Written by users only. A run keeps the policy that it started with."""

    completions: Annotated[
        int,
        Range(1, 10_000),
        FieldDoc("number of tasks that must succeed in a run, each in its own slot"),
    ] = 1
    parallelism: Annotated[
        int,
        Range(1, 10_000),
        FieldDoc("maximum number of tasks of a run that are active at the same time"),
    ] = 1
    backoff_limit: Annotated[
        int,
        Range(0, 1_000_000),
        FieldDoc(
            "number of failures that a run tolerates across all its tasks, including failed starts"
        ),
    ] = 3
    deadline: Annotated[
        timedelta,
        FieldDoc("time after which a run is stopped and marked as failed; 0 means no limit"),
    ] = timedelta()
    keep_for: Annotated[
        timedelta, FieldDoc("how long the tasks of a finished run and their logs are retained")
    ] = timedelta(days=7)
    on_lost: Annotated[
        LostAction,
        FieldDoc(
            "action when a task's node is lost: start another task, which may repeat work "
            "(retry), or fail the run (fail)"
        ),
    ] = LostAction.RETRY
    schedule: Annotated[
        str,
        ONE_LINE,
        FieldDoc(
            "cron schedule with five fields (0 3 * * MON-FRI), or one of @hourly, @daily, "
            "@weekly, @monthly, @yearly; if empty, the job runs only on request"
        ),
    ] = ""
    time_zone: Annotated[
        str, ONE_LINE, FieldDoc("time zone of the schedule, such as Europe/Berlin")
    ] = "UTC"
    concurrency: Annotated[
        Concurrency,
        FieldDoc(
            "action when a run is due while another is in progress: run both (allow), skip the "
            "new one (forbid), or stop the old one (replace)"
        ),
    ] = Concurrency.ALLOW
    starting_deadline: Annotated[
        timedelta,
        FieldDoc("skip a scheduled run that cannot start within this time; 0 means no limit"),
    ] = timedelta()
    paused: Annotated[
        bool, FieldDoc("suspend the schedule; runs that are missed while paused are not made up")
    ] = False
    history: Annotated[int, Range(1, 1000), FieldDoc("number of finished runs to retain")] = 10


@dataclass(frozen=True, slots=True, kw_only=True)
class OneOff:
    """Marks a job that runs a command once on behalf of a service, for `warren compose run`.

    The leader removes the job when it is no longer used (`core/jobs/one_offs.py`).
    """

    service: Annotated[str, DNS_LABEL]
    """The service whose network access the job has. It need not exist."""
    peers: tuple[Annotated[str, DNS_LABEL], ...] = ()
    """The services of the stack that admit the job even if they do not list `service` yet."""
    attached: bool = False
    """True if the command starts when a client attaches, and ends when that client has gone."""
    keep: bool = False
    """True to keep a job that is not attached, and its logs, after its run."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SkippedRuns:
    """The most recent series of scheduled times that were skipped. Written by the leader."""

    count: int
    """The number of skipped times, capped at `core.jobs.schedules.MISSED_MAX` plus one."""
    first: datetime
    reason: str


@dataclass(frozen=True, slots=True, kw_only=True)
class ElapsedPeriod:
    """A period that a schedule had already passed when the leader's clock was set back."""

    start: datetime
    end: datetime
    """The first scheduled time that had not come yet."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Calendar:
    """The schedule status of a job, including when it runs next.

    It is reset whenever the schedule, time zone or `paused` changes. Otherwise the leader writes
    it.
    """

    since: datetime
    """The start of the schedule. Earlier times are ignored."""
    next_at: datetime | None = None
    """The next scheduled time, or None until a leader that knows the time zone has computed it."""
    skipped: SkippedRuns | None = None
    elapsed: tuple[ElapsedPeriod, ...] = ()
    """The periods whose scheduled times do not start a run when the clock reaches them again."""


class RunState(Enum):
    """The state of a run. Every state except RUNNING is final."""

    RUNNING = "running"
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    CANCELLED = "cancelled"
