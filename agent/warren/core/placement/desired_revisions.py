"""Determines the desired revision of each slot. During a rollout, a slot may have two.

In these rules, N is a rollout's new revision and O is the old one:

    no active rollout                          the service's revision
    ROLLING_BACK                               O
    waiting for `depends_on` or `before`       unchanged; O for a slot without a placed task
    REPLACE  in the batch, or already has N    N; an O task stops when the slot leaves the batch
    REPLACE  otherwise                         unchanged; O if the slot is empty, or has only
                                               leaving tasks that are neither O nor N
    others   in the batch                      both O and N; neither replaces the other
    others   otherwise                         O

While a rollout is PAUSED, no slot starts or finishes a change. If the service has no ready O task,
there is nothing to lose and N is created immediately, so that a broken revision cannot block a fix.

Slots that were added by the change that started the rollout have nothing to lose either. If they
are empty, they get N instead of O: immediately in REPLACE, or together with a blue-green set. A
canary is the exception, because its steps alone determine the number of N tasks. In REPLACE, a node
whose O task failed permanently also gets N immediately. Its batch might otherwise wait for capacity
on other nodes, which it does not compete for.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from warren.core.placement import dependencies
from warren.core.placement.slots import Slot, is_expendable
from warren.model.rollouts import Rollout, RolloutPhase, RolloutState, UpdateOrder
from warren.model.services import Service, TaskTemplate, template_of
from warren.model.tasks import TaskState
from warren.state.cluster import ClusterState


@dataclass(frozen=True, slots=True)
class DesiredRevision:
    """The desired revision of one slot, and how to reach it."""

    revision: int
    """The revision that replaces the tasks of other revisions."""
    alongside: int | None = None
    """A second desired revision, whose tasks run alongside and are not replaced."""
    keep_old: bool = False
    """True if the tasks of other revisions keep running for now, even when the new task is
    ready.
    """
    stop_first: bool = False
    """True if the tasks of other revisions stop before the new task is created."""
    fallback: int = 0
    """The revision to create instead if no task of `revision` stays in the slot.

    `revision` is then being phased out, and its template may no longer be retained.
    """


def exactly(revision: int) -> DesiredRevision:
    """Returns the desired state of a slot that should have only a task of this revision."""
    return DesiredRevision(revision)


def for_slots(
    state: ClusterState, service: Service, slots: Sequence[Slot]
) -> list[tuple[Slot, DesiredRevision]]:
    """Returns the desired revision of each slot, omitting settled slots that already have it."""
    rollout = service.live_rollout
    if rollout is None:
        return _for_all(slots, DesiredRevision(service.revision))
    if rollout.backwards:
        first = rollout.policy.order is UpdateOrder.STOP_FIRST
        return _for_all(slots, DesiredRevision(rollout.from_revision, stop_first=first))
    if dependencies.holds_rollout(state, service, (t for slot in slots for t in slot.wanted)):
        return [(slot, _while_held(slot, rollout)) for slot in slots if not slot.settled_revision]
    batch, old = frozenset(rollout.batch), rollout.from_revision
    if rollout.phase is not RolloutPhase.REPLACE:
        unsettled = [slot for slot in slots if slot.settled_revision != old or slot.number in batch]
        return [(slot, _while_evaluating(slot, rollout, batch)) for slot in unsettled]
    serves = any(
        slot.settled_revision == old
        or any(task.revision == old and task.ready for task in slot.wanted)
        for slot in slots
        if slot.settled_revision in (old, 0)
    )
    unsettled = [slot for slot in slots if not slot.settled_revision or slot.number in batch]
    return [(slot, _while_replacing(slot, rollout, batch, serves=serves)) for slot in unsettled]


def _for_all(slots: Iterable[Slot], desired: DesiredRevision) -> list[tuple[Slot, DesiredRevision]]:
    return [(slot, desired) for slot in slots if slot.settled_revision != desired.revision]


def _while_held(slot: Slot, rollout: Rollout) -> DesiredRevision:
    if not any(task.node_id for task in slot.wanted):
        return DesiredRevision(rollout.from_revision)
    paused = replace(rollout, state=RolloutState.PAUSED)
    return _while_replacing(slot, paused, frozenset(), serves=True)


def _while_evaluating(slot: Slot, rollout: Rollout, batch: frozenset[int]) -> DesiredRevision:
    new, old = rollout.to_revision, rollout.from_revision
    if slot.number not in batch:
        return DesiredRevision(old)
    added = rollout.phase is not RolloutPhase.STEP and rollout.adds(slot.number)
    if added and all(is_expendable(task) for task in slot.of(old)):
        return DesiredRevision(new)
    return DesiredRevision(old, new)


def _while_replacing(
    slot: Slot, rollout: Rollout, batch: frozenset[int], *, serves: bool
) -> DesiredRevision:
    new, old = rollout.to_revision, rollout.from_revision
    paused = rollout.state is RolloutState.PAUSED
    in_batch = slot.number in batch
    has_new = any(task.revision == new for task in slot.wanted)
    done = slot.ended(new, TaskState.COMPLETE)
    if has_new or done or (in_batch and not paused):
        first = rollout.policy.order is UpdateOrder.STOP_FIRST and in_batch
        return DesiredRevision(
            new, keep_old=paused or (in_batch and not first), stop_first=first and not paused
        )
    if not slot.wanted:
        failed = slot.ended(new, TaskState.FAILED)
        gave_up = bool(slot.node) and slot.ended(old, TaskState.FAILED)
        immediately = not paused and (gave_up or rollout.adds(slot.number))
        return DesiredRevision(old if serves and not failed and not immediately else new)
    useful = {task.revision for task in slot.wanted if not is_expendable(task)}
    fallback = old if serves else new
    if not useful or old in useful:
        return DesiredRevision(old if useful else fallback)
    return DesiredRevision(max(useful), fallback=fallback)


def template_for(service: Service, revision: int) -> TaskTemplate | None:
    """Returns the template of a revision, or None if the revision is no longer retained."""
    if revision == service.revision:
        return template_of(service.spec)
    found = (each.template for each in service.revisions if each.number == revision)
    return next(found, None)
