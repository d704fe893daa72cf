"""Keeps room for a task's successor, from the time that the task is told to stop.

Without this, any pending task could take the room in between, and `disruptions.py` could not
promise that a successor will run. Room is reserved for:

    the successor of a task that the cluster has stopped, unless it was preempted
    the successor of a task that can run on only one node, also after that node was down
    a task whose volume is in the last pass of a move, on both nodes
    a task that has preempted others
    the revision that a stop-first rollout would return to, if the new one is smaller or has no room

A successor stays on its predecessor's node if it fits there and its placement rules are the same.
Any other choice is stored with the stop (`Nomination`), because only that node has pulled the
images. Reservations are derived from the state, so every leader finds the same ones.
"""

from collections.abc import Collection, Container, Generator, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, partial
from operator import is_

from warren.core.base import decisions
from warren.core.placement import (
    affinity_filters,
    desired_revisions,
    device_filters,
    eligibility,
    filters,
    loads,
    preferences,
    ranking_filters,
    slots,
    vacancies,
    volume_filters,
)
from warren.core.placement.filters import Filter, NodeInfo
from warren.model import containers, slot_templates
from warren.model.resources import ResourceReservations, Resources
from warren.model.rollouts import Rollout, RolloutPhase, UpdateOrder
from warren.model.services import Bytes, Port, Service, TaskTemplate
from warren.model.tasks import Task, TaskState, TaskStatus
from warren.state import mounts
from warren.state.cluster import ClusterState

SlotKey = tuple[str, int, int]
"""A service, a job run or 0, and a slot."""

_VOLUME_WAITS = (volume_filters.HasNoWriter, volume_filters.NotMoving, volume_filters.Unavailable)
"""The filters that delay a successor without saying anything about its node."""
_ROOM = (
    filters.FreeMemory,
    filters.FreeCpus,
    filters.FreeHostPort,
    filters.MaxPerNode,
    device_filters.FreeDevices,
    affinity_filters.HasNoTaskOf,
)
"""The filters that other tasks can make a node fail."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Claim:
    """A successor's need for room."""

    task: Task
    """The pending successor, or a stand-in with an empty ID if it has not been created yet."""
    node_id: str
    """The node to try first. In a reservation, it is the node that has the room."""
    is_pinned: bool = False
    """True if no other node will do."""
    stays: bool = True
    """True if that node is preferred to all others."""


@dataclass(frozen=True, slots=True)
class Reservations:
    """The claims that have room."""

    sources: tuple[object, ...] = (None,) * 5
    """The mappings of the state that the reservations were computed from."""
    claims: Sequence[Claim] = ()
    by_slot: Mapping[SlotKey, Claim] = field(default_factory=dict)
    """The claim on the node where each successor will start."""
    usage: Mapping[str, NodeInfo] = field(default_factory=dict)
    """The usage of each node with a reservation once its stopping tasks have ended, by node ID."""

    def cover(self, nodes: Iterable[NodeInfo]) -> None:
        """Raises the current usage of the nodes, so that what still fits takes no reserved room."""
        for usage in nodes:
            if usage.node.id in self.usage:
                usage.cover(self.usage[usage.node.id])


def for_state(state: ClusterState) -> Reservations:
    """Returns the reservations of a state."""
    return decisions.complete(steps(state))


def steps(state: ClusterState) -> Generator[None, None, Reservations]:
    """Computes the result of `for_state`, and yields wherever its caller may pause."""
    known = state.cache.newest(Reservations)
    sources = state.tasks, state.services, state.nodes, state.volumes, state.rankings
    if all(map(is_, known.sources, sources)):
        return known
    found = yield from _reserve(state)
    return state.cache.keep(replace(found, sources=sources))


def node_infos(
    state: ClusterState,
    services: Collection[str],
    *,
    stopping: bool = True,
    without: Container[SlotKey] = (),
) -> tuple[NodeInfo, ...]:
    """Returns `filters.node_infos` with the reservations, except those of the given slots.

    A successor takes the room that stopping tasks leave, so a node counts the larger of the two.
    """
    claims = [each for each in for_state(state).claims if slot_key(each.task) not in without]
    if not claims:
        return filters.node_infos(state, services, stopping=stopping)
    later = {each.node.id: each for each in filters.node_infos(state, services, stopping=False)}
    for claim in claims:
        usage = later[claim.node_id]
        usage.add(claim.task, _ports(state, claim.task))
        usage.wanted[claim.task.service] -= 1  # Nothing can be placed `with` it yet.
    if stopping:
        current = filters.node_infos(state, services)
        for each in current:
            later[each.node.id].cover(each)
        usage.writers |= filters.highest(usage.writers, current[0].writers)  # All nodes share it.
    return tuple(later.values())


def slot_key(task: Task) -> SlotKey:
    """Returns the key of the task's slot."""
    return task.service, task.run, task.slot


def claim_for(state: ClusterState, old: Task, successor: Task) -> Claim:
    """Returns the claim of the task that follows `old` in its slot."""
    tie = next(iter(mounts.bindings(state, successor.template)), None)
    nomination, placement = old.nomination, successor.template.placement
    if tie is None and nomination is not None and nomination.revision == successor.revision:
        return Claim(task=successor, node_id=nomination.node_id)
    # After a pause or a rollback, the nomination is obsolete, and the old node has the images.
    is_ranked = bool(placement.ranking) and nomination is None
    return Claim(
        task=successor,
        node_id=tie.node_id if tie is not None else old.node_id,
        is_pinned=tie is not None or bool(old.node),
        stays=placement == old.template.placement and not is_ranked,
    )


def stand_in(old: Task, revision: int, template: TaskTemplate) -> Task:
    """Returns a pending task like the one that the orchestrator will create after `old`."""
    return Task(
        id="",
        service=old.service,
        slot=old.slot,
        node=old.node,
        revision=revision,
        template=slot_templates.for_slot(template, old.slot),
        created_at=old.created_at,
        status=TaskStatus(state=TaskState.PENDING, since=old.created_at),
    )


def find_node(
    state: ClusterState, claim: Claim, nodes: Mapping[str, NodeInfo], needs: Sequence[Filter]
) -> NodeInfo | None:
    """Returns the node on which the claim would get its room, or None."""
    home = nodes.get(claim.node_id)
    if home is not None and (claim.stays or claim.is_pinned) and filters.passes_all(needs, home):
        return home
    if claim.is_pinned:
        return None
    template, every = claim.task.template, nodes.values()
    suitable = [each for each in every if filters.passes_all(needs, each)]
    places = preferences.paths(every, template.placement.spread) if suitable else {}
    scores = ranking_filters.scores_for(state, template)
    return preferences.NodeSelector(claim.task, suitable, every, places, scores).take(())


class Requirements:
    """Caches the filters that a node must pass to keep room for a task, in one state."""

    def __init__(self, state: ClusterState) -> None:
        self._state = state
        self._known: dict[tuple[str, int, int, int], tuple[Filter, ...]] = {}

    def of(self, task: Task) -> tuple[Filter, ...]:
        """Returns the filters for a successor."""
        key = task.service, task.revision, task.run, task.slot if task.template.stateful else 0
        if key not in self._known:
            self._known[key] = _filters(self._state, task)
        return self._known[key]


def _filters(state: ClusterState, task: Task) -> tuple[Filter, ...]:
    every = filters.filters_for(task.service, task.template, _ports(state, task), state)
    return tuple(each for each in every if not isinstance(each, _VOLUME_WAITS))


def _reserve(state: ClusterState) -> Generator[None, None, Reservations]:
    """Gives each claim its own node first, so that one that must move takes no other's room."""
    claims = list(_preemptors(state))
    claims += yield from _successors(state, claims)
    shrinking = [each for each in state.rolling().values() if _surplus(each) is not None]
    if not claims and not shrinking:
        return Reservations()
    templates = {(each.task.service, each.task.revision): each.task.template for each in claims}
    related = {
        name
        for (service, _), template in templates.items()
        for name in affinity_filters.related_services(state, service, template)
    }
    nodes = {each.node.id: each for each in filters.node_infos(state, related, stopping=False)}
    needs, held = Requirements(state), dict[SlotKey, Claim]()
    for claim in claims:
        if _take(state, claim, nodes, needs.of(claim.task)):
            held[slot_key(claim.task)] = claim
        yield
    for claim in reversed(claims):
        _choose_node(state, claim, nodes, needs, held)
        yield
    homeless = (each for each in claims if slot_key(each.task) not in held)
    spares = (
        *_move_targets(state, claims),
        *_old_revisions(state, homeless),
        *_rollbacks(state, shrinking, held.values()),
    )
    every = (
        *held.values(),
        *(each for each in spares if _take(state, each, nodes, _filters(state, each.task))),
    )
    return Reservations(
        claims=every, by_slot=held, usage={c.node_id: nodes[c.node_id] for c in every}
    )


def _take(
    state: ClusterState, claim: Claim, nodes: Mapping[str, NodeInfo], needs: Sequence[Filter]
) -> bool:
    """Counts the claim on its own node, if it has room there."""
    if claim.is_pinned:  # Whatever else keeps the task off its node may not keep others off.
        needs = [each for each in needs if isinstance(each, _ROOM)]
    usage = nodes.get(claim.node_id)
    if usage is None or not filters.passes_all(needs, usage):
        return False
    usage.add(claim.task, _ports(state, claim.task))
    return True


def _choose_node(
    state: ClusterState,
    claim: Claim,
    nodes: Mapping[str, NodeInfo],
    needs: Requirements,
    held: dict[SlotKey, Claim],
) -> None:
    """Finds the best node for a claim that has no room on its own, or need not stay there."""
    key, ports = slot_key(claim.task), _ports(state, claim.task)
    if claim.is_pinned or (claim.stays and key in held):
        return
    if key in held:
        nodes[claim.node_id].remove(claim.task, ports)
    if (found := find_node(state, claim, nodes, needs.of(claim.task))) is not None:
        found.add(claim.task, ports)
        held[key] = replace(claim, node_id=found.node.id)


def _preemptors(state: ClusterState) -> Iterator[Claim]:
    for task in loads.for_state(state).pending.values():
        if task.preemption is not None:
            victims = (state.tasks.get(each) for each in task.preemption.victims)
            if any(each is not None and not each.wanted for each in victims):
                yield Claim(task=task, node_id=task.preemption.node_id, is_pinned=True)


def _successors(
    state: ClusterState, preemptors: Sequence[Claim]
) -> Generator[None, None, list[Claim]]:
    """Returns the claims of vacant slots, latest first, because the free room is theirs."""
    found: list[tuple[Task, Claim]] = []
    for name, vacant in vacancies.for_state(state).items():
        service = state.services[name]
        olds = {
            slot: old
            for slot, old in vacant.items()
            if _may_claim(state, service, old) and not _is_preempted(state, old, preemptors)
        }
        yield
        if not olds:
            continue
        within, _ = slots.group_by_slot(state, service, state.tasks_of(name))
        template_for = cache(partial(desired_revisions.template_for, service))
        for slot, desired in desired_revisions.for_slots(state, service, within):
            revision, old = desired.fallback or desired.revision, olds.get(slot.number)
            if old is not None and (
                task := _successor(old, slot, revision, template_for(revision))
            ):
                found.append((old, claim_for(state, old, task)))
    found.sort(key=lambda each: (each[0].status.state.terminal, -each[0].version, each[0].id))
    return [claim for _, claim in found]


def _may_claim(state: ClusterState, service: Service, old: Task) -> bool:
    if not service.has_slots or (old.slot > service.spec.replicas and not old.node):
        return False
    if old.status.state is not TaskState.LOST and vacancies.is_being_replaced(service, old):
        return True
    if ties := mounts.bindings(state, old.template):
        return ties[0].node_id in state.ready_node_ids()
    if old.node or old.node_id not in state.ready_node_ids():
        return old.node_id in state.ready_node_ids()
    is_constrained = bool(old.template.placement.constraints)
    return is_constrained and eligibility.eligible_nodes(state, old.template) == {old.node_id}


def _is_preempted(state: ClusterState, old: Task, preemptors: Iterable[Claim]) -> bool:
    if old.draining_since is None:
        return False
    rivals = (*(each.task for each in preemptors), *state.tasks_on(old.node_id))
    return any(each.preemption and old.id in each.preemption.victims for each in rivals)


def _successor(
    old: Task, slot: slots.Slot, revision: int, template: TaskTemplate | None
) -> Task | None:
    """Returns the task that the slot has or will get, unless it has its room as a preemptor."""
    for task in slot.of(revision):
        return task if task.preemption is None else None
    has_ended = any(task.revision == revision for task in slot.final)
    return stand_in(old, revision, template) if template is not None and not has_ended else None


def _move_targets(state: ClusterState, claims: Iterable[Claim]) -> Iterator[Claim]:
    """Yields a second claim for each task whose volume may be on another node soon."""
    for claim in claims:
        task = claim.task
        if (moving := mounts.blocking_move(state, task.template)) is not None:
            anywhere = containers.map_containers(task.template, lambda _, v: replace(v, mounts=()))
            yield Claim(
                task=replace(task, template=anywhere), node_id=moving[1].target_id, is_pinned=True
            )


def _old_revisions(state: ClusterState, homeless: Iterable[Claim]) -> Iterator[Claim]:
    """Yields the claim of the old revision for each pinned task that a rollout cannot place."""
    for claim in homeless:
        service = state.services[claim.task.service]
        if claim.is_pinned and service.live_rollout is not None:
            revision = service.live_rollout.from_revision
            if template := desired_revisions.template_for(service, revision):
                yield replace(claim, task=stand_in(claim.task, revision, template))


def _rollbacks(
    state: ClusterState, services: Iterable[Service], held: Collection[Claim]
) -> Iterator[Claim]:
    """Yields what the old revision needs in addition to each new task that might still fail."""
    for service in services:
        rollout, name, surplus = service.rollouts[-1], service.spec.name, _surplus(service)
        placed = ((task, task.node_id) for task in state.tasks_of(name) if task.wanted)
        coming = ((each.task, each.node_id) for each in held if each.task.service == name)
        for task, node_id in (*placed, *coming):
            if surplus and node_id and _may_be_rolled_back(state, rollout, task):
                spare = replace(stand_in(task, 0, surplus), service="")
                yield Claim(task=spare, node_id=node_id, is_pinned=True)


def _may_be_rolled_back(state: ClusterState, rollout: Rollout, task: Task) -> bool:
    """Returns whether the task is new, has replaced its predecessor, and must leave room for it."""
    if task.revision != rollout.to_revision or rollout.phase is not RolloutPhase.REPLACE:
        return False
    volumes = [state.volumes[tie.volume] for tie in mounts.bindings(state, task.template)]
    if rollout.policy.order is UpdateOrder.STOP_FIRST:
        return bool(volumes) or task.slot in rollout.batch
    return any(mounts.needs_exclusive_write(each, task.template) for each in volumes)


def _surplus(service: Service) -> TaskTemplate | None:
    """Returns a template that reserves what the rollout's old revision needs beyond the new one."""
    before = desired_revisions.template_for(service, service.rollouts[-1].from_revision)
    old, new = (
        containers.reservations(before or service.spec),
        containers.reservations(service.spec),
    )
    memory, cpus = max(0, old.memory - new.memory), max(0, old.cpus - new.cpus)
    if not memory and not cpus:
        return None
    more = ResourceReservations(memory=Bytes(memory), cpus=cpus)
    return TaskTemplate(image="-", resources=Resources(reservations=more))


def _ports(state: ClusterState, task: Task) -> Sequence[Port]:
    return state.services[task.service].spec.ports if task.service else ()
