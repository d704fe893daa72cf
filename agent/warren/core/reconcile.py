"""Runs all controllers on a state, and returns the commands to propose and when to run again.

The leader's loop calls this whenever the state or a worker's liveness changes, and at `wake_at`.
Each controller sees the effects of the previous ones, so losing a node, creating the replacement
task and placing it are one log entry. A settled state produces no commands.

A caller that reuses a `Reconciliation` pays only for the services that a change affects
(`work_queue.py`). With a limit, the services take turns in groups, by priority, and the decision
ends once it has enough commands for a log entry. The others stay queued for the next decision.
"""

import copy
import sys
from collections import deque
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime

from warren.core.base import decisions
from warren.core.base.decisions import Decision, Steps, merge_decisions, truncate
from warren.core.base.image_pulls import PullResults
from warren.core.base.index import TasksByService
from warren.core.cluster import mesh, nodes
from warren.core.jobs import cron, runs
from warren.core.placement import dependencies, eligibility, loads, rankings, scheduler
from warren.core.rollouts import rollout
from warren.core.rollouts.prepull import PrepullStatus
from warren.core.services import orchestrator, reaper, volume_holds
from warren.core.traffic import drain, vips
from warren.core.volume_moves import phases as volume_moves
from warren.core.volumes import image_volumes
from warren.core.work_queue import SessionFacts, WorkQueue
from warren.model.tasks import Task
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Batch
from warren.state.versions import COMMANDS_VERSION

__all__ = ["Decision", "Inputs", "Reconciliation", "reconcile"]

GROUP_SIZE = 200
"""The number of slots that the leader decides together. The others wait for the next decision."""
_GROUPS_MAX = 20
"""The number of groups after which a decision that has commands ends, so that they do not wait."""
_NOTHING = Decision()


@dataclass(frozen=True, slots=True, kw_only=True)
class Inputs:
    """Everything that a decision depends on, apart from the state."""

    now: datetime
    new_id: Callable[[], str]
    contacts: nodes.Contacts
    """What the leader knows about the heartbeats of the nodes."""
    applied: Mapping[str, int] = field(default_factory=dict)
    """The log index that each worker has applied to its traffic rules, by node ID."""
    unreported: frozenset[str] = frozenset()
    """The nodes that this leader knows only from the log, because they have not reported yet."""
    prepulls: Mapping[str, PrepullStatus] = field(default_factory=dict)
    """The rollouts and volume moves that wait for their images, by ID."""
    pulled: PullResults | None = None
    """The results of the pulls that decisions have asked for, or None to assume success."""
    commands_version: int = COMMANDS_VERSION
    """The newest version of the command set that all managers support."""


def reconcile(
    state: ClusterState,
    now: datetime,
    new_id: Callable[[], str],
    contacts: nodes.Contacts,
    applied: Mapping[str, int] | None = None,
    unreported: Collection[str] = (),
) -> Decision:
    """Returns all commands that the state requires at `now`. See `Inputs`."""
    return Reconciliation().decide(state, now, new_id, contacts, applied, unreported)


class Reconciliation:
    """Computes the same commands as `reconcile`, but only for services that may need some."""

    def __init__(self, limit: int = sys.maxsize) -> None:
        """`limit` is the number of slots in a group of services, and the number of commands after
        which no further group starts. A decision has at most a small multiple of it.
        """
        self._limit = limit
        self._queue = WorkQueue()
        self._has_loads = False

    def decide(
        self,
        state: ClusterState,
        now: datetime,
        new_id: Callable[[], str],
        contacts: nodes.Contacts,
        applied: Mapping[str, int] | None = None,
        unreported: Collection[str] = (),
    ) -> Decision:
        """Returns the result of `steps` without pausing."""
        inputs = Inputs(
            now=now,
            new_id=new_id,
            contacts=contacts,
            applied=applied or {},
            unreported=frozenset(unreported),
        )
        return decisions.complete(self.steps(state, inputs))

    def steps(self, state: ClusterState, inputs: Inputs) -> Steps:
        """Computes the commands that the state requires. It may be abandoned after any step."""
        if state.cluster is None:
            return Decision()
        if not self._has_loads:
            yield from loads.catch_up(state)
            self._has_loads = True
        return (yield from _Pass(self._queue, state, inputs, self._limit).run())

    def fork(self) -> "Reconciliation":
        """Returns an independent copy, for a hypothetical state that follows the last one."""
        result = copy.copy(self)
        result._queue = self._queue.fork()
        return result

    @property
    def active_services(self) -> tuple[str, ...]:
        """Returns the sorted names of the services that are queued or not steady."""
        return self._queue.active


class _Pass:
    """One run of all controllers."""

    def __init__(self, queue: WorkQueue, state: ClusterState, inputs: Inputs, limit: int) -> None:
        self._queue = queue
        self._state = state
        """The state with all commands so far applied."""
        self._stored_tasks = state.tasks
        self._inputs = inputs
        self._limit = limit
        self._decisions: list[Decision] = []
        self._command_count = 0
        self._obsolete: dict[str, frozenset[str]] = {}
        """The results of `orchestrator.obsolete_tasks`, by service."""

    def run(self) -> Steps:
        queue, inputs, now = self._queue, self._inputs, self._inputs.now
        queue.observe(self._state)
        queue.observe_time(now)
        yield
        of_nodes = nodes.decide(self._state, now, inputs.contacts)
        self._apply(truncate(of_nodes, 4 * self._limit))
        if self._state.rankings:
            self._apply(rankings.decide(self._state, now))
        if silent := eligibility.silent_nodes(self._state):  # Some may have just been marked.
            inputs = self._inputs = replace(inputs, unreported=inputs.unreported | silent)
        queue.observe_facts(
            SessionFacts(
                applied=drain.applied_by_all(self._state, inputs.applied),
                unreported=inputs.unreported,
                prepulls=inputs.prepulls,
                pulled=inputs.pulled,
                commands_version=inputs.commands_version,
            )
        )
        yield
        self._apply(
            volume_moves.decide(self._state, now, inputs.new_id, inputs.unreported, inputs.prepulls)
        )
        self._apply(volume_holds.decide(self._state, now))
        yield from self._decide_services()
        self._apply(mesh.decide(self._state, now, inputs.applied))
        scheduled = queue.scheduled
        if scheduled is None:
            scheduled = yield from scheduler.steps(
                self._state, now, limit=2 * self._limit, is_obsolete=self._is_obsolete
            )
            if not scheduled.commands:
                queue.finish_scheduling(scheduled)
        expired = reaper.decide(self._state, now, among={})
        return merge_decisions((*self._decisions, scheduled, expired, queue.waiting_for()))

    def _is_obsolete(self, task: Task) -> bool:
        """Returns whether a pending task would have been stopped, had there been no limit."""
        name = task.service
        if name not in self._queue.queued or task.id not in self._stored_tasks:
            return False
        if name not in self._obsolete:
            service = self._state.services[name]
            self._obsolete[name] = orchestrator.obsolete_tasks(self._state, service)
        return task.id in self._obsolete[name]

    def _decide_services(self) -> decisions.Pauses:
        ranks = scheduler.service_ranks(self._state, self._queue.queued)
        waiting = deque(sorted(self._queue.queued, key=ranks.__getitem__))
        enough, groups = self._command_count + self._limit, 0
        while waiting and self._command_count < enough:
            yield from self._decide_group(waiting)
            groups += 1
            if self._command_count and groups >= _GROUPS_MAX:
                break

    def _decide_group(self, waiting: deque[str]) -> decisions.Pauses:
        """Runs the controllers for the next services, and for those that their commands affect."""
        group = _Group(room=self._limit)
        yield from self._fill(group, waiting)
        if not group.decisions:
            return
        count = self._command_count
        yield from self._fill(group, self._apply(vips.decide(self._state, group.decisions)))
        for controller in self._controllers():
            found: list[Decision] = []
            affected: deque[str] = deque()
            for name, own in sorted(group.decisions.items()):
                decision = controller(self._state, {name: self._queue.tasks_of(name)})
                if decision != _NOTHING or decision.pulls:
                    own.append(decision)
                    found.append(decision)
                if decision.reserves:
                    affected += self._apply(merge_decisions(found))
                    found.clear()
                yield
            if found:
                affected += self._apply(merge_decisions(found))
            yield from self._fill(group, affected)
        if self._command_count > count:
            self._queue.postpone(group.decisions)
            return
        for name, own in group.decisions.items():
            self._queue.finish(self._state.services[name], merge_decisions(own), self._inputs.now)

    def _controllers(self) -> Iterable[Callable[[ClusterState, TasksByService], Decision]]:
        """Returns the controllers that decide for each service separately, in order."""
        inputs, limit = self._inputs, self._limit
        now, new_id, unreported = inputs.now, inputs.new_id, inputs.unreported
        return (
            lambda state, among: image_volumes.decide(
                state, now, new_id, among, inputs.commands_version
            ),
            lambda state, among: rollout.decide(
                state,
                now,
                inputs.applied,
                unreported,
                among,
                inputs.prepulls,
                inputs.pulled,
                inputs.commands_version,
            ),
            lambda state, among: orchestrator.decide(
                state, now, new_id, unreported, among, limit, inputs.pulled, inputs.commands_version
            ),
            lambda state, among: dependencies.decide(state, now, among),
            lambda state, among: cron.decide(state, now, among, inputs.commands_version),
            lambda state, among: truncate(runs.decide(state, now, new_id, among), limit),
            lambda state, among: truncate(drain.decide(state, now, inputs.applied, among), limit),
            lambda state, among: truncate(reaper.decide_services(state, now, among), limit),
        )

    def _fill(self, group: "_Group", names: deque[str]) -> decisions.Pauses:
        """Moves queued services from `names` to the group while it has room."""
        while names and group.room > 0:
            name = names.popleft()
            if name in group.decisions or name not in self._queue.queued:
                continue
            service = self._state.services[name]
            if not self._queue.finish_if_converged(service):
                slots = len(self._state.nodes) if service.spec.is_global else service.spec.replicas
                group.room -= max(1, slots, len(self._queue.tasks_of(name)))
                group.decisions[name] = []
            yield

    def _apply(self, decision: Decision) -> deque[str]:
        """Adds a decision to the result, and returns the services that its commands affect."""
        self._decisions.append(decision)
        if not decision.commands:
            return deque()
        self._command_count += len(decision.commands)
        self._state, _ = apply(self._state, Batch(commands=decision.commands))
        return deque(self._queue.observe(self._state))


@dataclass(slots=True, kw_only=True)
class _Group:
    """The services that go through the controllers together."""

    room: int
    """The number of slots that may still be added. The last service may exceed it."""
    decisions: dict[str, list[Decision]] = field(default_factory=dict)
    """The decisions of the controllers so far, by service."""
