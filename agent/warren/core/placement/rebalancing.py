"""Finds the running tasks to move after nodes have joined or returned. It runs only on request.

The cost of a layout is a tuple that is compared lexicographically. For each spread level (such as
zones) and then for nodes, it has the sum of squares of each service's task counts. These are
followed by the sums of squares of the nodes' reserved fractions and of their total task counts.
Every move lowers the cost, so rebalancing terminates and a second run finds nothing. A move that
only improves load must exceed a threshold.

Rankings add two parts to the cost. The number of tasks on excluded nodes comes first of all, and
the sum of the tasks' scores, negated, comes between the task counts and the load.

This module chooses both the task and its target. If the task were only stopped, the scheduler might
put it back on the same node again and again.

A service's tasks never move if it is in a rollout, has a task that is unready or on a silent node,
is global, has a volume on its node, updates with stop-first, uses `pack`, or is the target of
another service's `with`. A node receives tasks only after it has been ready for `READY_FOR`.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from heapq import heappop, heappush

from warren.core.placement import (
    eligibility,
    filters,
    loads,
    preferences,
    ranking_filters,
    reservations,
    slots,
)
from warren.core.placement.filters import NodeInfo
from warren.model import containers
from warren.model.nodes import Availability, Node, NodeState
from warren.model.rollouts import UpdateOrder
from warren.model.services import Service
from warren.model.tasks import Task
from warren.state import mounts
from warren.state.cluster import ClusterState

READY_FOR = timedelta(minutes=5)
BUDGET_PERCENT = 10
LOAD_THRESHOLD = 200
"""The minimum difference in two nodes' reservations, in thousandths, that alone justifies a
move.
"""
TASK_THRESHOLD_DIVISOR = 5
"""The task counts must differ by 1/N of the source's tasks, and by at least two, to justify a
move.
"""

Cost = tuple[float, ...]
_NodeRank = tuple[bool, int, float, int, int, str]
"""A node's rank for one service: whether it is excluded, the service's tasks there, its negated
score, the reserved fraction, all tasks, and the ID.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskMove:
    """A task to replace on another node."""

    task: Task
    source: Node
    target: Node


def default_budget(state: ClusterState) -> int:
    """Returns the default limit on the number of tasks that move in one rebalance."""
    running = sum(load.tasks for load in loads.for_state(state).wanted.values())
    return max(1, running * BUDGET_PERCENT // 100)


def plan(state: ClusterState, now: datetime, budget: int) -> tuple[TaskMove, ...]:
    """Returns the best moves in order. Each is valid whether or not the others are executed."""
    layout = _Layout(state, now)
    found: list[TaskMove] = []
    while len(found) < budget and (move := layout.next_move()) is not None:
        found.append(move)
    return tuple(found)


def recently_ready_nodes(state: ClusterState, now: datetime) -> tuple[Node, ...]:
    """Returns the nodes that became ready too recently to receive tasks, sorted by name."""
    nodes = sorted(state.nodes.values(), key=lambda node: node.spec.name)
    return tuple(
        node
        for node in nodes
        if node.status.state is NodeState.READY and node.status.since > now - READY_FOR
    )


@dataclass(slots=True, kw_only=True)
class _MovableService:
    """A service whose tasks may move."""

    service: Service
    by_node: dict[str, list[Task]]
    """The tasks that have not moved yet, by node. The last one in a list moves next."""
    counts: dict[str, int]
    """The task count by node, including the moves so far."""
    paths: Mapping[str, preferences.TopologyPath]
    suitable: frozenset[str]
    """The nodes that are eligible for the service's tasks, ignoring capacity."""
    needs: tuple[filters.Filter, ...]
    excluded: frozenset[str]
    """The nodes that the service's ranking rejects."""
    scores: Mapping[str, float]
    """The scores of the service's ranking, by node ID."""
    memory: int
    millicpus: int


@dataclass(frozen=True, slots=True, order=True)
class _Candidate:
    """A service's best move: the change in cost, and the source and target nodes."""

    change: Cost
    service: str
    source: str
    target: str


class _Layout:
    """Tracks the placement of tasks while moves are planned.

    A moved task still occupies its old node in capacity checks, as it really does until its
    replacement is ready. No move therefore depends on another.
    """

    def __init__(self, state: ClusterState, now: datetime) -> None:
        self._nodes = {u.node.id: u for u in reservations.node_infos(state, state.services)}
        recent = {node.id for node in recently_ready_nodes(state, now)}
        self._schedulable = {
            id_ for id_, u in self._nodes.items() if id_ not in recent and _is_schedulable(u)
        }
        wanted = loads.for_state(state).wanted
        found = {id_: wanted.get(id_, loads.NO_LOAD) for id_ in self._nodes}
        self._load = {id_: [load.memory, load.millicpus, load.tasks] for id_, load in found.items()}
        needed = {name for each in state.services.values() for name in each.spec.placement.with_}
        self._depth = max(
            (len(s.spec.placement.spread) for s in state.services.values()), default=0
        )
        self._services = {
            name: self._movable_service(state, service)
            for name, service in sorted(state.services.items())
            if name not in needed and _may_move(state, service)
        }
        self._shares = {id_: self._share(id_) for id_ in self._nodes}
        self._moves = 0
        self._touched: dict[str, int] = {}
        """The number of the last move that involved each node."""
        self._candidates: list[tuple[_Candidate, int]] = []
        """A heap of each service's best move, with the move count at the time it was computed."""

    def next_move(self) -> TaskMove | None:
        """Plans and returns the best move, or None if there is none.

        A move usually makes other candidates on its nodes worse, so a candidate is reevaluated only
        when it reaches the top of the heap. Moves that became possible are found by scanning all
        services again when no candidate is left.
        """
        candidate = self._pop_best()
        if candidate is None:
            self._scan_services()
            candidate = self._pop_best()
        return self._apply(candidate) if candidate is not None else None

    def _scan_services(self) -> None:
        for movable in self._services.values():
            self._push_candidate(movable)

    def _push_candidate(self, movable: _MovableService) -> None:
        candidate = self._best_candidate(movable)
        if candidate is not None:
            heappush(self._candidates, (candidate, self._moves))

    def _pop_best(self) -> _Candidate | None:
        while self._candidates:
            candidate, made_at = heappop(self._candidates)
            if made_at >= max(
                self._touched.get(id_, 0) for id_ in (candidate.source, candidate.target)
            ):
                return candidate
            self._push_candidate(self._services[candidate.service])
        return None

    def _apply(self, candidate: _Candidate) -> TaskMove:
        movable, source, target = (
            self._services[candidate.service],
            candidate.source,
            candidate.target,
        )
        task = movable.by_node[source].pop()
        movable.counts[source] -= 1
        movable.counts[target] = movable.counts.get(target, 0) + 1
        self._moves += 1
        for node_id, sign in ((source, -1), (target, 1)):
            for part, amount in enumerate((movable.memory, movable.millicpus, 1)):
                self._load[node_id][part] += sign * amount
            self._shares[node_id] = self._share(node_id)
            self._touched[node_id] = self._moves
        self._nodes[target].add(task, movable.service.spec.ports)
        self._push_candidate(movable)
        return TaskMove(task=task, source=self._nodes[source].node, target=self._nodes[target].node)

    def _best_candidate(self, movable: _MovableService) -> _Candidate | None:
        """Returns the service's best move.

        Within a group such as a rack, only the fullest node can be the best source, and only the
        emptiest can be the best target.
        """
        leave: dict[preferences.TopologyPath, _NodeRank] = {}
        for node_id, tasks in movable.by_node.items():
            if tasks and node_id in self._nodes and _is_schedulable(self._nodes[node_id]):
                path, place = movable.paths.get(node_id, ()), self._rank(movable, node_id)
                leave[path] = max(leave.get(path, place), place)
        enter: dict[preferences.TopologyPath, _NodeRank] = {}
        for node_id in movable.suitable & self._schedulable:
            path, place = movable.paths.get(node_id, ()), self._rank(movable, node_id)
            if path in enter and enter[path] <= place:
                continue
            if filters.passes_all(movable.needs, self._nodes[node_id]):
                enter[path] = place
        groups = self._groups(movable)
        candidates = [
            _Candidate(change, movable.service.spec.name, source[-1], target[-1])
            for source_path, source in leave.items()
            for target_path, target in enter.items()
            if source[-1] != target[-1]
            and (
                change := self._cost_change(
                    movable, groups, source_path, source, target_path, target
                )
            )
        ]
        return min(candidates, default=None)

    def _rank(self, movable: _MovableService, node_id: str) -> _NodeRank:
        return (
            node_id in movable.excluded,
            movable.counts.get(node_id, 0),
            -movable.scores.get(node_id, 0),
            self._shares[node_id],
            self._load[node_id][2],
            node_id,
        )

    def _groups(self, movable: _MovableService) -> dict[preferences.TopologyPath, int]:
        counts: dict[preferences.TopologyPath, int] = {}
        for node_id, count in movable.counts.items():
            path = movable.paths.get(node_id, ())
            for depth in range(1, len(path) + 1):
                counts[path[:depth]] = counts.get(path[:depth], 0) + count
        return counts

    def _cost_change(
        self,
        movable: _MovableService,
        groups: Mapping[preferences.TopologyPath, int],
        source_path: preferences.TopologyPath,
        source: _NodeRank,
        target_path: preferences.TopologyPath,
        target: _NodeRank,
    ) -> Cost:
        """Returns the change in each cost component, or () if the cost would not fall enough."""
        spread = [0] * self._depth
        for depth in range(len(source_path)):
            here, there = source_path[: depth + 1], target_path[: depth + 1]
            if here != there:
                spread[depth] = _squares_change(groups[here], groups.get(there, 0))
        is_excluded, source_own, source_score, source_share, source_tasks, source_id = source
        _, target_own, target_score, target_share, target_tasks, target_id = target
        spread.append(_squares_change(source_own, target_own))
        layout = (-is_excluded, *spread, target_score - source_score)
        shares = self._shares_change(movable, source_id, target_id)
        change = (*layout, shares, _squares_change(source_tasks, target_tasks))
        nothing = (0,) * len(layout)
        if layout != nothing:
            return change if layout < nothing else ()
        fewer = source_tasks - target_tasks
        lighter = shares < 0 and source_share - target_share >= LOAD_THRESHOLD
        evener = shares <= 0 and fewer >= 2 and fewer * TASK_THRESHOLD_DIVISOR >= source_tasks
        return change if lighter or evener else ()

    def _shares_change(self, movable: _MovableService, source: str, target: str) -> int:
        change = 0
        for node_id, sign in ((source, -1), (target, 1)):
            after = self._share(node_id, sign * movable.memory, sign * movable.millicpus)
            change += after**2 - self._shares[node_id] ** 2
        return change

    def _share(self, node_id: str, memory: int = 0, millicpus: int = 0) -> int:
        """Returns the node's reserved memory or CPU in thousandths, whichever is higher."""
        has, load = self._nodes[node_id].node.description, self._load[node_id]
        cpus = loads.millicpus(has.cpus)
        return max(
            (load[0] + memory) * 1000 // has.memory if has.memory else 0,
            (load[1] + millicpus) * 1000 // cpus if cpus else 0,
        )

    def _movable_service(self, state: ClusterState, service: Service) -> _MovableService:
        spec, tasks = service.spec, [t for t in state.tasks_of(service.spec.name) if t.wanted]
        template = tasks[0].template
        by_node: dict[str, list[Task]] = {}
        for task in sorted(tasks, key=lambda task: task.slot):
            by_node.setdefault(task.node_id, []).append(task)
        usage = tuple(self._nodes.values())
        reserved = containers.reservations(template)
        places = filters.capability_filters(template, state)
        suited = eligibility.eligible_nodes(state, template)
        ranked = ranking_filters.filters_for(state, template)
        scores = ranking_filters.scores_for(state, template)
        return _MovableService(
            service=service,
            by_node=by_node,
            counts={node_id: len(found) for node_id, found in by_node.items()},
            paths=preferences.paths(usage, spec.placement.spread),
            suitable=frozenset(
                id_ for id_ in suited if filters.passes_all(places, self._nodes[id_])
            ),
            needs=filters.dynamic_filters(spec.name, template, spec.ports, state),
            excluded=frozenset(
                each.node.id
                for each in (usage if ranked else ())
                if not filters.passes_all(ranked, each)
            ),
            scores={
                node.id: score for name, score in scores.items() if (node := state.node_named(name))
            },
            memory=reserved.memory,
            millicpus=loads.millicpus(reserved.cpus),
        )


def _squares_change(source: int, target: int) -> int:
    """Returns the change in the sum of squares when one task moves from `source` to `target`."""
    return 2 * (target - source + 1)


def _is_schedulable(usage: NodeInfo) -> bool:
    node = usage.node
    is_up = node.status.state is NodeState.READY and node.status.silent_since is None
    return is_up and node.spec.availability is Availability.ACTIVE


def _may_move(state: ClusterState, service: Service) -> bool:
    spec = service.spec
    if not service.has_slots or spec.is_global or spec.placement.pack or service.live_rollout:
        return False
    if spec.policy.order is UpdateOrder.STOP_FIRST or not spec.replicas:
        return False
    within, beyond = slots.group_by_slot(state, service, state.tasks_of(spec.name))
    if any(task.wanted for task in beyond) or not all(
        slot.settled_revision == service.revision for slot in within
    ):
        return False
    if not eligibility.silent_nodes(state).isdisjoint(slot.wanted[0].node_id for slot in within):
        return False
    return not mounts.bindings(state, within[0].wanted[0].template)
