"""Defines the commands that change job runs and schedules."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime

from warren.model.jobs import Calendar, RunState
from warren.state.commands.versioning import since


@since(5, pushed=6, node=7)
@dataclass(frozen=True, slots=True, kw_only=True)
class StartRun:
    """Starts a run of a job. Proposed by the leader on schedule, and by the API.

    If a run already has the key, the command fails with AlreadyExists; a scheduled run is skipped
    instead. If `calendar` is set, the command fails with Conflict unless the job's calendar equals
    `expected`. Starting the run and advancing the calendar are atomic.
    """

    service: str
    key: str
    scheduled_at: datetime | None = None
    expected: Calendar | None = None
    calendar: Calendar | None = None
    started_by: str = ""
    env: Mapping[str, str] = field(default_factory=dict)
    args: tuple[str, ...] = ()
    image: str = ""
    """The image to use instead of the job's, or empty for no override."""
    architectures: tuple[str, ...] = ()
    """The architectures that `image` supports."""
    pushed: bool = False
    """True if `image` is a pushed image."""
    node: str = ""
    """The name of the only node on which the run's tasks may be placed, or empty for any."""
    now: datetime


@since(5)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetCalendar:
    """Records a job's next scheduled time and its skipped runs. Proposed by the leader.

    Fails with Conflict unless the job's calendar equals `expected`.
    """

    service: str
    expected: Calendar
    calendar: Calendar


@since(5)
@dataclass(frozen=True, slots=True, kw_only=True)
class AddRunTasks:
    """Adds one PENDING task to a run for each slot. Proposed by the leader.

    Fails with Conflict if other tasks were added since this command was computed, so that a run
    never has more live tasks than its policy allows.
    """

    service: str
    run: int
    round: int
    """The number of earlier `AddRunTasks` commands for this run."""
    slots: tuple[int, ...]
    mark: str
    """The unique suffix for the task IDs."""
    now: datetime


@since(5)
@dataclass(frozen=True, slots=True, kw_only=True)
class EndRun:
    """Records the final result of a run. Proposed by the leader, or by the API for CANCELLED."""

    service: str
    run: int
    state: RunState
    reason: str = ""
    successes: int = 0
    failures: int = 0
    exit_code: int | None = None
    last_log: str = ""
    now: datetime
