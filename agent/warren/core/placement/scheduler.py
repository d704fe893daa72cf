"""Assigns each pending task to the best node (`preferences.py`) that passes every filter.

A task of a global service is already bound to a node, and waits until that node can run it.

Tasks with a reservation (`reservations.py`) come first, and no other task gets their room. Placed
tasks are counted immediately, so ten tasks that are created together are spread out. A task that
fits on no node stays PENDING with a reason. The reason is proposed only when it changes, because a
loop that writes on every pass would never become idle.

When a cluster starts after a restore or a full shutdown, scheduling waits briefly for the other
nodes, except for tasks with a reservation. Otherwise the first node would get every task.
"""

import sys
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import cached_property
from itertools import islice

from warren.core.base import decisions, index
from warren.core.base.decisions import Decision, Steps, earliest
from warren.core.base.index import TasksByService
from warren.core.placement import (
    affinity_filters,
    architectures,
    condition_filters,
    dependencies,
    eligibility,
    feature_filters,
    filters,
    loads,
    permissions,
    preemption,
    preferences,
    ranking_filters,
    reservations,
    volume_filters,
)
from warren.model import containers
from warren.model.nodes import Availability, Node, NodeRole, NodeState
from warren.model.rollouts import RolloutPhase
from warren.model.services import MountSpec, Service, TaskTemplate
from warren.model.tasks import Task
from warren.state import mounts
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import AssignTask, Command, SetTaskStatus

STARTUP_TIMEOUTS = {
    NodeState.UNKNOWN: timedelta(seconds=30),  # The host is being set up after a join or restore.
    NodeState.READY: timedelta(seconds=30),  # Its subsystems are still starting.
    NodeState.DOWN: timedelta(seconds=5),  # The worker is installed, so it reports soon or never.
}
"""The time to wait for a node in each state, counted from when the first node became ready."""
_StaticRequirements = tuple[
    tuple[str, ...], tuple[tuple[str, ...], ...], tuple[MountSpec, ...], tuple[filters.Filter, ...]
]
"""A template's static requirements: constraints, architectures, mounts and permissions."""
STARTUP_MESSAGE = "waiting briefly for the other nodes: the cluster has just started"


def decide(state: ClusterState, now: datetime, among: TasksByService | None = None) -> Decision:
    """Places the pending tasks of the services in `among`, or of all services.

    A task that cannot be placed gets a reason, and may preempt tasks with a lower priority.
    """
    return decisions.complete(steps(state, now, among))


def steps(
    state: ClusterState,
    now: datetime,
    among: TasksByService | None = None,
    limit: int = sys.maxsize,
    is_obsolete: Callable[[Task], bool] = lambda _: False,
) -> Steps:
    """Computes the result of `decide` in steps, and ends once it has `limit` commands.

    It skips the tasks for which `is_obsolete` is true, because they are about to be stopped.
    """
    if among is None:
        tasks: Iterable[Task] = loads.for_state(state).pending.values()
    else:
        tasks = filter(loads.is_pending, index.tasks_of(state, among))
    pending = _scheduling_order(state, tasks)
    if not pending:
        return Decision()
    yield
    settled_at = _startup_deadline(state.nodes.values(), now)
    held = yield from reservations.steps(state)
    reserved = _reserved_nodes(held, pending)
    if settled_at is not None and not reserved:
        reasons = islice(_set_reason(pending, STARTUP_MESSAGE), min(limit, len(pending)))
        return Decision(commands=tuple(reasons), wake_at=settled_at)
    pending = pending if settled_at is None else [t for t in pending if t.id in reserved]
    nodes = filters.node_infos(state, _related_services(state, pending))
    waiting = preemption.hold(state, nodes)
    needs, gate = _RequirementsCache(state, nodes), dependencies.StartGate(state)
    commands: list[Command] = []
    unplaced: list[Task] = []
    pending.sort(key=lambda task: task.id not in reserved)
    for position, task in enumerate(pending):
        if len(commands) >= limit:  # Preemptions and reasons wait until all that fits is placed.
            return Decision(commands=tuple(commands))
        yield
        if held.claims and position == len(reserved):
            held.cover(nodes)
            needs = _RequirementsCache(state, nodes)
        if is_obsolete(task):
            continue
        if reason := waiting.get(task.id) or gate.reason(task):
            commands += _set_reason([task], reason)
            continue
        name = state.nodes[reserved[task.id]].spec.name if task.id in reserved else task.node
        place = _named_node(task, name, needs) if name else _select_node(task, needs)
        if place is not None:
            place.add(task, state.services[task.service].spec.ports)
            assign = AssignTask(task_id=task.id, node_id=place.node.id, now=now)
            commands.append(assign)
            if mounts.volume_mounts(task.template):  # This may bind a volume to the node.
                state, _ = apply(state, assign)
                needs = _RequirementsCache(state, nodes)
        elif task.id in reserved:  # It has room, so it only has to wait.
            commands += _set_reason([task], needs.explain(task))
        else:
            unplaced.append(task)
    rest = yield from _handle_unplaced(preemption.Preemptor(state, now), unplaced, needs, limit)
    wake_at = earliest((rest.wake_at, settled_at))
    return replace(rest, commands=(*commands, *rest.commands), wake_at=wake_at)


def service_ranks(state: ClusterState, names: Collection[str]) -> Mapping[str, tuple[int, int]]:
    """Returns a sort key for each of the services that puts those to place first at the front.

    A service that is placed `with` another comes after it, and the other inherits its priority.
    """
    levels: defaultdict[str, int] = defaultdict(int)
    after = {}
    for name in names:
        awaited = affinity_filters.dependencies(state.services, [name])
        after[name] = len(awaited)
        for each in awaited:
            levels[each] = max(levels[each], preemption.priority_level(state, name))
    return {name: (-levels[name], after[name]) for name in names}


def _scheduling_order(state: ClusterState, tasks: Iterable[Task]) -> list[Task]:
    """Sorts tasks by the rank of their service. Within a rank, those that are tied to a node by a
    volume come first, those that would get no traffic last, and the others by age.
    """
    tasks = list(tasks)
    ranks = service_ranks(state, {task.service for task in tasks})
    idle = {name: _idle_revision(state.services[name]) for name in ranks}

    def place(task: Task) -> tuple[tuple[int, int], bool, bool, datetime, str, int, str]:
        is_idle = task.revision == idle[task.service]
        is_free = not mounts.bindings(state, task.template)
        age = task.created_at, task.service, task.slot, task.id
        return ranks[task.service], is_idle, is_free, *age

    return sorted(tasks, key=place)


def _idle_revision(service: Service) -> int:
    """Returns the revision that runs alongside the one that carries the service, or 0."""
    rollout = service.live_rollout
    if rollout is None or rollout.phase is RolloutPhase.REPLACE or rollout.backwards:
        return 0
    return rollout.from_revision if rollout.switched else rollout.to_revision


def _reserved_nodes(held: reservations.Reservations, pending: Iterable[Task]) -> Mapping[str, str]:
    """Returns the ID of the node that has room for each task with a reservation, by task ID."""
    claims = ((t, held.by_slot.get(reservations.slot_key(t))) for t in pending if held.by_slot)
    return {
        t.id: claim.node_id for t, claim in claims if claim and claim.task.revision == t.revision
    }


def _related_services(state: ClusterState, pending: Iterable[Task]) -> set[str]:
    """Returns the services whose per-node task counts affect these tasks' placement."""
    templates = {(task.service, task.revision): task.template for task in pending}
    return {
        name
        for (service, _), template in templates.items()
        for name in affinity_filters.related_services(state, service, template)
    }


def ready_since(node: Node) -> datetime:
    """Returns when a ready node last started or changed a condition.

    Its status alone is not enough, because no leader marks a node as down in a full shutdown.
    """
    return max((node.status.since, *(each.since for each in node.conditions)))


def _startup_deadline(nodes: Collection[Node], now: datetime) -> datetime | None:
    """Returns the time until which tasks wait for more nodes, or None if they need not wait.

    A node that became ready long ago, or in the future by an earlier leader's clock, shows that the
    cluster was already up.
    """
    ready = [ready_since(node) for node in nodes if node.status.state is NodeState.READY]
    if not ready or max(ready) > now or min(ready) + max(STARTUP_TIMEOUTS.values()) <= now:
        return None
    awaited = [STARTUP_TIMEOUTS[node.status.state] for node in nodes if _is_awaited(node)]
    if not awaited:
        return None
    settled_at = min(ready) + max(awaited)
    return settled_at if settled_at > now else None


def _is_awaited(node: Node) -> bool:
    wanted = NodeRole.WORKER in node.spec.roles and node.spec.availability is Availability.ACTIVE
    is_up = node.status.state is NodeState.READY and not condition_filters.is_starting(node)
    return wanted and not is_up


@dataclass(frozen=True, slots=True, kw_only=True)
class _Requirements:
    """The node requirements of one revision's tasks."""

    all_filters: tuple[filters.Filter, ...]
    dynamic: tuple[filters.Filter, ...]
    """The filters whose result depends on node conditions or on tasks placed so far."""
    selector: preferences.NodeSelector
    """The selector that chooses among the nodes that pass all other filters."""


class _RequirementsCache:
    """Caches requirements per service, revision and run during one decision.

    The run is part of the key because the runs of a job may have different images. So is the
    slot of a stateful service, which has volumes of its own.
    """

    def __init__(self, state: ClusterState, nodes: Sequence[filters.NodeInfo]) -> None:
        self._state = state
        self._nodes = nodes
        self._cache: dict[tuple[str, int, int], _Requirements] = {}
        self._suitable: dict[_StaticRequirements, tuple[filters.NodeInfo, ...]] = {}
        self._paths: dict[tuple[str, ...], Mapping[str, preferences.TopologyPath]] = {}
        """The topology paths for each combination of spread levels."""
        self._reasons: dict[tuple[filters.Filter, ...], str] = {}
        self.unsatisfiable: set[tuple[filters.Filter, ...]] = set()
        """The filter sets that no node passes. Capacity only shrinks during a decision, and in a
        full cluster many services may have the same requirements.
        """

    def of(self, task: Task) -> _Requirements:
        key = (task.service, task.revision, task.slot if task.template.stateful else task.run)
        if key not in self._cache:
            self._cache[key] = self._new(task)
        return self._cache[key]

    def named(self, name: str) -> filters.NodeInfo | None:
        """Returns the node with this name, if any."""
        return self._by_name.get(name)

    def explain(self, task: Task) -> str:
        """Explains why no node can run the task. No task may be placed afterward."""
        every = self.of(task).all_filters
        if task.node and (usage := self.named(task.node)) is not None:
            return filters.explain_one(every, usage)
        reason = self._reasons.get(every)
        if reason is None:
            reason = self._reasons[every] = filters.explain(every, self._nodes)
        return reason

    @cached_property
    def _by_name(self) -> Mapping[str, filters.NodeInfo]:
        return {usage.node.spec.name: usage for usage in self._nodes}

    def _new(self, task: Task) -> _Requirements:
        ports = self._state.services[task.service].spec.ports
        every = filters.filters_for(task.service, task.template, ports, self._state)
        selects = not task.node and every not in self.unsatisfiable
        among = self.suitable_nodes(task.template) if selects else ()
        levels = task.template.placement.spread
        if levels not in self._paths:
            self._paths[levels] = preferences.paths(self._nodes, levels)
        places, scores = self._paths[levels], ranking_filters.scores_for(self._state, task.template)
        return _Requirements(
            all_filters=every,
            dynamic=filters.dynamic_filters(task.service, task.template, ports, self._state),
            selector=preferences.NodeSelector(task, among, self._nodes, places, scores),
        )

    def suitable_nodes(self, template: TaskTemplate) -> tuple[filters.NodeInfo, ...]:
        """Returns the nodes that pass all filters whose result does not depend on other tasks."""
        permitted: tuple[filters.Filter, ...] = (
            *permissions.required_permissions(template),
            *feature_filters.filters_for(template),
        )
        constraints = template.placement.constraints
        key = constraints, architectures.of(template), containers.all_mounts(template), permitted
        if key not in self._suitable:
            candidate = eligibility.eligible_nodes(self._state, template)
            found = tuple([each for each in self._nodes if each.node.id in candidate])
            needs = (*volume_filters.node_filters(self._state, template), *permitted)
            if needs:
                found = tuple([each for each in found if filters.passes_all(needs, each)])
            self._suitable[key] = found
        return self._suitable[key]


def _select_node(task: Task, needs: _RequirementsCache) -> filters.NodeInfo | None:
    """Returns the best node that can run the task, or None."""
    need = needs.of(task)
    found = need.selector.take(need.dynamic)
    if found is None:
        needs.unsatisfiable.add(need.all_filters)
    return found


def _named_node(task: Task, name: str, needs: _RequirementsCache) -> filters.NodeInfo | None:
    """Returns the node of a global service's task or of a reservation, if it can run the task."""
    usage = needs.named(name)
    is_suitable = usage is not None and filters.passes_all(needs.of(task).all_filters, usage)
    return usage if is_suitable else None


def _handle_unplaced(
    preemptor: preemption.Preemptor, unplaced: Sequence[Task], needs: _RequirementsCache, limit: int
) -> Steps:
    """Preempts tasks, and updates changed reasons. It runs after placement, so they are final."""
    commands: list[Command] = []
    remaining: list[Task] = []
    for task in unplaced:
        candidate = None
        if preemptor.state.services[task.service].spec.preempts:
            suitable = needs.suitable_nodes(task.template)
            candidate = preemptor.find(task, needs.of(task).dynamic, suitable)
            yield
        if candidate is None:
            remaining.append(task)
        else:
            commands += (*candidate.commands, *_set_reason([task], candidate.message))
    for task in remaining:
        if len(commands) >= limit:
            break
        commands += _set_reason([task], needs.explain(task))
        yield
    return Decision(commands=tuple(commands), wake_at=earliest(preemptor.wake_ups))


def _set_reason(tasks: Iterable[Task], reason: str) -> Iterator[Command]:
    for task in tasks:
        if reason != task.status.message:
            status = replace(task.status, message=reason)
            yield SetTaskStatus(task_id=task.id, status=status)
