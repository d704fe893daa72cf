"""Ranks the nodes that can run a task. `scheduler.py` uses this.

By default, the best node has the fewest tasks of the revision, then of the service, then overall.
If a service spreads over levels such as zones and racks, the zone with the fewest tasks is chosen
first, then the rack with the fewest in it, and so on. Nodes without the label form one zone. Full
groups are skipped, and the others get their share. With `pack`, the fullest node is filled first.

Tasks of the same revision are counted first. If all tasks of the service counted equally, each slot
of a rollout would pick the node that the previous slot's old task had just left, and the new
revision would end up on few nodes.

A ranking's score comes right after that count, because the few best nodes would otherwise get all
tasks. With `pack`, that is the intent, so the score comes first.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from heapq import heapify, heappop, heapreplace

from warren.core.placement import constraint_filters, filters
from warren.core.placement.filters import NodeInfo
from warren.core.placement.loads import millicpus
from warren.model.tasks import Task

Rank = tuple[float | str, ...]
"""The rank of a node or a group of nodes. Lower is better."""
TopologyPath = tuple[str, ...]
"""The groups that contain a node, from the largest to the smallest."""


def paths(nodes: Iterable[NodeInfo], levels: Sequence[str]) -> Mapping[str, TopologyPath]:
    """Returns the topology path of each node, by node ID."""
    if not levels:
        return {}
    return {each.node.id: tuple(_value(each, level) for level in levels) for each in nodes}


def _value(usage: NodeInfo, level: str) -> str:
    return next(iter(constraint_filters.properties(usage.node, level)), "")


@dataclass(slots=True, kw_only=True)
class TopologyGroup:
    """A topology group, which contains nodes or smaller groups.

    The heap holds each member's rank from the time it was pushed. Nodes only fill up during a
    decision, so ranks only get worse, and the first entry that is still current is the best.
    """

    tasks: int = 0
    """The number of tasks of the revision on all nodes of the group."""
    members: "list[NodeInfo | TopologyGroup]" = field(default_factory=list)
    heap: list[tuple[Rank, int]] = field(default_factory=list)
    """The rank and the index of each member that is not full."""

    def best(self, dynamic: Sequence[filters.Filter], order: "_Order") -> Rank | None:
        """Returns the best node's rank and moves it to the top of the heap, or None if all are
        full.
        """
        while self.heap:
            known, number = self.heap[0]
            member = self.members[number]
            current: Rank | None
            if isinstance(member, TopologyGroup):
                inner = member.best(dynamic, order)
                current = None if inner is None else (member.tasks, *inner)
            else:
                current = order(member) if filters.passes_all(dynamic, member) else None
            if current == known:
                return known
            if current is None:
                heappop(self.heap)
            else:
                heapreplace(self.heap, (current, number))
        return None

    def take(self) -> NodeInfo:
        """Returns the node that `best` found, and counts the task that it is about to get."""
        self.tasks += 1
        first = self.members[self.heap[0][1]]
        return first.take() if isinstance(first, TopologyGroup) else first


_Order = Callable[[NodeInfo], Rank]


class NodeSelector:
    """Selects nodes for the tasks of one revision, best first."""

    def __init__(
        self,
        task: Task,
        suitable: Iterable[NodeInfo],
        all_nodes: Iterable[NodeInfo],
        places: Mapping[str, TopologyPath],
        scores: Mapping[str, float],
    ) -> None:
        """Orders the nodes. `places` is the result of `paths` for the service's spread levels, and
        `scores` are those of its ranking.
        """
        if task.template.placement.pack:
            found = {each.node.id: _fullest_first(each, scores) for each in suitable}
            self._order: _Order = lambda usage: found[usage.node.id]  # The fullest stays first.
        elif scores:
            self._order = partial(_best_score_first, (task.service, task.revision), scores)
        else:
            self._order = partial(_emptiest_first, (task.service, task.revision))
        groups: dict[TopologyPath, TopologyGroup] = {(): TopologyGroup()}
        for usage in suitable:
            _group_at(groups, places.get(usage.node.id, ())).members.append(usage)
        if places:
            _count_tasks(groups, (task.service, task.revision), all_nodes, places)
        self._root = groups[()]
        _build_heaps(self._root, self._order)

    def take(self, dynamic: Sequence[filters.Filter]) -> NodeInfo | None:
        """Returns the best node that passes these filters, and counts a task for it."""
        found = self._root.best(dynamic, self._order)
        return self._root.take() if found is not None else None


def _emptiest_first(revision: tuple[str, int], usage: NodeInfo) -> Rank:
    return (
        usage.wanted_of_revision.get(revision, 0),
        usage.wanted.get(revision[0], 0),
        usage.tasks,
        usage.node.spec.name,
    )


def _best_score_first(
    revision: tuple[str, int], scores: Mapping[str, float], usage: NodeInfo
) -> Rank:
    name = usage.node.spec.name
    return (
        usage.wanted_of_revision.get(revision, 0),
        -scores.get(name, 0.0),
        usage.wanted.get(revision[0], 0),
        usage.tasks,
        name,
    )


def _fullest_first(usage: NodeInfo, scores: Mapping[str, float]) -> Rank:
    """Ranks a node by its score, then by its reserved fraction of memory or CPU, if higher."""
    has = usage.node.description
    memory = usage.memory / has.memory if has.memory else 0
    cpus = usage.millicpus / millicpus(has.cpus) if has.cpus else 0
    name = usage.node.spec.name
    return (-scores.get(name, 0.0), -max(memory, cpus), -usage.tasks, name)


def _group_at(groups: dict[TopologyPath, TopologyGroup], path: TopologyPath) -> TopologyGroup:
    """Returns the group at the path, creating it and its parents if necessary."""
    if path not in groups:
        groups[path] = TopologyGroup()
        _group_at(groups, path[:-1]).members.append(groups[path])
    return groups[path]


def _count_tasks(
    groups: Mapping[TopologyPath, TopologyGroup],
    revision: tuple[str, int],
    all_nodes: Iterable[NodeInfo],
    places: Mapping[str, TopologyPath],
) -> None:
    """Counts the revision's tasks per group, including those on nodes that accept no more."""
    for usage in all_nodes:
        tasks = usage.wanted_of_revision.get(revision, 0)
        path = places[usage.node.id] if tasks else ()
        for depth in range(1, len(path) + 1):
            if path[:depth] in groups:
                groups[path[:depth]].tasks += tasks


def _build_heaps(group: TopologyGroup, order: _Order) -> Rank:
    """Builds the heaps of the group and its subgroups, and returns the best member's rank."""
    group.heap = [
        (
            (each.tasks, *_build_heaps(each, order))
            if isinstance(each, TopologyGroup)
            else order(each),
            number,
        )
        for number, each in enumerate(group.members)
    ]
    heapify(group.heap)
    return group.heap[0][0] if group.heap else ()
