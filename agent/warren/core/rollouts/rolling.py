"""Implements rolling updates in batches: the REPLACE phase of `rollout.py`.

A batch has at most `parallelism` slots. The next batch starts `delay` after all new tasks of the
previous one have been ready for `monitor`. With STOP_FIRST, or when tasks exclude each other from a
node, a batch is limited so that `min_healthy` slots stay available.

A batch that does not fit completely finishes in parts. Slots whose new tasks were placed, became
ready and were monitored leave the batch, and their old tasks free capacity for the others.

A slot without a node does not hold up the others, so a service that has lost a node can be updated.
A rollout never completes, however, before a task of its revision has been ready.
"""

from collections.abc import Container, Iterable, Iterator
from dataclasses import replace
from datetime import datetime

from warren.core.base import amounts
from warren.core.base.decisions import earliest
from warren.core.placement import capacity, disruptions, eligibility
from warren.core.placement.disruptions import DisruptionBudget, Interruption, Refusal, Replacement
from warren.core.placement.slots import Slot, stable_at
from warren.core.rollouts import failures, prepull
from warren.core.rollouts.contexts import RolloutContext, RolloutStep
from warren.core.traffic import drain
from warren.model.rollouts import Rollout, RolloutState, UpdateOrder
from warren.model.services import SlotOrder
from warren.model.tasks import TaskState
from warren.model.units import format_duration


def step(context: RolloutContext) -> RolloutStep:
    """Returns the next step in the REPLACE phase."""
    rollout = context.rollout
    if rollout.state is RolloutState.WAITING:
        return RolloutStep(rollout=replace(rollout, state=RolloutState.RUNNING))
    if rollout.batch:
        return _step_batch(context)
    waiting = [slot.number for slot in remaining(context)]
    if waiting:
        return _next_batch(context, waiting)
    return _await_completion(context)


def remaining(context: RolloutContext) -> Iterator[Slot]:
    """Yields the slots that could have the new revision, but do not have it yet."""
    others = (slot for slot in context.slots if not _has_new(context, slot))
    return (slot for slot in others if slot.number not in context.waiting_slots)


def _has_new(context: RolloutContext, slot: Slot) -> bool:
    """Returns whether the slot has a task of the new revision, or had one that ended
    permanently.
    """
    if slot.settled_revision:
        return slot.settled_revision == context.rollout.to_revision
    ended = (TaskState.COMPLETE, TaskState.FAILED)
    if any(task.revision == context.new for task in slot.wanted):
        return True
    return any(slot.ended(context.new, state) for state in ended)


def _step_batch(context: RolloutContext) -> RolloutStep:
    rollout = context.rollout
    batch = tuple(number for number in rollout.batch if number in context.by_number)
    if not batch:
        return RolloutStep(rollout=replace(rollout, batch=(), ready_at=None))
    late = _unplaced_slots(context, batch)
    part = tuple(number for number in batch if number not in late)
    if late and not _makes_room(context, part):
        late, part = (), batch
    # An unschedulable task in an otherwise empty slot is no evidence about the revision.
    unready = [n for n in part if not context.is_done(context.by_number[n])]
    awaited = [n for n in unready if not _is_skippable(context, context.by_number[n])]
    if not awaited and not context.is_proven and not any(remaining(context)):
        awaited = unready
    if not all_passed(context, awaited):
        return RolloutStep(
            rollout=replace(rollout, batch=batch, ready_at=None),
            stalls=True,
            waits_for=f"batch {rollout.batches}: "
            f"{context.ready_text(batch)}{blocker_suffix(context, batch)}",
        )
    if rollout.ready_at is None:
        ready = replace(rollout, batch=batch, ready_at=context.now)
        return RolloutStep(rollout=context.mark_progress(ready))
    monitored_until = rollout.ready_at + rollout.policy.monitor
    if monitored_until > context.now:
        monitor = format_duration(rollout.policy.monitor)
        which = (
            (f"the placed part of batch {rollout.batches}") if late else f"batch {rollout.batches}"
        )
        message = f"{which} is ready: monitoring for {monitor}"
        return RolloutStep(
            rollout=replace(rollout, batch=batch), wake_at=monitored_until, waits_for=message
        )
    over = replace(rollout, batch=late, ready_at=None)
    if not late:
        over = replace(over, next_at=context.now + rollout.policy.delay)
    return RolloutStep(rollout=context.mark_progress(over))


def _unplaced_slots(context: RolloutContext, batch: Iterable[int]) -> tuple[int, ...]:
    """Returns the batch's slots whose new task cannot be placed while an old task is still
    there.
    """
    slots = (context.by_number[number] for number in batch)
    waiting = [slot for slot in slots if _is_pending(slot, context.new)]
    return tuple(
        slot.number
        for slot in waiting
        if not context.room.free_for(slot) and not _is_skippable(context, slot)
    )


def _is_pending(slot: Slot, revision: int) -> bool:
    """Returns whether the slot has tasks of the revision, and all of them are pending."""
    waits = [t.status.state is TaskState.PENDING for t in slot.wanted if t.revision == revision]
    return bool(waits) and all(waits)


def _makes_room(context: RolloutContext, part: Iterable[int]) -> bool:
    """Returns whether one of these slots has an old task that it no longer needs."""
    slots = (context.by_number[number] for number in part)
    return any(slot.outdated(context.new) and context.is_done(slot) for slot in slots)


def all_passed(context: RolloutContext, numbers: Iterable[int]) -> bool:
    """Returns whether the new task in each of these slots is ready, or is a tolerated failure."""
    slots = (context.by_number[number] for number in numbers)
    return all(context.is_done(slot) or _is_tolerated_failure(context, slot) for slot in slots)


def _is_tolerated_failure(context: RolloutContext, slot: Slot) -> bool:
    """Returns whether the slot's new tasks are failing. The caller has checked the failure
    ratio.
    """
    own = (*slot.of(context.new), *(t for t in slot.final if t.revision == context.new))
    return bool(own) and all(failures.is_failing(task) for task in own)


def blocker_suffix(context: RolloutContext, replaced: Container[int] = ()) -> str:
    """Returns the first blocker as a suffix, such as `; web.1 is pending: no node …`, or "".

    `replaced` has the slots whose old tasks may have to stop first.
    """
    target, budget = context.rollout.target, context.budget()
    for slot in context.slots:
        if slot.number in replaced and (refusal := _refusal(budget, slot, target)):
            return f"; {slot.outdated(target)[0].name} cannot be replaced: {refusal}"
        for task in () if slot.settled_revision else slot.of(target):
            if task.status.state is TaskState.PENDING and task.status.message:
                return f"; {task.name} is pending: {task.status.message}"
            if task.status.health_output and not task.ready:
                return f"; {task.name} is not healthy: {task.status.health_output}"
            if context.rollout.backwards and failures.is_failing(task):
                return f"; {failures.explain(context.state, task)}"
    return ""


def _refusal(budget: DisruptionBudget, slot: Slot, revision: int) -> Refusal | None:
    """Returns why the slot's old task keeps running although it has to stop first."""
    old, new = slot.outdated(revision)[:1], slot.of(revision)
    if not old or any(task.node_id for task in new):
        return None
    by_order = not new and budget.policy.order is UpdateOrder.STOP_FIRST
    if by_order or budget.room.must_stop_first(old[0]):
        return budget.refusal(old, Replacement(revision))
    return None


def _next_batch(context: RolloutContext, waiting: list[int]) -> RolloutStep:
    rollout = context.rollout
    if context.prepull is not None and not context.prepull.failed:
        return RolloutStep(rollout=rollout, waits_for=prepull.WAITING_MESSAGE)
    if rollout.next_at is not None and rollout.next_at > context.now:
        delay = format_duration(rollout.policy.delay)
        message = f"the next batch starts {delay} after the previous one"
        return RolloutStep(rollout=rollout, wake_at=rollout.next_at, waits_for=message)
    batch = _choose_batch(context, waiting)
    if not batch:
        message = f"cannot stop a task: {context.served} slots are available, and min_healthy is "
        return RolloutStep(
            rollout=rollout, stalls=True, waits_for=f"{message}{context.min_available}"
        )
    begun = replace(rollout, batch=batch, batches=rollout.batches + 1, ready_at=None, next_at=None)
    return RolloutStep(rollout=context.mark_progress(begun))


def _choose_batch(context: RolloutContext, waiting: list[int]) -> tuple[int, ...]:
    """Returns the slots of the next batch, in order.

    A slot that is already unavailable costs no capacity, so `min_healthy` does not hold it back.
    """
    policy = context.rollout.policy
    most = amounts.parallelism(policy, context.replicas)
    if policy.order is UpdateOrder.START_FIRST:
        return tuple(waiting[:most])
    spec = context.service.spec
    is_down = not context.served and not any(map(disruptions.is_degraded, context.tasks))
    if spec.stateful and spec.slot_order is SlotOrder.PARALLEL and is_down:
        return tuple(waiting)  # Members may become healthy only together with their peers.
    budget, chosen = context.budget(), list[int]()
    for number in waiting:
        old = context.by_number[number].wanted[:1]
        if len(chosen) < most and not budget.refusal(old, Interruption()):
            chosen.append(number)
            for task in old:
                budget.spend(task, Interruption())
    return tuple(chosen)


def _await_completion(context: RolloutContext) -> RolloutStep:
    """Waits until the old tasks are gone and the new ones are ready, once every slot is updated."""
    rollout = context.rollout
    old = sum(len(slot.outdated(context.new)) for slot in context.slots)
    unready = [
        slot
        for slot in context.slots
        if not (context.is_done(slot) or _is_skippable(context, slot))
    ]
    # A global service without a slot still has its old tasks, which its completion would stop.
    is_empty = not context.slots and not (
        context.service.spec.is_global and any(task.wanted for task in context.tasks)
    )
    if not old and not unready and (context.is_proven or is_empty):
        return begin_ending(context, RolloutState.COMPLETE)
    message = f"{context.ready_text(context.numbers)}{blocker_suffix(context)}"
    if not context.slots:
        message = eligibility.explain_none(context.state, context.service)
    return RolloutStep(
        rollout=replace(rollout, ready_at=None),
        stalls=True,
        waits_for=message,
        wake_at=_next_stable_time(context, unready),
    )


def begin_ending(context: RolloutContext, end: RolloutState) -> RolloutStep:
    """Records that all slots are done, and ends the rollout once all nodes have applied that
    entry.
    """
    rollout = context.rollout
    if not rollout.ending:
        noted = replace(rollout, ready_at=context.now, next_at=None)
        return RolloutStep(rollout=context.mark_progress(noted))
    if not context.is_applied_by_nodes or _has_old_endpoints(context):
        return context.wait_for_nodes(f"all tasks are at revision {rollout.target}")
    return finish(context, rollout, end)


def _has_old_endpoints(context: RolloutContext) -> bool:
    """Returns whether nodes may still send to an old task that has lost its slot since `ending`."""
    return context.now < context.apply_deadline and any(
        task.revision != context.rollout.target
        and task.withdrawn_at is None
        and drain.must_drain(context.service, task)
        for task in context.beyond
    )


def finish(context: RolloutContext, rollout: Rollout, end: RolloutState) -> RolloutStep:
    """Returns the step that puts the rollout into its final state."""
    after = replace(rollout, state=end, ended_at=context.now, ready_at=None, weight=None)
    return RolloutStep(rollout=context.mark_progress(after))


def _is_skippable(context: RolloutContext, slot: Slot) -> bool:
    """Returns whether the rollout should not wait for this slot.

    That is the case if its task is unschedulable, which is no evidence about the revision: a
    service that lost a node can still be updated. It is also the case if its task failed within the
    tolerance.
    """
    if slot.ended(context.new, TaskState.FAILED):
        return not slot.wanted
    if slot.number in context.waiting_slots:
        return True
    waits = capacity.has_only_pending(slot) and bool(slot.of(context.new))
    return waits and not context.room.free_for(slot)


def _next_stable_time(context: RolloutContext, unready: list[Slot]) -> datetime | None:
    moments = (
        moment
        for slot in unready
        for task in slot.of(context.new)
        if (moment := stable_at(task, context.unreported)) is not None and moment > context.now
    )
    return earliest(moments)
