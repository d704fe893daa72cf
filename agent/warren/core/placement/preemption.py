"""Preempts lower-priority tasks to make room for a task that cannot be placed.

`scheduler.py` uses this. The rules are:

    preemptor   a task of a service with `preempts`, at most once in ten minutes, and only if its
                slot has no other placed task
    victims     running tasks of a lower-priority service that is not global, has no active
                rollout and keeps its `min_healthy`; never a task that may write to a volume or
                that runs to completion
    node        the single node that requires the fewest victims

Victims drain and stop like any other task. Their room is reserved for the preemptor
(`reservations.py`). Their slots get new tasks, which wait for capacity. A victim's priority is
strictly lower, so it can never preempt in return.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from heapq import heapify, heappop, heapreplace

from warren.core.base import names
from warren.core.placement import filters, loads
from warren.core.placement.disruptions import DisruptionBudget, Eviction, budget_of
from warren.core.placement.filters import NodeInfo
from warren.model import containers
from warren.model.services import Port, Priority, RestartCondition
from warren.model.tasks import DesiredState, Preemption, Task, TaskState
from warren.state import mounts
from warren.state.cluster import ClusterState
from warren.state.commands import Command, SetPreemption, SetTaskDesired

COOLDOWN = timedelta(minutes=10)
VICTIMS_MAX = 10
"""The maximum number of victims. A task that would need more stays pending."""
PER_DECISION_MAX = 10
"""The maximum number of preemptions in one decision, because each one evaluates all nodes."""
_LEVELS = tuple(Priority)


def priority_level(state: ClusterState, service: str) -> int:
    """Returns the service's priority as a number. Higher is more important."""
    return _LEVELS.index(state.services[service].spec.priority)


def hold(state: ClusterState, nodes: Iterable[NodeInfo]) -> Mapping[str, str]:
    """Counts each task that waits for its victims on their node.

    Returns a status message for each task that waits for its victims, by task ID.
    """
    by_id: dict[str, NodeInfo] = {}
    waiting = {}
    for task in loads.for_state(state).pending.values():
        if task.preemption is None:
            continue
        left = stopping_victims(state, task)
        by_id = by_id or {usage.node.id: usage for usage in nodes}
        if left and task.preemption.node_id in by_id:
            by_id[task.preemption.node_id].add(task, state.services[task.service].spec.ports)
            waiting[task.id] = _waiting_message(state, left)
    return waiting


@dataclass(frozen=True, slots=True)
class PreemptionCandidate:
    """The commands and the status message for one preemption."""

    commands: tuple[Command, ...]
    message: str


_Rank = tuple[int, int, str]
"""A candidate's rank: the number of victims, their highest priority, and the node ID."""
_TaskKey = tuple[str, int, int, str]
"""The service, revision, job run and (if global) node. Tasks with equal keys have equal
candidates.
"""


@dataclass(slots=True)
class Preemptor:
    """Finds preemptions during one decision, after all tasks that fit without one have been
    placed.
    """

    state: ClusterState
    now: datetime
    wake_ups: list[datetime] = field(default_factory=list)
    """The times at which tasks may try again."""
    _preempted: dict[str, tuple[NodeInfo, list[Task]]] = field(default_factory=dict)
    """The usage of each node after this decision's preemptions, and its victims, by node ID."""
    _nodes: dict[_TaskKey, dict[str, NodeInfo]] = field(default_factory=dict)
    """The suitable nodes for each task key, by node ID."""
    _candidates: dict[_TaskKey, list[_Rank]] = field(default_factory=dict)
    """A heap of candidates for each task key. An entry is stale if another task has used its
    node.
    """
    _budgets: dict[str, DisruptionBudget] = field(default_factory=dict)
    _occupied: dict[str, frozenset[tuple[int, int]]] = field(default_factory=dict)
    """The runs and slots that have a placed task, by service."""
    _count: int = 0

    def find(
        self, task: Task, dynamic: Sequence[filters.Filter], suitable: Sequence[NodeInfo]
    ) -> PreemptionCandidate | None:
        """Returns the preemption that makes room for the task, or None if there is none.

        `dynamic` holds the filters that a suitable node may pass once other tasks are gone.
        """
        if self._count >= PER_DECISION_MAX or not self._can_preempt(task):
            return None
        task_key = task.service, task.revision, task.run, task.node
        if task_key not in self._nodes:
            own = (each for each in suitable if task.node in ("", each.node.spec.name))
            self._nodes[task_key] = {each.node.id: each for each in own}
        nodes = self._nodes[task_key]
        for node_id, (left, _) in self._preempted.items():
            if node_id in nodes and filters.passes_all(dynamic, left):
                return self._preempt(task, left, ())
        if task_key not in self._candidates:
            found = (self._rank_node(task, dynamic, usage)[0] for usage in nodes.values())
            self._candidates[task_key] = [place for place in found if place is not None]
            heapify(self._candidates[task_key])
        places = self._candidates[task_key]
        while places:
            usage = self._usage(nodes[places[0][-1]])
            place, victims = self._rank_node(task, dynamic, usage)
            if place is None:
                heappop(places)
            elif place <= places[0]:
                return self._preempt(task, usage, victims)
            else:
                heapreplace(places, place)
        return None

    def _can_preempt(self, task: Task) -> bool:
        if not self.state.services[task.service].spec.preempts:
            return False
        last = task.preemption
        recent = last is not None and abs(self.now - last.at) < COOLDOWN
        if last is not None and recent and not any(v.wanted for v in victims_of(self.state, task)):
            self.wake_ups.append(last.at + COOLDOWN)
            return False
        return (task.run, task.slot) not in self._occupied_slots(task.service)

    def _occupied_slots(self, name: str) -> frozenset[tuple[int, int]]:
        """Returns the service's occupied slots, cached because thousands of its tasks may be
        pending.
        """
        if name not in self._occupied:
            placed = (t for t in self.state.tasks_of(name) if t.wanted and loads.is_placed(t))
            self._occupied[name] = frozenset((task.run, task.slot) for task in placed)
        return self._occupied[name]

    def _usage(self, usage: NodeInfo) -> NodeInfo:
        taken = self._preempted.get(usage.node.id)
        return taken[0] if taken is not None else usage

    def _rank_node(
        self, task: Task, dynamic: Sequence[filters.Filter], usage: NodeInfo
    ) -> tuple[_Rank | None, Sequence[Task]]:
        """Returns the node's rank and its victims. The rank is None if preemption cannot make room.

        All possible victims are removed, and then added back one by one, most important first,
        while the task still fits. This leaves few victims, and the least important ones.
        """
        lower = sorted(self._possible_victims(task, usage), key=self._victim_key)
        left = usage.copy()
        for each in lower:
            left.remove(each, self._ports(each))
        if not lower or not filters.passes_all(dynamic, left):
            return None, ()
        victims = []
        for each in reversed(lower):
            left.add(each, self._ports(each))
            if not filters.passes_all(dynamic, left):
                left.remove(each, self._ports(each))
                victims.append(each)
        if not 0 < len(victims) <= VICTIMS_MAX:
            return None, ()
        highest = max(priority_level(self.state, victim.service) for victim in victims)
        return (len(victims), highest, usage.node.id), victims[::-1]

    def _possible_victims(self, task: Task, usage: NodeInfo) -> Iterator[Task]:
        """Yields the tasks on the node that may all be preempted together."""
        own = priority_level(self.state, task.service)
        gone = {each.id for each in self._preempted.get(usage.node.id, (usage, ()))[1]}
        chosen: defaultdict[str, list[Task]] = defaultdict(list)
        for other in self.state.tasks_on(usage.node.id):
            if (
                not other.wanted
                or other.id in gone
                or priority_level(self.state, other.service) >= own
            ):
                continue
            together = [*chosen[other.service], other]
            if _is_preemptible(self.state, other) and not (
                self._budget_of(other.service).refusal(together, Eviction())
            ):
                chosen[other.service] = together
                yield other

    def _victim_key(self, task: Task) -> tuple[int, int, float, str]:
        """Returns a sort key that orders victims by lowest priority, then by largest
        reservation.
        """
        reserved = containers.reservations(task.template)
        return priority_level(self.state, task.service), -reserved.memory, -reserved.cpus, task.id

    def _budget_of(self, name: str) -> DisruptionBudget:
        if name not in self._budgets:
            self._budgets[name] = budget_of(self.state, self.state.services[name], self.now)
        return self._budgets[name]

    def _ports(self, task: Task) -> Sequence[Port]:
        return self.state.services[task.service].spec.ports

    def _preempt(self, task: Task, usage: NodeInfo, victims: Sequence[Task]) -> PreemptionCandidate:
        """Records the preemption. Without victims, the task uses space left by an earlier
        preemption.
        """
        left = usage.copy()
        for victim in victims:
            left.remove(victim, self._ports(victim))
        left.add(task, self._ports(task))
        _, before = self._preempted.get(usage.node.id, (usage, []))
        self._preempted[usage.node.id] = left, [*before, *victims]
        self._count += 1
        awaited = victims or before
        record = Preemption(
            at=self.now, node_id=usage.node.id, victims=tuple(each.id for each in awaited)
        )
        commands: list[Command] = [SetPreemption(task_id=task.id, preemption=record)]
        for victim in victims:
            self._budget_of(victim.service).spend(victim, Eviction())
            stop = SetTaskDesired(task_id=victim.id, desired=DesiredState.DRAINING, now=self.now)
            commands.append(stop)
        return PreemptionCandidate(tuple(commands), _waiting_message(self.state, awaited))


def victims_of(state: ClusterState, task: Task) -> list[Task]:
    """Returns the current state of the task's last victims. One that is still desired was not
    stopped.
    """
    ids = task.preemption.victims if task.preemption is not None else ()
    return [state.tasks[each] for each in ids if each in state.tasks]


def stopping_victims(state: ClusterState, task: Task) -> list[Task]:
    """Returns the victims that the task still waits for."""
    return [t for t in victims_of(state, task) if not t.wanted and not t.status.state.terminal]


def _is_preemptible(state: ClusterState, task: Task) -> bool:
    """Returns whether the task is running and a replacement could continue its work."""
    service = state.services[task.service]
    if service.spec.is_global or service.live_rollout is not None or service.removing:
        return False
    if task.leaving or task.template.stateful or task.status.state is not TaskState.RUNNING:
        return False
    endless = task.template.restart.condition is RestartCondition.ANY
    return endless and not mounts.writable_volumes(task.template)


def _waiting_message(state: ClusterState, victims: Sequence[Task]) -> str:
    """Returns a message such as `preempting batch.2 on w1: waiting for it to stop`."""
    who = names.format_list([victim.name for victim in victims])
    stopped = "it" if len(victims) == 1 else "them"
    return (
        f"preempting {who} on {names.node_name(state, victims[0])}: waiting for {stopped} to stop"
    )
