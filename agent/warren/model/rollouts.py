"""Defines rollouts, which move a service from one revision to another.

`UpdatePolicy` is the part of a service's spec that configures them. A `Rollout` is the replicated
record of one rollout, so it does not depend on any process or client. `core/rollouts/rollout.py`
decides its next step, and has the table of its states.
"""

from collections.abc import Mapping
from dataclasses import field
from datetime import datetime, timedelta
from enum import Enum
from typing import Annotated

from warren.model.checks import ExecCheck, HttpCheck
from warren.model.constraints import (
    COOKIE_VALUE,
    HEADER_VALUE,
    Network,
    NotEmpty,
    Pattern,
    Range,
    WebToken,
)
from warren.model.records import dataclass

Amount = Annotated[
    str,
    Pattern(
        r"(0*[1-9]\d{0,4}|0*([1-9]\d?|100)%)",
        "a task count of at least 1, or a percentage from 1% to 100%",
    ),
]
"""A task count such as `3`, or a percentage of the replicas such as `25%`."""


class Strategy(Enum):
    """The deployment strategy of a rollout.

    ROLLING replaces tasks in batches. BLUE_GREEN starts a full new set next to the old one, and
    then switches all traffic at once. CANARY sends a growing share of the traffic to a few new
    tasks, and then replaces the rest like ROLLING.
    """

    ROLLING = "rolling"
    BLUE_GREEN = "blue_green"
    CANARY = "canary"


class UpdateOrder(Enum):
    """Determines whether a slot's new task becomes ready before the old one stops, or starts
    after.
    """

    START_FIRST = "start_first"
    STOP_FIRST = "stop_first"


class FailureAction(Enum):
    """The action to take when the new revision fails."""

    PAUSE = "pause"
    ROLLBACK = "rollback"
    CONTINUE = "continue"


@dataclass(frozen=True, slots=True, kw_only=True)
class PrometheusQuery:
    """A query that passes if every value is within the bounds. An empty result fails."""

    url: Annotated[str, Pattern(r"https?://[!-~]+", "a URL such as http://host:9090")]
    query: Annotated[str, NotEmpty()]
    min: float | None = None
    max: float | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Analysis:
    """A check of the new revision, run by the leader. It has exactly one of http, prometheus and
    exec.

    The http and exec checks run against the new tasks, one after another.
    """

    name: str = ""
    http: HttpCheck | None = None
    prometheus: PrometheusQuery | None = None
    exec: ExecCheck | None = None
    interval: timedelta = timedelta(seconds=10)
    timeout: timedelta = timedelta(seconds=5)
    retries: Annotated[int, Range(1, 100)] = 3
    """The number of consecutive failures after which the revision fails."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CanaryStep:
    """A canary step, which holds a traffic percentage for `duration` or until a user promotes it.

    The first step may have weight 0; only the clients in the policy's `pin` then reach the new
    tasks.
    """

    weight: Annotated[int, Range(0, 100)]
    duration: timedelta = timedelta()
    manual: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Pin:
    """The clients that always reach the new tasks during a traffic split, regardless of the
    weight.
    """

    sources: tuple[Annotated[str, Network()], ...] = ()
    """The client addresses and networks, as seen by the node that receives the connection."""
    headers: Mapping[Annotated[str, WebToken("header")], Annotated[str, HEADER_VALUE]] = field(
        default_factory=dict
    )
    """The header values, by name, for requests through a route. One match is enough."""
    cookies: Mapping[Annotated[str, WebToken("cookie")], Annotated[str, COOKIE_VALUE]] = field(
        default_factory=dict
    )

    @property
    def clients(self) -> tuple[str, ...]:
        """A human-readable description of each pinned client."""
        headers = (f"{name}: {value}" for name, value in sorted(self.headers.items()))
        cookies = (f"cookie {name}={value}" for name, value in sorted(self.cookies.items()))
        return (*self.sources, *headers, *cookies)


@dataclass(frozen=True, slots=True, kw_only=True)
class UpdateJob:
    """A job that runs once for each rollout."""

    job: Annotated[str, NotEmpty()]
    """The job's name.

    If its image is from the same repository as the service's, it runs with the rollout's new image.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class UpdatePolicy:
    """The rollout settings of a service. Written by users only.

    A rollout keeps the policy that it started with.
    """

    strategy: Strategy = Strategy.ROLLING
    parallelism: Amount = "1"
    """The number of slots in one batch."""
    delay: timedelta = timedelta()
    """The delay between batches."""
    order: UpdateOrder = UpdateOrder.START_FIRST
    monitor: timedelta = timedelta(seconds=5)
    """The time for which a batch's new tasks are monitored once all are ready.

    After that, the old tasks stop and the next batch starts.
    """
    max_failure_ratio: Annotated[float, Range(0, 1)] = 0.0
    """The fraction of replicas whose new tasks may fail before the revision fails."""
    on_failure: FailureAction = FailureAction.ROLLBACK
    progress_deadline: timedelta = timedelta(minutes=10)
    """The time without progress after which the revision fails, or 0 for no limit."""
    min_healthy: Annotated[
        str, Pattern(r"(\d{1,5}|\d{1,2}%|100%)?", "a task count, or a percentage up to 100%")
    ] = ""
    """The minimum number of slots that keep a ready task during a rollout.

    If empty, it is all slots with START_FIRST (all but one if tasks cannot share a node), and all
    but one batch with STOP_FIRST.
    """
    auto_promote: bool = True
    """True if BLUE_GREEN switches traffic once the new set is healthy. Otherwise a user promotes
    it.
    """
    smoke: Analysis | None = None
    """The BLUE_GREEN check that the new set must pass once before it gets traffic."""
    grace_period: timedelta = timedelta(minutes=1)
    """The time for which BLUE_GREEN keeps the old set after the switch, for an instant rollback."""
    steps: tuple[CanaryStep, ...] = ()
    """The CANARY steps, in order of increasing weight."""
    analysis: tuple[Analysis, ...] = ()
    """The CANARY checks that run while the new tasks get traffic. Each can fail the revision."""
    keep_revisions: Annotated[int, Range(1, 100)] = 10
    """The number of earlier revisions that are retained for rollbacks."""
    pin: Pin | None = None
    """The clients that reach the new tasks first, with CANARY and BLUE_GREEN."""
    promote_deadline: timedelta = timedelta()
    """The time in WAITING without a promotion after which the revision fails, or 0 for no limit."""
    before: UpdateJob | None = None
    """The job that must succeed before any task changes, such as a database migration."""
    after: UpdateJob | None = None
    """The job that runs once every task has the new revision. Its success completes the rollout.

    If it fails, the rollout pauses regardless of `on_failure`, because a rollback may be unsafe.
    """
    on_rollback: UpdateJob | None = None
    """The job that runs once every task is back on an earlier revision.

    It runs with the version that was rolled back, because only that version knows what it changed.
    """


class RolloutState(Enum):
    """The state of a rollout.

    RUNNING proceeds automatically, WAITING needs a promotion, and PAUSED needs a resume.
    ROLLING_BACK proceeds to the previous revision. The other states are final.
    """

    RUNNING = "running"
    WAITING = "waiting"
    PAUSED = "paused"
    ROLLING_BACK = "rolling_back"
    COMPLETE = "complete"
    ROLLED_BACK = "rolled_back"
    SUPERSEDED = "superseded"

    @property
    def ended(self) -> bool:
        """True if the state is final."""
        return self in _ENDED


_ENDED = (RolloutState.COMPLETE, RolloutState.ROLLED_BACK, RolloutState.SUPERSEDED)


class RolloutPhase(Enum):
    """The current phase of a rollout.

    - REPLACE: slots are replaced in batches. This is all of ROLLING, and the end of the others.
    - SURGE: the new set starts next to the old one.
    - TRIAL: the new set is ready and is being tested.
    - SWITCHED: the new set has all the traffic, and the old set is retained.
    - STEP: some new tasks start, and then get their share of the traffic.
    """

    REPLACE = "replace"
    SURGE = "surge"
    TRIAL = "trial"
    SWITCHED = "switched"
    STEP = "step"


_TESTING_PHASES = (RolloutPhase.SURGE, RolloutPhase.TRIAL, RolloutPhase.STEP)


@dataclass(frozen=True, slots=True, kw_only=True)
class AnalysisRecord:
    """The results of one analysis or smoke check within a rollout's phase or step."""

    name: str
    """The name from the policy, or a default such as `analysis 1` or `smoke check`."""
    checked_at: datetime
    good: int = 0
    bad: int = 0
    """The number of consecutive failures. A success resets it."""
    output: str = ""
    """The output of the last check, as one line."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Rollout:
    """A rollout from one revision to another. Written by the leader and by user actions."""

    id: str
    """The ID, in the form `<service>-r<revision>-<random>`."""
    from_revision: int
    """The last good revision, which a rollback returns to."""
    to_revision: int
    policy: UpdatePolicy
    policy_overridden: bool = False
    """True if the policy was given for this rollout instead of taken from the service's spec."""
    state: RolloutState = RolloutState.RUNNING
    phase: RolloutPhase = RolloutPhase.REPLACE
    step: int = 0
    """The current CANARY step, counted from 1."""
    batch: tuple[int, ...] = ()
    """The slots that are currently moving to the new revision."""
    batches: int = 0
    """The number of batches so far, including the current one."""
    ready_at: datetime | None = None
    """The time at which all new tasks of the batch became ready and monitoring started.

    Without a batch, it is the time since which nothing is left to change; see `ending`. In
    SWITCHED, it is the time at which all nodes had applied the switch.
    """
    next_at: datetime | None = None
    """The earliest time at which the next batch may start. For STEP, see `is_lowering_weight`."""
    weight: int | None = None
    """The percentage of traffic for the new revision, or None if all tasks have equal weight."""
    weight_at: datetime | None = None
    """The time at which `weight` was set."""
    held_weight: int | None = None
    """The weight that a user has set in place of the CANARY step's, until the next promotion."""
    started_at: datetime
    started_by: str = ""
    started_because: str = ""
    """The reason that the user gave for a rollback."""
    slots_before: int = 0
    """The previous number of slots, if the change that started the rollout also scaled up; else
    0.
    """
    rollback: bool = False
    """True if a user requested a rollback to an earlier revision.

    A rollback needs no approval, so its policy has no steps, checks or promotion.
    """
    progress_at: datetime
    """The time of the last progress."""
    resumed_at: datetime | None = None
    """The time of the last resume. Earlier failures no longer count."""
    ended_at: datetime | None = None
    reason: str = ""
    """The one-line reason why the rollout was paused, rolled back or superseded."""
    failed: bool = False
    """True if the new revision failed; `reason` has the details."""
    analyses: tuple[AnalysisRecord, ...] = ()
    prepared: bool = False
    """True once the job in `policy.before` has succeeded."""
    job_run: int = 0
    """The number of the awaited job run, first for `policy.before` and later for `policy.after`."""
    job_failures: int = 0
    """The number of failed job runs. Resuming the rollout starts another run."""
    lost_proxy: bool = False
    """A record of `Service.lost_proxy`, which must outlast the rollback's place in the history."""
    version: int = 0
    """The log index of the last change."""

    @property
    def live(self) -> bool:
        """True if the rollout has not finished."""
        return not self.state.ended

    @property
    def backwards(self) -> bool:
        """True if the rollout is rolling back, or has rolled back, to `from_revision`."""
        return self.state in (RolloutState.ROLLING_BACK, RolloutState.ROLLED_BACK)

    @property
    def is_lowering_weight(self) -> bool:
        """True until all nodes have applied the weight that was set while a canary was paused."""
        return self.phase is RolloutPhase.STEP and self.next_at is not None

    @property
    def target(self) -> int:
        """The revision that the service should end up with."""
        return self.from_revision if self.backwards else self.to_revision

    @property
    def prepares(self) -> bool:
        """True if the job in `policy.before` must still succeed before any slot changes."""
        return self.live and not self.backwards and bool(self.policy.before) and not self.prepared

    @property
    def concludes(self) -> bool:
        """True if only the job in `policy.after` remains, and its run has started."""
        return self.live and not self.backwards and self.job_run > 0 and not self.prepares

    @property
    def ending(self) -> bool:
        """True if all slots are done, and the rollout is only waiting for nodes to catch up.

        Older managers finish the rollout immediately instead.
        """
        replaced = self.phase is RolloutPhase.REPLACE and self.state is RolloutState.RUNNING
        goes = replaced or self.state is RolloutState.ROLLING_BACK
        return goes and not self.batch and self.ready_at is not None

    def adds(self, slot: int) -> bool:
        """Returns True if the slot was added by the change that started the rollout."""
        return 0 < self.slots_before < slot

    @property
    def switched(self) -> bool:
        """True if a BLUE_GREEN rollout has switched traffic to the new set and has not been
        reversed.
        """
        has = self.phase in (RolloutPhase.SWITCHED, RolloutPhase.REPLACE)
        return self.policy.strategy is Strategy.BLUE_GREEN and has and not self.backwards

    @property
    def pin(self) -> Pin | None:
        """The policy's pin while the new revision is being tested, and otherwise None.

        That period lasts from the traffic split until the revision has all traffic or is rolled
        back.
        """
        canary = self.policy.strategy is Strategy.CANARY
        tried = self.phase in _TESTING_PHASES or (canary and self.phase is RolloutPhase.REPLACE)
        on_trial = self.live and not self.backwards and tried and self.weight is not None
        return self.policy.pin if on_trial else None

    @property
    def decided(self) -> bool:
        """True if clients can stop waiting for the rollout.

        Either it has finished, or all nodes send all traffic to the new set and only the old set's
        grace period remains.
        """
        switched = self.phase is RolloutPhase.SWITCHED and self.ready_at is not None
        return not self.live or (switched and self.state is RolloutState.RUNNING)
