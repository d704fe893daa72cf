"""Defines the input and the output of a rollout decision."""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import cached_property

from warren.core.base.image_pulls import PullResults
from warren.core.placement import capacity, eligibility, slot_order, slots
from warren.core.placement.disruptions import DisruptionBudget
from warren.core.placement.headroom import Headroom
from warren.core.placement.slots import Slot
from warren.core.rollouts.prepull import PrepullStatus
from warren.core.traffic import drain
from warren.model.rollouts import Rollout
from warren.model.services import Service
from warren.model.tasks import Task, TaskState
from warren.state.cluster import ClusterState
from warren.state.commands import StartRun


@dataclass(frozen=True, kw_only=True)
class RolloutContext:
    """A snapshot of a service, its tasks and its rollout at one point in time."""

    state: ClusterState
    service: Service
    rollout: Rollout
    tasks: tuple[Task, ...]
    slots: tuple[Slot, ...]
    beyond: tuple[Task, ...] = ()
    """The tasks that are in none of the slots."""
    now: datetime
    unreported: Collection[str] = ()
    applied: Mapping[str, int]
    """The log index that each node has applied to its traffic rules, by node ID."""
    prepull: PrepullStatus | None = None
    """The image pull that the rollout waits for before it stops a task."""
    pulled: PullResults = field(default_factory=dict)
    """The results of the pulls for single successors. Only the leader knows any."""
    simulated: bool = False
    """True when simulating for a plan, where hook jobs succeed immediately."""

    @property
    def replicas(self) -> int:
        """Returns the number of slots."""
        return len(self.slots)

    @cached_property
    def by_number(self) -> Mapping[int, Slot]:
        """Returns the slots by number."""
        return {slot.number: slot for slot in self.slots}

    @property
    def numbers(self) -> tuple[int, ...]:
        """Returns the numbers of all slots."""
        return tuple(slot.number for slot in self.slots)

    @property
    def new(self) -> int:
        """Returns the revision that is being rolled out."""
        return self.rollout.to_revision

    @cached_property
    def room(self) -> Headroom:
        """Returns the cluster's capacity for the service."""
        return Headroom(state=self.state, service=self.service)

    def budget(self) -> DisruptionBudget:
        """Returns what the service can spare."""
        return DisruptionBudget(
            state=self.state,
            service=self.service,
            slots=self.slots,
            now=self.now,
            unreported=self.unreported,
            pulled=self.pulled,
        )

    @cached_property
    def waiting_slots(self) -> frozenset[int]:
        """Returns the empty slots that wait for a lower one, which may have no node."""
        return slot_order.waiting_slots(self.state, self.service, self.slots, self.unreported)

    @cached_property
    def is_proven(self) -> bool:
        """Returns whether a task of the new revision is stable or has completed."""
        return any(map(self.is_done, self.slots))

    @cached_property
    def min_available(self) -> int:
        """Returns the number of slots that must stay available."""
        return capacity.min_available(self.rollout.policy, self.slots, self.room)

    @cached_property
    def served(self) -> int:
        """Returns the number of available slots."""
        return capacity.available_slots(self.slots, eligibility.silent_nodes(self.state))

    @cached_property
    def has_ready_old_task(self) -> bool:
        """Returns whether the previous revision has a ready task."""
        origin = self.rollout.from_revision
        return any(t.revision == origin and t.ready for slot in self.slots for t in slot.wanted)

    @cached_property
    def silent_tasks(self) -> int:
        """Returns the number of desired tasks on silent nodes, which may or may not be running."""
        silent = eligibility.silent_nodes(self.state)
        return sum(t.node_id in silent for slot in self.slots for t in slot.wanted) if silent else 0

    def is_silent(self, task: Task) -> bool:
        """Returns whether the task is on a node whose heartbeats the leader is waiting for."""
        return task.node_id in eligibility.silent_nodes(self.state)

    def is_done(self, slot: Slot) -> bool:
        """Returns whether the slot's task of the new revision is stable or has completed."""
        new = self.rollout.to_revision
        for task in slot.wanted:
            if task.revision == new and slots.is_stable(task, self.now, self.unreported):
                return True
        return slot.ended(new, TaskState.COMPLETE)

    def has_completed(self, slot: Slot) -> bool:
        """Returns whether the slot's new task has completed, so there is nothing left to
        analyze.
        """
        new = self.rollout.to_revision
        return slot.ended(new, TaskState.COMPLETE) and not slot.of(new)

    def all_done(self, numbers: Iterable[int]) -> bool:
        """Returns whether all of these slots are done, ignoring those that scaling has removed."""
        return all(self.is_done(slot) for slot in self._existing(numbers))

    def ready_text(self, numbers: Iterable[int]) -> str:
        """Returns a message such as `2 of 3 tasks of revision 5 are ready`."""
        there = self._existing(numbers)
        ready = sum(self.is_done(slot) for slot in there)
        return f"{ready} of {len(there)} tasks of revision {self.new} are ready"

    def _existing(self, numbers: Iterable[int]) -> list[Slot]:
        return [self.by_number[number] for number in numbers if number in self.by_number]

    @cached_property
    def progress_at(self) -> datetime:
        """Returns the time of the last progress: a rollout step, or a new task becoming ready."""
        new = self.new
        ready = (
            task.status.since
            for slot in self.slots
            for task in slot.wanted
            if task.revision == new and task.ready and task.status.since <= self.now
        )
        latest: datetime = max((self.rollout.progress_at, *ready))
        return latest

    @cached_property
    def deadline(self) -> datetime | None:
        """Returns the progress deadline, or None if the policy has none."""
        allowed = self.rollout.policy.progress_deadline
        return self.progress_at + allowed if allowed else None

    @cached_property
    def apply_deadline(self) -> datetime:
        """Returns the deadline for nodes to apply the rollout's last step."""
        assert self.state.cluster is not None, "a service exists only in an initialized cluster"
        moment: datetime = self.rollout.progress_at + self.state.cluster.spec.drain_timeout
        return moment

    @cached_property
    def is_applied_by_nodes(self) -> bool:
        """Returns whether all ready nodes route traffic according to the last step, or have timed
        out.

        No node can have applied a step that is not in the log yet.
        """
        if not self.service.spec.receives or self.apply_deadline <= self.now:
            return True
        in_log = self.rollout == self.service.rollout
        index = self.rollout.version if in_log else self.state.index + 1
        return index <= drain.applied_by_all(self.state, self.applied)

    def wait_for_nodes(self, what: str) -> "RolloutStep":
        """Returns a step that waits until all nodes have applied the last one."""
        return RolloutStep(
            rollout=self.rollout,
            wake_at=self.apply_deadline,
            awaits=True,
            waits_for=f"{what}: waiting for all nodes to apply the change",
        )

    def mark_progress(self, rollout: Rollout) -> Rollout:
        """Returns the rollout with its progress time set to now."""
        return replace(rollout, progress_at=self.now)


@dataclass(frozen=True, slots=True, kw_only=True)
class RolloutStep:
    """The result of a decision: the updated or unchanged rollout, and what it waits for."""

    rollout: Rollout
    wake_at: datetime | None = None
    """The time at which the next step is due, even without a state change."""
    awaits: bool = False
    """True if the next step is also due once all nodes have applied the last one."""
    stalls: bool = False
    """True if the rollout waits for tasks or capacity, so the progress deadline applies."""
    waits_for: str = ""
    """A one-line status message for the user."""
    start_run: StartRun | None = None
    """The command that starts a hook job's run."""


def build(
    state: ClusterState,
    service: Service,
    tasks: Iterable[Task],
    now: datetime,
    unreported: Collection[str] = (),
    applied: Mapping[str, int] | None = None,
    prepull: PrepullStatus | None = None,
    pulled: PullResults | None = None,
) -> RolloutContext:
    """Returns the context for a service that has or had a rollout."""
    assert service.rollout is not None
    every = tuple(tasks)
    within, beyond = slots.group_by_slot(state, service, every)
    return RolloutContext(
        state=state,
        service=service,
        rollout=service.rollout,
        tasks=every,
        slots=within,
        beyond=beyond,
        now=now,
        unreported=unreported,
        applied=applied or {},
        prepull=prepull,
        pulled=pulled or {},
    )
