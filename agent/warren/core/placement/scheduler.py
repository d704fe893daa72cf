"""Where pending tasks go: to the best node (`preferences.py`) of those that pass every filter. One
of a global service has its node already, and waits for it.

Placed tasks are counted at once, so that ten tasks created together spread. A task that no node
can take stays PENDING and says why; the text is proposed only when it changes, because a loop that
writes on every look would never rest.

A cluster that comes up, restored or after all its hosts were off, is not scheduled at once: its
first node would get everything. Tasks wait for the other nodes, but not for long.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from warren.core import index
from warren.core.decisions import Decision, earliest
from warren.core.index import Services
from warren.core.placement import (
    condition_filters,
    eligible,
    filters,
    loads,
    neighbour_filters,
    permissions,
    preemption,
    preferences,
    volume_filters,
)
from warren.model.nodes import Availability, Node, NodeRole, NodeState
from warren.model.services import MountSpec, TaskTemplate
from warren.model.tasks import Task
from warren.state import mounts
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import AssignTask, Command, SetTaskStatus

PATIENCE = {
    NodeState.UNKNOWN: timedelta(seconds=30),  # joins, or was restored: its host is being set up
    NodeState.READY: timedelta(seconds=30),  # has subsystems that are still starting
    NodeState.DOWN: timedelta(seconds=5),  # has its worker already, or is off for good
}
"""How long after the first node of a cluster that comes up the others are waited for."""
_Demands = tuple[
    tuple[str, ...], tuple[str, ...], tuple[MountSpec, ...], tuple[filters.Filter, ...]
]
"""What a template asks of nodes, whatever runs there: constraints, architectures, mounts and
permissions."""
SETTLING = "waits a moment for the other nodes: the cluster has only just come up"


def decide(state: ClusterState, now: datetime, among: Services | None = None) -> Decision:
    """A node for each pending task, or for those of the services `among`; a reason for each that
    gets none. Tasks with a lower priority may have to make way."""
    if among is None:
        tasks: Iterable[Task] = loads.of(state).pending.values()
    else:
        tasks = filter(loads.is_pending, index.tasks_of(state, among))
    pending = _in_order(state, tasks)
    if not pending:
        return Decision()
    settled_at = _settled_at(state.nodes.values(), now)
    if settled_at is not None:
        return Decision(commands=tuple(_explained(pending, SETTLING)), wake_at=settled_at)
    nodes = filters.usage(state, _concerned(state, pending))
    waiting = preemption.hold(state, nodes)
    needs = _Needs(state, nodes)
    commands: list[Command] = []
    unplaced: list[Task] = []
    for task in pending:
        if task.id in waiting:
            commands += _explained([task], waiting[task.id])
            continue
        place = _only_place(task, needs.of(task)) if task.node else _place(task, needs)
        if place is None:
            unplaced.append(task)
        else:
            place.add(task, state.services[task.service].spec.ports)
            assign = AssignTask(task_id=task.id, node_id=place.node.id, now=now)
            commands.append(assign)
            if mounts.of_volumes(task.template):  # may be there from now on, for tasks to come
                state, _ = apply(state, assign)
                needs = _Needs(state, nodes)
    finder = preemption.Finder(state, now)
    for task in tuple(unplaced):
        need = needs.of(task)
        taking = finder.find(task, need.changing, needs.suited(task.template))
        if taking is not None:
            unplaced.remove(task)
            commands += (*taking.commands, *_explained([task], taking.message))
    commands += _explanations(unplaced, needs, nodes)
    return Decision(commands=tuple(commands), wake_at=earliest(finder.wake_ups))


def _in_order(state: ClusterState, tasks: Iterable[Task]) -> list[Task]:
    """The most important first, then the oldest; but who is to be with another service comes after
    that, which is then as important."""
    tasks = list(tasks)
    levels: defaultdict[str, int] = defaultdict(int)
    after = {}
    for name in {task.service for task in tasks}:
        awaited = neighbour_filters.waits_for(state.services, [name])
        after[name] = len(awaited)
        for each in awaited:
            levels[each] = max(levels[each], preemption.level(state, name))

    def place(task: Task) -> tuple[int, int, datetime, str, int, str]:
        name = task.service
        return -levels[name], after[name], task.created_at, name, task.slot, task.id

    return sorted(tasks, key=place)


def _concerned(state: ClusterState, pending: Iterable[Task]) -> set[str]:
    """Services whose tasks on each node matter."""
    templates = {(task.service, task.revision): task.template for task in pending}
    return {
        name
        for (service, _), template in templates.items()
        for name in neighbour_filters.concerned(state, service, template)
    }


def _settled_at(nodes: Collection[Node], now: datetime) -> datetime | None:
    """Until when tasks wait for more nodes; None: they do not.

    A node that was ready before, by the clock of an earlier leader even later than now, shows that
    the cluster was up already.
    """
    ready = [node.status.since for node in nodes if node.status.state is NodeState.READY]
    awaited = [PATIENCE[node.status.state] for node in nodes if _is_awaited(node)]
    if not ready or not awaited or max(ready) > now:
        return None
    settled_at = min(ready) + max(awaited)
    return settled_at if settled_at > now else None


def _is_awaited(node: Node) -> bool:
    wanted = NodeRole.WORKER in node.spec.roles and node.spec.availability is Availability.ACTIVE
    is_up = node.status.state is NodeState.READY and not condition_filters.is_starting(node)
    return wanted and not is_up


@dataclass(frozen=True, slots=True, kw_only=True)
class _Need:
    """What the tasks of one revision need of a node."""

    every: tuple[filters.Filter, ...]
    changing: tuple[filters.Filter, ...]
    """The filters whose result depends on node conditions or on tasks placed so far."""
    suitable: tuple[filters.NodeUsage, ...]
    """Nodes that pass the others."""
    choice: preferences.Choice
    """Between these."""


class _Needs:
    """Needs of each service and revision, worked out once per decision. Runs of a job may have
    different images."""

    def __init__(self, state: ClusterState, nodes: Sequence[filters.NodeUsage]) -> None:
        self._state = state
        self._nodes = nodes
        self._known: dict[tuple[str, int, int], _Need] = {}
        self._suitable: dict[_Demands, tuple[filters.NodeUsage, ...]] = {}
        self._paths: dict[tuple[str, ...], Mapping[str, preferences.Path]] = {}
        """By the levels that are spread over."""
        self.hopeless: set[tuple[filters.Filter, ...]] = set()
        """What no node takes any more, as what is free only gets less. Many services may wait for
        the same when a cluster is full."""

    def of(self, task: Task) -> _Need:
        key = (task.service, task.revision, task.run)
        if key not in self._known:
            self._known[key] = self._new(task)
        return self._known[key]

    def _new(self, task: Task) -> _Need:
        ports = self._state.services[task.service].spec.ports
        every = filters.filters_for(task.service, task.template, ports, self._state)
        suitable = self.suited(task.template) if every not in self.hopeless else ()
        among = () if task.node else suitable
        levels = task.template.placement.spread
        if levels not in self._paths:
            self._paths[levels] = preferences.paths(self._nodes, levels)
        return _Need(
            every=every,
            changing=filters.changing_filters(task.service, task.template, ports, self._state),
            suitable=suitable,
            choice=preferences.Choice(task, among, self._nodes, self._paths[levels]),
        )

    def suited(self, template: TaskTemplate) -> tuple[filters.NodeUsage, ...]:
        """Nodes that pass all filters but those that tasks can change."""
        permitted = permissions.needed(template)
        constraints = template.placement.constraints
        demands = constraints, template.architectures, template.mounts, permitted
        if demands not in self._suitable:
            taking = eligible.taking(self._state, template)
            found = tuple([each for each in self._nodes if each.node.id in taking])
            needs = (*volume_filters.of_place(self._state, template), *permitted)
            if needs:
                found = tuple([each for each in found if filters.passes_all(needs, each)])
            self._suitable[demands] = found
        return self._suitable[demands]


def _place(task: Task, needs: _Needs) -> filters.NodeUsage | None:
    """The best of all nodes that can take the task."""
    need = needs.of(task)
    found = need.choice.take(need.changing)
    if found is None:
        needs.hopeless.add(need.every)
    return found


def _only_place(task: Task, need: _Need) -> filters.NodeUsage | None:
    """The node that the task is for, if it can take it now."""
    usage = next((each for each in need.suitable if each.node.spec.name == task.node), None)
    return usage if usage is not None and filters.passes_all(need.changing, usage) else None


def _explanations(
    unplaced: Sequence[Task], needs: _Needs, nodes: Sequence[filters.NodeUsage]
) -> list[Command]:
    """Reasons that differ from those stored, made after all placing so that they are final."""
    reasons: dict[tuple[tuple[filters.Filter, ...], str], str] = {}
    commands: list[Command] = []
    for task in unplaced:
        key = needs.of(task).every, task.node
        if key not in reasons:
            named = [usage for usage in nodes if usage.node.spec.name == task.node]
            reasons[key] = (
                filters.explain_one(key[0], named[0]) if named else filters.explain(key[0], nodes)
            )
        commands += _explained([task], reasons[key])
    return commands


def _explained(tasks: Iterable[Task], reason: str) -> Iterator[Command]:
    for task in tasks:
        if reason != task.status.message:
            status = replace(task.status, message=reason)
            yield SetTaskStatus(task_id=task.id, status=status)
