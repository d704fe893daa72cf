"""Tracks which services need a decision, so that a change costs only what it affects.

`reconcile.py` uses this. A service is queued until the controllers have no commands for it. It then
waits until its `wake_at`, or until one of its inputs changes:

    any service          its object, its tasks, or whether one of their nodes is being vacated
    a global service     the eligibility of any node
    an unsteady service  any service, node or volume, the capacity that any task uses, what the
                         leader knows from its sessions, or `RECHECK_AFTER` has passed
    ... with depends_on  also the status of any task
    ... with a ranking   also that ranking, unless it was only renewed

A service is steady if it has no rollout or active run, and each live task is the only one in its
slot, has the current revision, stays, and waits for no dependency. A placed task that starts,
restarts or changes its health does not queue a steady service, because only its worker has
something to do.

The queue compares each state with the last one that it saw. That may be a predicted state: if the
predicted commands are never committed, the next comparison queues their services again.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from operator import attrgetter

from warren.core.base import imported_files
from warren.core.base.decisions import Decision
from warren.core.base.image_pulls import PullResults
from warren.core.placement import eligibility, loads, rankings
from warren.core.rollouts.prepull import PrepullStatus
from warren.core.volumes import image_volumes
from warren.model.nodes import Node
from warren.model.records import replace
from warren.model.services import Service, SlotOrder
from warren.model.tasks import Task
from warren.state import maps, task_index
from warren.state.cluster import ClusterState

RECHECK_AFTER = timedelta(seconds=1)
"""The time for which the result for an unsteady service is reused at most."""

_placement = attrgetter(
    *("service", "slot", "revision", "run", "node", "node_id", "template"),
    *("desired", "leaving", "restart_queued", "status.image_volumes"),
)


@dataclass(frozen=True, slots=True, kw_only=True)
class SessionFacts:
    """The inputs of service decisions that are not in the state."""

    applied: int = 0
    """The log index that all ready nodes have applied."""
    unreported: frozenset[str] = frozenset()
    prepulls: Mapping[str, PrepullStatus] = field(default_factory=dict)
    pulled: PullResults | None = None
    commands_version: int = 0


class WorkQueue:
    """Holds the services that need a decision, and what all others wait for."""

    def __init__(self) -> None:
        self.queued: dict[str, None] = {}
        """The names of the queued services, in the order in which they take their turns."""
        self.tasks = task_index.GroupedTasks()
        """The tasks of the last observed state."""
        self.scheduled: Decision | None = None
        """The scheduler's last result, if it has no commands and is still valid."""
        self._reads_status = False
        """True if the scheduler's last result depends on the status of placed tasks."""
        self._read_rankings: frozenset[str] = frozenset()
        """The rankings that the scheduler's last result depends on."""
        self._dependents: dict[str, None] = {}
        """The unsteady services that have dependencies."""
        self._state = ClusterState()
        self._facts = SessionFacts()
        self._now: datetime | None = None
        self._unsteady: dict[str, datetime] = {}
        """The time of the last decision for each waiting service that is not steady."""
        self._wake_at: dict[str, datetime] = {}
        self._awaits: dict[str, frozenset[int]] = {}

    def fork(self) -> "WorkQueue":
        """Returns an independent copy."""
        result = WorkQueue()
        for name, value in vars(self).items():
            setattr(result, name, value.copy() if isinstance(value, dict) else value)
        return result

    @property
    def active(self) -> tuple[str, ...]:
        """Returns the sorted names of the services that are queued or not steady."""
        return tuple(sorted({*self.queued, *self._unsteady}))

    def tasks_of(self, name: str) -> Mapping[str, Task]:
        """Returns a service's tasks in the last observed state, by ID."""
        return self.tasks.by_service.get(name, {})

    def waiting_for(self) -> Decision:
        """Returns the next time and the log indexes that the waiting services wait for."""
        return Decision(
            wake_at=min(self._wake_at.values(), default=None),
            awaits=frozenset().union(*self._awaits.values()),
        )

    def observe(self, state: ClusterState) -> list[str]:
        """Queues the services that the differences to the last state affect, and returns them."""
        before, self._state = self._state, state
        self.tasks = task_index.advance(self.tasks, state.tasks)
        if before.cluster is None or _task_history(before) != _task_history(state):
            self.scheduled = None
            return self._queue((*before.services, *state.services))
        of_tasks, uses_capacity = self._affected_by_tasks(before, state)
        names = [
            *maps.changed_keys(before.services, state.services),
            *of_tasks,
            *self._affected_by_nodes(before, state),
        ]
        shared = ("cluster", "services", "nodes", "volumes", "imports")
        is_affected = uses_capacity or imported_files.affects_waiting_tasks(before, state)
        if is_affected or any(getattr(before, n) is not getattr(state, n) for n in shared):
            names += self._unsteady
            self.scheduled = None
        elif before.tasks is not state.tasks:
            names += self._dependents
            if self._reads_status:
                self.scheduled = None
        if before.rankings is not state.rankings:
            changed = rankings.changed_names(before, state)
            following = (name for each in changed for name in state.ranked().get(each, ()))
            names += sorted(name for name in following if name in self._unsteady)
            if not changed.isdisjoint(self._read_rankings):
                self.scheduled = None
        return self._queue(names)

    def observe_time(self, now: datetime) -> None:
        """Queues the services that are due, or all of them if the clock was set back."""
        before, self._now = self._now, now
        if before is not None and now < before:
            self._queue(self._state.services)
            self.scheduled = None
        if min(self._wake_at.values(), default=now) <= now:
            self._queue([name for name, moment in self._wake_at.items() if moment <= now])
        self._queue([name for name, at in self._unsteady.items() if now - at >= RECHECK_AFTER])
        if self.scheduled and self.scheduled.wake_at and self.scheduled.wake_at <= now:
            self.scheduled = None

    def observe_facts(self, facts: SessionFacts) -> None:
        """Queues the services whose decisions may depend on what changed in the sessions."""
        before, self._facts = self._facts, facts
        if facts.commands_version != before.commands_version:
            self._queue(self._state.services)
        elif facts.applied < before.applied or replace(facts, applied=before.applied) != before:
            self._queue(self._unsteady)
        elif facts.applied > before.applied:
            self._queue(self._awaits)

    def finish(self, service: Service, decision: Decision, now: datetime) -> None:
        """Removes a service from the queue, because its decision has no commands."""
        name = service.spec.name
        del self.queued[name]
        if decision.wake_at is not None:
            self._wake_at[name] = decision.wake_at
        if decision.awaits:
            self._awaits[name] = decision.awaits
        if not _is_steady(self._state, service, self.tasks_of(name).values()):
            self._unsteady[name] = now
            if service.spec.depends_on:
                self._dependents[name] = None

    def finish_if_converged(self, service: Service) -> bool:
        """Removes a service that clearly needs no decision from the queue, which most do.

        That is a steady, replicated service with one live task in each slot, and no other task.
        """
        spec, tasks = service.spec, self.tasks_of(service.spec.name).values()
        if spec.is_global or spec.is_job or len(tasks) != spec.replicas:
            return False
        if not all(task.wanted and 0 < task.slot <= spec.replicas for task in tasks):
            return False
        if not _is_steady(self._state, service, tasks):
            return False
        del self.queued[spec.name]
        return True

    def finish_scheduling(self, decision: Decision) -> None:
        """Stores a result of the scheduler that has no commands."""
        services, pending = self._state.services, loads.for_state(self._state).pending
        self.scheduled = decision
        specs = (services[task.service].spec for task in pending.values())
        # Only running tasks are preempted, and only they can meet a dependency.
        self._reads_status = any(spec.preempts or spec.depends_on for spec in specs)
        self._read_rankings = frozenset(t.template.placement.ranking for t in pending.values())

    def postpone(self, names: Iterable[str]) -> None:
        """Moves services that had their turn to the end of the queue."""
        for name in names:
            if name in self.queued:
                self.queued[name] = self.queued.pop(name)

    def _queue(self, names: Iterable[str]) -> list[str]:
        """Queues the services that exist, and returns them. Those that do not are forgotten."""
        found = []
        for name in dict.fromkeys(names):
            self._unsteady.pop(name, None)
            self._dependents.pop(name, None)
            self._wake_at.pop(name, None)
            self._awaits.pop(name, None)
            if name in self._state.services:
                self.queued[name] = None
                found.append(name)
            else:
                self.queued.pop(name, None)
        return found

    def _affected_by_tasks(
        self, before: ClusterState, state: ClusterState
    ) -> tuple[Collection[str], bool]:
        """Returns the services that changed tasks affect, and whether capacity may have changed."""
        names: dict[str, None] = {}
        uses_capacity = False
        for _, was, task in maps.changes(before.tasks, state.tasks):
            if was is None or task is None or not _keeps_placement(was, task):
                uses_capacity = True
                names |= {each.service: None for each in (was, task) if each is not None}
            elif task.service in self._unsteady:
                names[task.service] = None
        return names, uses_capacity

    def _affected_by_nodes(self, before: ClusterState, state: ClusterState) -> list[str]:
        names: list[str] = []
        affects_global = False
        for node_id, was, node in maps.changes(before.nodes, state.nodes):
            affects_global |= _eligibility_key(was) != _eligibility_key(node)
            if eligibility.is_leaving(was) != eligibility.is_leaving(node):
                names += (task.service for task in self.tasks.by_node.get(node_id, {}).values())
        if affects_global:
            names += (name for name, each in state.services.items() if each.spec.is_global)
        return names


def _task_history(state: ClusterState) -> int | None:
    return state.cluster.spec.task_history if state.cluster is not None else None


def _keeps_placement(was: Task, task: Task) -> bool:
    """Returns whether only the status of a placed task changed, and the task has not ended."""
    return loads.is_placed(was) and loads.is_placed(task) and _placement(was) == _placement(task)


def _eligibility_key(node: Node | None) -> object:
    """Returns the node attributes that determine its eligibility."""
    return node and (node.spec, node.status.state, node.description)


def _is_steady(state: ClusterState, service: Service, tasks: Iterable[Task]) -> bool:
    if service.live_rollout is not None or service.removing or not service.vip:
        return False
    live = [task for task in tasks if not task.status.state.terminal]
    if service.spec.is_job:
        return not service.live_runs and not live
    if service.stopped:
        return not live
    if image_volumes.has_work(service, live):
        return False
    if service.spec.depends_on and not all(task.node_id for task in live):
        return False
    may_wait = service.spec.stateful or service.spec.slot_order is SlotOrder.ORDERED
    if may_wait and len(live) < service.spec.replicas:  # An empty slot waits for something.
        return False
    revision, leaving = service.revision, eligibility.leaving_nodes(state)
    return len({task.slot for task in live}) == len(live) and all(
        task.wanted
        and not (task.leaving or task.restart_queued)
        and task.revision == revision
        and task.node_id not in leaving
        for task in live
    )
