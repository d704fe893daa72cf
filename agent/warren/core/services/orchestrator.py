"""Creates and stops tasks so that each slot has one task of its desired revision.

The slots are 1..replicas, or the eligible nodes for a global service (`placement/eligibility.py`).
The rules apply per slot and per desired revision; during a rollout a slot may have two
(`placement/desired_revisions.py`). A task is *fresh* if it is desired to run, has that revision,
and is not leaving. A task is leaving if a user stopped it, or its node is on DRAIN or no longer a
worker. Any other task that is desired to run is *old*.

    no task is desired to run          -> create one immediately
    no fresh task                      -> create one; the old task runs until the new one is stable
    the fresh task is stable           -> stop the old task, unless the slot keeps it for now
    the fresh task is not stable yet   -> wait, and keep the old task running
    an outdated task is failing        -> stop it immediately, so that it cannot block a fix
    the revision FAILED permanently    -> do nothing until there is another revision
    not in a slot, or service removed  -> stop
    the service is stopped             -> stop, after the stopped services that depend on it
    its drain deadline has passed      -> stop
    it is leaving, and keeps failing   -> stop once the fresh task has a node
    drained, and pinned to its node    -> stop, unless an explicit `min_healthy` forbids it

An old task stops before its replacement exists only if the update order says so or the replacement
could not be placed otherwise. The update order applies to revision changes: a leaving task that
cannot stop first gets its replacement first. A slot of a stateful service gets a new task only when
its previous one has ended. `disruptions.py` decides whether an old task may stop.

A task that may be receiving traffic is stopped by setting it to DRAINING, and `traffic/drain.py`
does the rest. All progress is stored in the state, so a new leader continues where the previous one
stopped. Tasks on nodes that have not reported to this leader yet (`unreported`) do not count as
stable, because their status may be stale.
"""

import sys
from collections.abc import Callable, Collection, Container, Iterable, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime

from warren.core.base import index
from warren.core.base.decisions import Decision, earliest, merge_decisions
from warren.core.base.image_pulls import PullResults
from warren.core.base.index import TasksByService
from warren.core.placement import dependencies, desired_revisions, eligibility, slot_order, slots
from warren.core.placement.desired_revisions import DesiredRevision
from warren.core.placement.disruptions import (
    Disruption,
    DisruptionBudget,
    Eviction,
    Replacement,
    drain_disruption,
)
from warren.core.placement.slots import Slot, is_expendable, is_stable
from warren.core.services import restarts
from warren.core.traffic import drain
from warren.core.volumes import image_volumes, slot_volumes
from warren.model import slot_templates
from warren.model.services import Service, TaskTemplate
from warren.model.tasks import Nomination, Task, TaskState, TaskStatus
from warren.state import versions
from warren.state.cluster import ClusterState
from warren.state.commands import Command, CreateTask

NewId = Callable[[], str]

_HOPELESS_FAILURES = 3
"""The number of consecutive failures after which a task is not worth keeping on a drained node."""


def decide(
    state: ClusterState,
    now: datetime,
    new_id: NewId,
    unreported: Collection[str] = (),
    among: TasksByService | None = None,
    limit: int = sys.maxsize,
    pulled: PullResults | None = None,
    commands_version: int = versions.COMMANDS_VERSION,
) -> Decision:
    """Creates and stops tasks for the services in `among` or for all services.

    Jobs are skipped, because `jobs/runs.py` manages their tasks. Once a service has `limit`
    commands, its remaining slots are left for the next decision. `pulled` is as in
    `DisruptionBudget`.
    """
    among = index.all_services(state) if among is None else among
    decisions = [
        decide_service(
            state, service, tasks.values(), now, new_id, unreported, limit, pulled, commands_version
        )
        for name, tasks in sorted(among.items())
        if (service := state.services.get(name)) is not None and not service.spec.is_job
    ]
    return merge_decisions(decisions)


def decide_service(
    state: ClusterState,
    service: Service,
    tasks: Iterable[Task],
    now: datetime,
    new_id: NewId,
    unreported: Collection[str] = (),
    limit: int = sys.maxsize,
    pulled: PullResults | None = None,
    commands_version: int = versions.COMMANDS_VERSION,
) -> Decision:
    """Returns the decision for one service, given all of its tasks."""
    groups = slots.group_by_slot(state, service, tasks)
    return decide_slots(
        state, service, groups, now, new_id, unreported, limit, pulled, commands_version
    )


def decide_slots(
    state: ClusterState,
    service: Service,
    groups: slots.SlotGroups,
    now: datetime,
    new_id: NewId,
    unreported: Collection[str] = (),
    limit: int = sys.maxsize,
    pulled: PullResults | None = None,
    commands_version: int = versions.COMMANDS_VERSION,
) -> Decision:
    """Returns the decision for one service whose tasks are already grouped by slot."""
    within, beyond = groups
    leaving = eligibility.leaving_nodes(state)
    all_slots = [_unsettle_if_leaving(slot, leaving) for slot in within] if leaving else within
    budget = DisruptionBudget(
        state=state,
        service=service,
        slots=all_slots,
        now=now,
        unreported=unreported,
        pulled=pulled,
        can_nominate=commands_version >= versions.SINCE[Nomination],
    )
    reconciler = _SlotReconciler(
        state=state,
        service=service,
        budget=budget,
        leaving=leaving,
        now=now,
        new_id=new_id,
        unreported=unreported,
        waiting=slot_order.waiting_slots(state, service, within, unreported),
    )
    if any(task.wanted for task in beyond) and dependencies.stopping_dependents(state, service):
        beyond = ()
    for task in slot_order.stoppable(service, beyond):
        # A rollout ignores these tasks, so they must all stop in the entry that may end it.
        if len(reconciler.commands) >= limit and service.live_rollout is None:
            break
        if task.wanted or slots.has_ended_permanently(task):
            reconciler.stop(task)
    unsettled = desired_revisions.for_slots(state, service, all_slots)
    # The room of a task whose successor is ready may save another slot from stopping first.
    for slot, desired in sorted(unsettled, key=lambda each: not _has_spare_task(each[0])):
        if len(reconciler.commands) >= limit:
            break
        reconciler.reconcile(slot, desired)
    decision = Decision(
        commands=tuple(reconciler.commands),
        wake_at=earliest(reconciler.wake_ups),
        pulls=tuple(budget.pulls),
        reserves=budget.has_promised,
    )
    if decision.commands:
        return decision
    return merge_decisions((decision, restarts.decide(service, all_slots, now, unreported)))


def obsolete_tasks(state: ClusterState, service: Service) -> frozenset[str]:
    """Returns the IDs of the pending tasks whose slot, revision or job run is no longer desired."""
    tasks = state.tasks_of(service.spec.name)
    if service.spec.is_job:
        active = {run.number for run in service.live_runs}
        found = [task for task in tasks if task.run not in active]
    else:
        within, beyond = slots.group_by_slot(state, service, tasks)
        found = list(beyond)
        for slot, desired in desired_revisions.for_slots(state, service, within):
            kept = desired.revision, desired.alongside, desired.fallback
            found += (task for task in slot.wanted if task.revision not in kept)
    return frozenset(task.id for task in found if task.status.state is TaskState.PENDING)


def _has_spare_task(slot: Slot) -> bool:
    return len(slot.wanted) > 1 and all(task.ready for task in slot.wanted)


def _unsettle_if_leaving(slot: Slot, leaving: Container[str]) -> Slot:
    """Marks the slot as unsettled if its only task is on a node that is being vacated."""
    if slot.settled_revision and slot.wanted[0].node_id in leaving:
        return replace(slot, settled_revision=0)
    return slot


@dataclass(slots=True, kw_only=True)
class _SlotReconciler:
    """Reconciles the slots of one service during one decision."""

    state: ClusterState
    service: Service
    budget: DisruptionBudget
    leaving: Container[str]
    """The IDs of the nodes that should no longer run tasks."""
    now: datetime
    new_id: NewId
    unreported: Collection[str]
    waiting: Container[int]
    """The numbers of the slots that wait for a lower slot to become ready."""
    commands: list[Command] = field(default_factory=list)
    wake_ups: list[datetime | None] = field(default_factory=list)
    initial_status: TaskStatus = field(init=False)
    """The initial status of a new task."""

    def __post_init__(self) -> None:
        self.initial_status = TaskStatus(state=TaskState.PENDING, since=self.now)

    def reconcile(self, slot: Slot, desired: DesiredRevision) -> None:
        """Adds the commands that move the slot toward its desired revision."""
        if desired.fallback and not self._has_staying_task(slot, desired.revision):
            desired = desired_revisions.exactly(desired.fallback)
        if desired.alongside is None:
            self._reconcile_revision(slot, slot.wanted, desired)
            return
        beside = [task for task in slot.wanted if task.revision == desired.alongside]
        others = [task for task in slot.wanted if task.revision != desired.alongside]
        for tasks, revision in ((others, desired.revision), (beside, desired.alongside)):
            if not self._is_settled(tasks, revision):
                self._reconcile_revision(slot, tasks, desired_revisions.exactly(revision))

    def _reconcile_revision(
        self, slot: Slot, tasks: Sequence[Task], desired: DesiredRevision
    ) -> None:
        if self._is_settled(tasks, desired.revision):
            return
        found = self._classify(slot, tasks, desired.revision)
        for task in found.surplus:
            self.stop(task)
        old, fresh = found.old, found.fresh
        if old is not None and self._is_overdue(old):
            self.stop(old)
            old = None
        if found.undecided:
            return
        replacement = Replacement(desired.revision, fresh or found.completed)
        if found.completed or (fresh is not None and is_stable(fresh, self.now, self.unreported)):
            if old is not None and not (desired.keep_old and old.revision != desired.revision):
                self._disrupt(old, replacement)
        elif fresh is not None or found.failed:
            if old is not None:
                self._wait(old, replacement)
        else:
            self._begin_replacing(slot, old, desired)

    def _begin_replacing(self, slot: Slot, old: Task | None, desired: DesiredRevision) -> None:
        """Creates the slot's new task, stops its old one, or both."""
        replacement = Replacement(desired.revision)
        if self.service.spec.stateful or (old is not None and image_volumes.awaits_saving(old)):
            if old is not None:
                self._make_way(old, replacement, must_stop=True)
            elif not slot.leaving and not any(task.node_id for task in slot.wanted):
                self._create(slot, desired.revision)
        elif not (desired.stop_first and self._stop_first(slot, old, replacement)):
            if old is not None and self.budget.room.must_stop_first(old):
                self._disrupt(old, replacement)
            self._create(slot, desired.revision)

    def _stop_first(self, slot: Slot, old: Task | None, replacement: Replacement) -> bool:
        """Applies `order: stop_first`, and returns whether the new task must wait."""
        if old is None:
            return slot.leaving
        if not self._is_leaving(old):
            self._disrupt(old, replacement)
            return True
        return old.revision != replacement.revision and self._disrupt(old, replacement)

    def _wait(self, old: Task, replacement: Replacement) -> None:
        """Waits for the successor to become stable, unless the old task is in its way or down."""
        fresh = replacement.successor
        if fresh is not None and fresh.status.state is TaskState.PENDING:
            self._make_way(old, replacement, must_stop=self.budget.room.must_stop_first(old))
        elif self._is_leaving(old) and not old.ready and old.status.failures >= _HOPELESS_FAILURES:
            self._disrupt(old, Eviction())
        elif fresh is not None:
            moment = slots.stable_at(fresh, self.unreported)
            self.wake_ups.append(moment if moment is not None and moment > self.now else None)

    def _make_way(self, old: Task, replacement: Replacement, *, must_stop: bool) -> None:
        """Stops a task that blocks its successor, or that a drain has no other node for."""
        if must_stop and self._disrupt(old, replacement):
            return
        if (disruption := drain_disruption(self.state, self.service, old)) is not None:
            self._disrupt(old, disruption)

    def _disrupt(self, old: Task, disruption: Disruption) -> bool:
        """Stops the task if it may be stopped, and returns whether it has."""
        if refusal := self.budget.refusal([old], disruption):
            self.budget.postpone(old, disruption, refusal)
            return False
        self.stop(old, disruption)
        return True

    def _is_overdue(self, old: Task) -> bool:
        """Returns whether the drain deadline of the task's node has passed."""
        deadline = eligibility.drain_deadline(self.state, old)
        if deadline is not None and deadline > self.now:
            self.wake_ups.append(deadline)
        return deadline is not None and deadline <= self.now

    def _has_staying_task(self, slot: Slot, revision: int) -> bool:
        return any(not self._is_leaving(task) for task in slot.of(revision))

    def _is_settled(self, tasks: Sequence[Task], revision: int) -> bool:
        """Checks the common case quickly: the slot's only task is already the desired one."""
        if len(tasks) != 1:
            return False
        return tasks[0].revision == revision and not self._is_leaving(tasks[0])

    def _classify(self, slot: Slot, tasks: Sequence[Task], revision: int) -> "_SlotTasks":
        fresh: list[Task] = []
        old: list[Task] = []
        surplus: list[Task] = []
        for task in tasks:
            if task.revision == revision and not self._is_leaving(task):
                fresh.append(task)
            elif task.revision != revision and is_expendable(task):
                surplus.append(task)
            else:
                old.append(task)
        undecided = False
        for candidates in (fresh, old):
            if len(candidates) > 1:
                candidates.sort(
                    key=lambda t: (t.node_id in self.unreported, *self._retention_key(t))
                )
                if self._may_be_stale(candidates):
                    surplus += [task for task in candidates[1:] if not task.ready]
                    undecided |= any(task.ready for task in candidates[1:])
                else:
                    surplus += candidates[1:]
        exits = (t for t in slot.final if t.status.state is TaskState.COMPLETE)
        completed = None if fresh else next((t for t in exits if t.revision == revision), None)
        is_down = completed is not None and self._needs_running_successor()
        return _SlotTasks(
            fresh=fresh[0] if fresh else None,
            old=old[0] if old else None,
            failed=is_down or (not fresh and slot.ended(revision, TaskState.FAILED)),
            completed=None if is_down else completed,
            undecided=undecided,
            surplus=surplus,
        )

    def _needs_running_successor(self) -> bool:
        """Returns whether an old task keeps serving if its replacement exits with 0."""
        rollout = self.service.live_rollout
        return not (rollout and rollout.backwards) and slots.is_server(self.state, self.service)

    def _retention_key(self, task: Task) -> tuple[bool, bool, bool, int, datetime, str]:
        """Returns a sort key that puts the task to keep first: ready, running, not leaving,
        newest.
        """
        running = task.status.state is TaskState.RUNNING
        return (
            not task.ready,
            not running,
            self._is_leaving(task),
            -task.revision,
            task.created_at,
            task.id,
        )

    def _is_leaving(self, task: Task) -> bool:
        """Returns whether a user stopped the task or its node should no longer run tasks."""
        return task.leaving or task.node_id in self.leaving

    def _may_be_stale(self, candidates: Sequence[Task]) -> bool:
        """Returns whether stale status could make the first of these tasks the wrong one to keep.

        That is the case if it is not confirmed to be ready and staying, and a task that appears
        ready is on a node that has not reported yet.
        """
        best = candidates[0]
        heard = best.node_id not in self.unreported
        known = best.ready and heard and not self._is_leaving(best)
        return not known and any(
            task.ready and task.node_id in self.unreported for task in candidates
        )

    def _create(self, slot: Slot, revision: int) -> None:
        template = self.budget.template(revision)
        if template is None or not self._is_eligible(slot, template) or slot.number in self.waiting:
            return
        if template.stateful:
            state, number = self.state, slot.number
            if slot_volumes.being_removed(state, template, number):
                return
            self.commands += slot_volumes.creations(
                state, template, number, self.now, self.new_id, self.service.spec.name
            )
            template = slot_templates.for_slot(template, number)
        name = self.service.spec.name
        task_id = f"{name}-{slot.number}-{self.new_id()}"
        while task_id in self.state.tasks:
            task_id = f"{name}-{slot.number}-{self.new_id()}"
        task = Task(
            id=task_id,
            service=name,
            slot=slot.number,
            node=slot.node,
            revision=revision,
            template=template,
            created_at=self.now,
            status=self.initial_status,
        )
        self.commands.append(CreateTask(task=task))

    def _is_eligible(self, slot: Slot, template: TaskTemplate) -> bool:
        """Returns False if the slot is a global service's node that is not eligible for the
        template.
        """
        node = self.state.node_named(slot.node) if slot.node else None
        return node is None or eligibility.is_eligible(self.state, template, node)

    def stop(self, task: Task, disruption: Disruption | None = None) -> None:
        """Stops the task. Without a disruption, it is not needed, or a user has asked for that."""
        nomination = self.budget.spend(task, disruption)
        self.commands += drain.stop(self.service, task, self.now, nomination)


@dataclass(slots=True, kw_only=True)
class _SlotTasks:
    """The tasks of a slot, classified relative to one revision.

    Instances are short-lived, so the class is not frozen, which would triple the construction cost.
    """

    fresh: Task | None
    old: Task | None
    failed: bool
    """True if a task of the revision failed permanently."""
    completed: Task | None
    """The task of the revision that has done its work."""
    undecided: bool
    """True if one of several apparently ready tasks must stop, but their status may be stale."""
    surplus: list[Task]
