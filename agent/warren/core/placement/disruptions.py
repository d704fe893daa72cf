"""Decides whether the cluster may stop a task of its own accord: `DisruptionBudget.refusal`.

Rollouts, restarts, drains, rebalancing, volume moves and preemption all ask it. Only an explicit
request stops a task without asking: scaling down, a removal, a drain's deadline, or a backup.

    disruption     the successor                                    default of `min_healthy`
    Replacement    is stable, or has a node, room and its images    from the update policy
    Interruption   follows later: after a move, or after a drain    the same, or one group of tasks
    Eviction       may never follow: preemption, or a drain         0

Tasks on silent nodes may be dead or alive, and the minimum must hold in both cases. The room that a
successor is promised here is kept by `placement/reservations.py` once the task is stopping.
"""

from collections.abc import Collection, Container, Iterator, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import cached_property
from typing import assert_never

from warren.core.base import amounts
from warren.core.base.image_pulls import ImagePull, PullResults, pull_for
from warren.core.placement import (
    capacity,
    desired_revisions,
    eligibility,
    filters,
    pinning,
    reservations,
    slots,
)
from warren.core.placement.headroom import Headroom
from warren.core.placement.slots import Slot
from warren.model.nodes import Availability, Node
from warren.model.rollouts import RolloutPhase, UpdatePolicy
from warren.model.services import Service, TaskTemplate
from warren.model.tasks import Health, Nomination, Task, TaskState
from warren.state.cluster import ClusterState


@dataclass(frozen=True, slots=True)
class Replacement:
    """A task makes way for one of `revision` in its slot."""

    revision: int
    successor: Task | None = None
    """The new task, or None if it has not been created yet."""


@dataclass(frozen=True, slots=True)
class Interruption:
    """Tasks stop until their volume has moved, or until their node is active again."""


@dataclass(frozen=True, slots=True)
class Eviction:
    """Tasks stop although nothing may replace them."""


Disruption = Replacement | Interruption | Eviction


@dataclass(frozen=True, slots=True, kw_only=True)
class BelowMinimum:
    """Too few slots would be left."""

    left: int
    """The number of slots that would still serve."""
    least: int

    def __str__(self) -> str:
        return f"min_healthy needs {self.least} other ready tasks, and it has {self.left}"


@dataclass(frozen=True, slots=True)
class NoNode:
    """No node could run the successor."""

    reason: str

    def __str__(self) -> str:
        return self.reason


@dataclass(frozen=True, slots=True, kw_only=True)
class NoImage:
    """The successor's node has not pulled an image yet."""

    node: str
    image: str
    error: str = ""
    """The reason why the last attempt failed, or "" if the pull is in progress."""

    def __str__(self) -> str:
        if self.error:
            return f"the pull of image {self.image} failed: {self.error}"
        return f"waiting for {self.node} to pull image {self.image}"


Refusal = BelowMinimum | NoNode | NoImage


@dataclass(kw_only=True)
class DisruptionBudget:
    """What one service can spare during one decision."""

    state: ClusterState
    service: Service
    slots: Sequence[Slot]
    now: datetime
    unreported: Collection[str] = ()
    pulled: PullResults | None = None
    """None assumes that all pulls succeed."""
    can_nominate: bool = True
    """False while a manager is too old to store a successor's node."""
    pulls: list[ImagePull] = field(default_factory=list)
    """The pulls that the refusals so far wait for."""
    has_promised: bool = False
    """True once a successor has been promised room."""
    _spent: int = 0
    """The number of serving tasks that have been stopped before their successors were stable."""
    _postponed: dict[str, NoImage] = field(default_factory=dict)
    """The refusals of the tasks that count as stopped although they wait for a pull, by task ID."""
    _templates: dict[int, TaskTemplate | None] = field(default_factory=dict)
    _available: dict[tuple[bool, bool], int] = field(default_factory=dict)

    def refusal(self, tasks: Sequence[Task], disruption: Disruption) -> Refusal | None:
        """Returns why the tasks must not stop together now, or None if they may."""
        placed = [task for task in tasks if task.node_id]
        if not placed or self._is_taken_over(disruption):
            return None
        if self._postponed and placed[0].id in self._postponed:
            return self._postponed[placed[0].id]
        if shortage := self._shortage([task for task in placed if _serves(task)], disruption):
            return shortage
        if isinstance(disruption, Replacement):
            (old,) = placed
            return self._successor_obstacle(old, disruption.revision)
        return None

    def spend(self, task: Task, disruption: Disruption | None = None) -> Nomination | None:
        """Counts a task that is being stopped, for later refusals.

        The disruption must have been allowed. None means that the task is not needed. Returns the
        successor's node if it can be stored, unless its reservation would find the same one anyway.
        """
        is_gap = disruption is not None and task.node_id and not self._is_taken_over(disruption)
        if is_gap and _serves(task):
            self._spent += 1
        if not (is_gap and isinstance(disruption, Replacement)):
            self.room.release(task)
            return None
        claim = self._claim(task, disruption.revision)
        node_id, self.has_promised = self.room.hand_over(task, claim), True
        if _is_implied(claim, node_id) or not self.can_nominate:
            return None
        return Nomination(node_id=node_id, revision=disruption.revision)

    def postpone(self, task: Task, disruption: Disruption, refusal: Refusal) -> None:
        """Keeps the turn of a task that waits only for a pull in progress.

        Later successors then choose and pull as if it had stopped, and wait for it. Otherwise the
        speed of the pulls would decide their nodes, which no plan could predict.
        """
        if isinstance(refusal, NoImage) and not refusal.error and task.id not in self._postponed:
            self.spend(task, disruption)
            self._postponed[task.id] = refusal

    def template(self, revision: int) -> TaskTemplate | None:
        """Returns the template of a revision. It is cached, so that its tasks share one object."""
        if revision not in self._templates:
            self._templates[revision] = desired_revisions.template_for(self.service, revision)
        return self._templates[revision]

    @cached_property
    def room(self) -> Headroom:
        """The cluster's capacity for the service, after the stops so far."""
        return Headroom(state=self.state, service=self.service)

    @property
    def policy(self) -> UpdatePolicy:
        """The policy of the active rollout, or else that of the service."""
        rollout = self.service.live_rollout
        return rollout.policy if rollout is not None else self.service.spec.policy

    def _is_taken_over(self, disruption: Disruption | None) -> bool:
        successor = disruption.successor if isinstance(disruption, Replacement) else None
        return successor is not None and (
            successor.status.state is TaskState.COMPLETE
            or slots.is_stable(successor, self.now, self.unreported)
        )

    def _shortage(self, serving: Sequence[Task], disruption: Disruption) -> BelowMinimum | None:
        if not serving:
            return None
        doubtful = [task for task in serving if task.node_id in self._uncertain]
        # Stopping a task on a silent node costs capacity only if the silent nodes are alive.
        cases = [(True, serving)] if doubtful else []
        cases.append((False, [task for task in serving if task not in doubtful]))
        least = self._minimum(disruption, len({task.slot for task in serving}))
        for are_alive, lost in cases:
            only_ready = any(task.ready for task in lost)
            left = self._left(are_alive=are_alive, only_ready=only_ready)
            left -= len({task.slot for task in lost})
            if lost and left < least:
                return BelowMinimum(left=max(0, left), least=least)
        return None

    def _left(self, *, are_alive: bool, only_ready: bool) -> int:
        """Returns the number of slots that serve after the stops so far."""
        dead: Container[str] = () if are_alive else self._uncertain
        if (are_alive, only_ready) not in self._available:
            self._available[are_alive, only_ready] = sum(
                any((t.ready if only_ready else _serves(t)) and t.node_id not in dead for t in each)
                for each in (slot.wanted for slot in self.slots)
            )
        return self._available[are_alive, only_ready] - self._spent

    def _minimum(self, disruption: Disruption, together: int) -> int:
        if self.policy.min_healthy:
            return amounts.min_healthy(self.policy, len(self.slots))
        match disruption:
            case Replacement():
                return self._default_minimum
            case Interruption():
                return min(self._default_minimum, len(self.slots) - together)
            case Eviction():
                return 0
            case _:
                assert_never(disruption)

    @cached_property
    def _default_minimum(self) -> int:
        return capacity.min_available(self.policy, self.slots, self.room)

    @cached_property
    def _uncertain(self) -> frozenset[str]:
        return eligibility.silent_nodes(self.state).union(self.unreported)

    def _successor_obstacle(self, old: Task, revision: int) -> NoNode | NoImage | None:
        if _serves(old) and self._shares_slot(old, revision):
            return NoNode("no room can be kept for it while its slot runs two revisions")
        claim = self._claim(old, revision)
        node = self.room.successor_node(old, claim)
        if isinstance(node, str):
            return NoNode(node)
        results = self.pulled or {}
        wanted = () if self.pulled is None else self._pulls_for(old, claim, node, results)
        pulls = [each for each in wanted if results.get(each.key) != ""]
        if not pulls:
            return next(iter(self._postponed.values()), None)
        self.pulls += pulls
        pull = next((each for each in pulls if each.key in results), pulls[0])
        return NoImage(
            node=self.state.nodes[pull.node_id].spec.name,
            image=claim.task.template.image,
            error=results.get(pull.key, ""),
        )

    def _shares_slot(self, old: Task, revision: int) -> bool:
        """Returns whether a task of the other set stays. Only a vacant slot gets a reservation."""
        rollout = self.service.live_rollout
        if rollout is None or rollout.backwards or rollout.phase is RolloutPhase.REPLACE:
            return False
        tasks = (task for slot in self.slots if slot.number == old.slot for task in slot.wanted)
        return any(task.node_id and task.revision not in (old.revision, revision) for task in tasks)

    def _pulls_for(
        self, old: Task, claim: reservations.Claim, node: Node, results: PullResults
    ) -> Iterator[ImagePull]:
        """Yields the pulls of the nodes that may get the successor, starting with the chosen one.

        A choice that cannot be stored is made again after the stop, so any eligible node may get
        it. Those pulls have keys of their own, which lets a status report their errors without
        knowing the managers' versions.
        """
        if pull := pull_for(old, claim.task, node):
            yield pull
        if _is_implied(claim, node.id) or (self.can_nominate and not any(results.values())):
            return
        needs = filters.node_filters(claim.task.template, self.state)
        for _, other in sorted(self.state.nodes.items()):
            is_eligible = other.id != node.id and filters.passes_all(
                needs, filters.NodeInfo(node=other)
            )
            if is_eligible and (pull := pull_for(old, claim.task, other)):
                pull = replace(pull, key=f"{pull.key} as an alternative")
                if not self.can_nominate or results.get(pull.key):
                    yield pull

    def _claim(self, old: Task, revision: int) -> reservations.Claim:
        successor = reservations.stand_in(old, revision, self.template(revision) or old.template)
        return reservations.claim_for(self.state, old, successor)


def budget_of(
    state: ClusterState, service: Service, now: datetime, unreported: Collection[str] = ()
) -> DisruptionBudget:
    """Returns the budget of a service of which nothing has been stopped yet."""
    within, _ = slots.group_by_slot(state, service, state.tasks_of(service.spec.name))
    return DisruptionBudget(
        state=state, service=service, slots=within, now=now, unreported=unreported
    )


def drain_disruption(state: ClusterState, service: Service, task: Task) -> Disruption | None:
    """Returns what a drain does to a task that no other node can take, or None for other tasks."""
    node = state.nodes.get(task.node_id)
    if node is None or node.spec.availability is not Availability.DRAIN:
        return None
    pinned = pinning.for_task(state, service, task)
    if pinned is None:
        return None
    return Interruption() if pinned.by_port or service.spec.stateful else Eviction()


def is_degraded(task: Task) -> bool:
    """Returns whether the task is a member that may serve its peers although a sidecar fails."""
    status, template = task.status, task.template
    is_unhealthy = status.state is TaskState.RUNNING and status.health is Health.UNHEALTHY
    return is_unhealthy and template.stateful and bool(template.sidecars)


def _is_implied(claim: reservations.Claim, node_id: str) -> bool:
    """Returns whether the successor's reservation finds this node without a nomination."""
    return claim.is_pinned or (claim.stays and node_id == claim.node_id)


def _serves(task: Task) -> bool:
    return task.ready or is_degraded(task)
