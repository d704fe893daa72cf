"""Jobs: services with an end. How one runs, written by users in the block `job:` of a service.

What became of its runs is in `model/services.py`, beside the service that they are of; when the
next one begins is a `Calendar`. `core/jobs/` decides.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum
from typing import Annotated

from warren.model.constraints import ONE_LINE, Range
from warren.model.meanings import Meaning


class LostAction(Enum):
    """What follows when the node of a task is lost, and nobody knows how far that task got."""

    RETRY = "retry"
    FAIL = "fail"


class Concurrency(Enum):
    """What happens when a run is to begin while another of the job goes on."""

    ALLOW = "allow"
    FORBID = "forbid"
    REPLACE = "replace"


@dataclass(frozen=True, slots=True, kw_only=True)
class JobPolicy:
    """How a job runs. Written by users only; a run goes on by the policy that it began with."""

    completions: Annotated[
        int, Range(1, 10_000), Meaning("how many tasks of a run must succeed, each in its slot")
    ] = 1
    parallelism: Annotated[
        int, Range(1, 10_000), Meaning("how many tasks of a run there are at a time")
    ] = 1
    backoff_limit: Annotated[
        int,
        Range(0, 1_000_000),
        Meaning("how many failures a run survives, all its tasks together, refused starts too"),
    ] = 3
    deadline: Annotated[
        timedelta, Meaning("a run that takes longer is stopped, and has failed; 0: never")
    ] = timedelta()
    keep_for: Annotated[
        timedelta, Meaning("how long the tasks of an ended run stay, with their logs")
    ] = timedelta(days=7)
    on_lost: Annotated[
        LostAction,
        Meaning(
            "what follows when the node of a task is lost: another task, so that work may be done "
            "twice (retry), or the end of the run (fail)"
        ),
    ] = LostAction.RETRY
    schedule: Annotated[
        str,
        ONE_LINE,
        Meaning(
            "when it runs by itself: five fields as in cron (0 3 * * MON-FRI), or one of @hourly, "
            "@daily, @weekly, @monthly, @yearly; empty: only when it is asked to"
        ),
    ] = ""
    time_zone: Annotated[
        str, ONE_LINE, Meaning("the zone of the schedule, such as Europe/Berlin")
    ] = "UTC"
    concurrency: Annotated[
        Concurrency,
        Meaning(
            "when a run is to begin and another goes on: both run (allow), the new one is left "
            "out (forbid), or the old one is stopped (replace)"
        ),
    ] = Concurrency.ALLOW
    starting_deadline: Annotated[
        timedelta,
        Meaning("a scheduled run that could not begin within this time is left out; 0: never"),
    ] = timedelta()
    paused: Annotated[
        bool, Meaning("the schedule rests; what it leaves out meanwhile is not made up for")
    ] = False
    history: Annotated[int, Range(1, 1000), Meaning("how many ended runs are kept")] = 10


@dataclass(frozen=True, slots=True, kw_only=True)
class SkippedRuns:
    """Scheduled times that had no run, the last time that there were any. Written by the leader."""

    count: int
    """Up to `core.jobs.schedules.MISSED_MAX` and one more."""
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
    """When a job with a schedule runs next. Begun anew with each change of the schedule, its zone
    or its pause, and else written by the leader."""

    since: datetime
    """No time before counts."""
    next_at: datetime | None = None
    """None until the leader has worked it out: where it does not know the zone, another leader."""
    skipped: SkippedRuns | None = None
    elapsed: tuple[ElapsedPeriod, ...] = ()
    """Scheduled times in these periods do not start a run when the clock reaches them again."""


class RunState(Enum):
    """RUNNING until one of the others, which are final."""

    RUNNING = "running"
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    CANCELLED = "cancelled"
