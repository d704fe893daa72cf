"""Whose place a task takes that finds none: that of tasks with a lower priority.

Part of `scheduler.py`. The law:

    who may     a task of a service that `preempts`, once in ten minutes, if its slot has no other
    whom        running tasks of a service with a lower priority that is not global, has no rollout
                under way and keeps its `min_healthy`; none that may write to a volume, or whose
                work ends
    where       on one node, where the fewest suffice

They drain and stop as any task does. Until they have ended, their place is set aside for the task,
so that nobody else comes before it (`hold`). Their slots get new tasks, which wait for room.
Priorities differ strictly, so nobody takes back what was taken.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from heapq import heapify, heappop, heapreplace

from warren.core import amounts, names
from warren.core.placement import filters, loads
from warren.core.placement.filters import NodeUsage
from warren.model.services import Port, Priority, RestartCondition
from warren.model.tasks import DesiredState, Preemption, Task, TaskState
from warren.state import mounts
from warren.state.cluster import ClusterState
from warren.state.commands import Command, SetPreemption, SetTaskDesired

AGAIN_AFTER = timedelta(minutes=10)
VICTIMS_MAX = 10
"""Who needs the place of more waits."""
AT_ONCE = 10
"""Tasks that find a place so in one decision, as each looks at all nodes."""
_LEVELS = tuple(Priority)


def level(state: ClusterState, service: str) -> int:
    """The higher, the more important."""
    return _LEVELS.index(state.services[service].spec.priority)


def hold(state: ClusterState, nodes: Iterable[NodeUsage]) -> Mapping[str, str]:
    """Set aside the places that are being made free. Says which tasks wait for one, by id, and what
    for."""
    by_id: dict[str, NodeUsage] = {}
    waiting = {}
    for task in loads.of(state).pending.values():
        if task.preemption is None:
            continue
        left = [t for t in _victims(state, task) if not t.wanted and not t.status.state.terminal]
        by_id = by_id or {usage.node.id: usage for usage in nodes}
        if left and task.preemption.node_id in by_id:
            by_id[task.preemption.node_id].add(task, state.services[task.service].spec.ports)
            waiting[task.id] = _text(state, left)
    return waiting


@dataclass(frozen=True, slots=True)
class Taking:
    """A task that takes the place of others."""

    commands: tuple[Command, ...]
    message: str


_Place = tuple[int, int, str]
"""How many must go, the level of the most important of them, and the node's id."""
_Alike = tuple[str, int, int, str]
"""Service, revision, run of a job and, of a global one, node: who has these finds the same places.
"""


@dataclass(slots=True)
class Finder:
    """Looks for places in one decision, after all tasks that find one by themselves have it."""

    state: ClusterState
    now: datetime
    wake_ups: list[datetime] = field(default_factory=list)
    """When tasks may try again."""
    _taken: dict[str, tuple[NodeUsage, list[Task]]] = field(default_factory=dict)
    """By id: nodes as they will be once tasks have made way, and these."""
    _nodes: dict[_Alike, dict[str, NodeUsage]] = field(default_factory=dict)
    """Suitable ones, by id."""
    _places: dict[_Alike, list[_Place]] = field(default_factory=dict)
    """Heaps. Each place is as it was when it was found; somebody may have taken it since."""
    _spare: dict[str, int] = field(default_factory=dict)
    """Ready tasks that each service can lose; below 0: it loses none, ready or not."""
    _served: dict[str, frozenset[tuple[int, int]]] = field(default_factory=dict)
    """Of each service: runs and slots with a task that has its place."""
    _found: int = 0

    def find(
        self, task: Task, changing: Sequence[filters.Filter], suitable: Sequence[NodeUsage]
    ) -> Taking | None:
        """Whose place the task takes, if any; `changing` are the filters that a suitable node may
        pass once others have gone."""
        if self._found >= AT_ONCE or not self._may(task):
            return None
        alike = task.service, task.revision, task.run, task.node
        if alike not in self._nodes:
            own = (each for each in suitable if task.node in ("", each.node.spec.name))
            self._nodes[alike] = {each.node.id: each for each in own}
        nodes = self._nodes[alike]
        for node_id, (left, _) in self._taken.items():
            if node_id in nodes and filters.passes_all(changing, left):
                return self._take(task, left, ())
        if alike not in self._places:
            found = (self._place(task, changing, usage)[0] for usage in nodes.values())
            self._places[alike] = [place for place in found if place is not None]
            heapify(self._places[alike])
        places = self._places[alike]
        while places:
            usage = self._usage(nodes[places[0][-1]])
            place, victims = self._place(task, changing, usage)
            if place is None:
                heappop(places)
            elif place <= places[0]:
                return self._take(task, usage, victims)
            else:
                heapreplace(places, place)
        return None

    def _may(self, task: Task) -> bool:
        if not self.state.services[task.service].spec.preempts:
            return False
        last = task.preemption
        recent = last is not None and abs(self.now - last.at) < AGAIN_AFTER
        if last is not None and recent and not any(v.wanted for v in _victims(self.state, task)):
            self.wake_ups.append(last.at + AGAIN_AFTER)
            return False
        return (task.run, task.slot) not in self._served_of(task.service)

    def _served_of(self, name: str) -> frozenset[tuple[int, int]]:
        """Worked out once: thousands of tasks of a service may wait."""
        if name not in self._served:
            placed = (t for t in self.state.tasks_of(name) if t.wanted and loads.is_placed(t))
            self._served[name] = frozenset((task.run, task.slot) for task in placed)
        return self._served[name]

    def _usage(self, usage: NodeUsage) -> NodeUsage:
        taken = self._taken.get(usage.node.id)
        return taken[0] if taken is not None else usage

    def _place(
        self, task: Task, changing: Sequence[filters.Filter], usage: NodeUsage
    ) -> tuple[_Place | None, Sequence[Task]]:
        """Who must go so that the node has room; None: it never has.

        All that may go are taken away, and come back one after another, the most important first,
        as long as there is room. So those stay away that are worth least, and few of them.
        """
        lower = sorted(self._lower(task, usage), key=self._worth)
        left = usage.copy()
        for each in lower:
            left.remove(each, self._ports(each))
        if not lower or not filters.passes_all(changing, left):
            return None, ()
        victims = []
        for each in reversed(lower):
            left.add(each, self._ports(each))
            if not filters.passes_all(changing, left):
                left.remove(each, self._ports(each))
                victims.append(each)
        if not 0 < len(victims) <= VICTIMS_MAX:
            return None, ()
        highest = max(level(self.state, victim.service) for victim in victims)
        return (len(victims), highest, usage.node.id), victims[::-1]

    def _lower(self, task: Task, usage: NodeUsage) -> Iterator[Task]:
        """Tasks on the node that may all make way together."""
        own = level(self.state, task.service)
        gone = {each.id for each in self._taken.get(usage.node.id, (usage, ()))[1]}
        ready: defaultdict[str, int] = defaultdict(int)
        for other in self.state.tasks_on(usage.node.id):
            if not other.wanted or other.id in gone or level(self.state, other.service) >= own:
                continue
            ready[other.service] += other.ready
            if ready[other.service] <= self._spare_of(other.service) and _may_go(other):
                yield other

    def _worth(self, task: Task) -> tuple[int, int, float, str]:
        """The least important first, and of these the largest."""
        reserved = task.template.resources.reservations
        return level(self.state, task.service), -reserved.memory, -reserved.cpus, task.id

    def _spare_of(self, name: str) -> int:
        if name not in self._spare:
            service = self.state.services[name]
            ready = sum(task.wanted and task.ready for task in self.state.tasks_of(name))
            least = amounts.of(service.spec.policy.min_healthy or "0", service.spec.replicas)
            live = service.live_rollout is not None
            stays = service.spec.is_global or live or service.removing
            self._spare[name] = -1 if stays else max(0, ready - least)
        return self._spare[name]

    def _ports(self, task: Task) -> Sequence[Port]:
        return self.state.services[task.service].spec.ports

    def _take(self, task: Task, usage: NodeUsage, victims: Sequence[Task]) -> Taking:
        """Without victims: what others leave over, who make way for another task already."""
        left = usage.copy()
        for victim in victims:
            left.remove(victim, self._ports(victim))
            self._spare[victim.service] -= victim.ready
        left.add(task, self._ports(task))
        _, before = self._taken.get(usage.node.id, (usage, []))
        self._taken[usage.node.id] = left, [*before, *victims]
        self._found += 1
        awaited = victims or before
        record = Preemption(
            at=self.now, node_id=usage.node.id, victims=tuple(each.id for each in awaited)
        )
        commands: list[Command] = [SetPreemption(task_id=task.id, preemption=record)]
        for victim in victims:
            stop = SetTaskDesired(task_id=victim.id, desired=DesiredState.DRAINING, now=self.now)
            commands.append(stop)
        return Taking(tuple(commands), _text(self.state, awaited))


def _victims(state: ClusterState, task: Task) -> list[Task]:
    """Of the task's last preemption, as they are now. One that is still wanted was never told."""
    ids = task.preemption.victims if task.preemption is not None else ()
    return [state.tasks[each] for each in ids if each in state.tasks]


def _may_go(task: Task) -> bool:
    """It runs, and another can go on with its work."""
    if task.leaving or task.status.state is not TaskState.RUNNING:
        return False
    endless = task.template.restart.condition is RestartCondition.ANY
    return endless and not mounts.written(task.template)


def _text(state: ClusterState, victims: Sequence[Task]) -> str:
    """`takes the place of batch.2 on w1 once that has stopped`."""
    who = names.listing([victim.name for victim in victims])
    stopped = "that has stopped" if len(victims) == 1 else "they have stopped"
    return f"takes the place of {who} on {names.node_name(state, victims[0])} once {stopped}"
