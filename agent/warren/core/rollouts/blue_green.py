"""Implements blue-green rollouts: the SURGE, TRIAL and SWITCHED phases of `rollout.py`.

The complete new set starts alongside the old one, and no new task is created until there is
capacity for all of them. When the new set is ready and has passed its checks, it gets all traffic
in one log entry, so each node switches in one transaction. The old set stays ready for
`grace_period`, unless the new set needs its room.
"""

from dataclasses import replace
from datetime import datetime

from warren.core.base import amounts, names
from warren.core.placement import loads
from warren.core.rollouts import failures, rolling
from warren.core.rollouts.contexts import RolloutContext, RolloutStep
from warren.model.rollouts import Rollout, RolloutPhase, RolloutState
from warren.model.units import format_duration


def step(context: RolloutContext) -> RolloutStep:
    """Returns the next step in the blue-green phases."""
    rollout = context.rollout
    if rollout.phase is RolloutPhase.SWITCHED:
        return _await_grace_period(context)
    if not rollout.batch and context.replicas:
        return _start_new_set(context)
    batch = all_slots(context)
    if rollout.batch != batch:
        return RolloutStep(rollout=replace(rollout, batch=batch, ready_at=None))
    if not rolling.all_passed(context, batch):
        message = f"new set: {context.ready_text(batch)}{rolling.blocker_suffix(context)}"
        stalls = rollout.state is not RolloutState.WAITING
        return RolloutStep(
            rollout=replace(rollout, ready_at=None), stalls=stalls, waits_for=message
        )
    if rollout.ready_at is None:
        return RolloutStep(rollout=context.mark_progress(replace(rollout, ready_at=context.now)))
    monitored_until = rollout.ready_at + rollout.policy.monitor
    if monitored_until > context.now:
        monitor = format_duration(rollout.policy.monitor)
        message = f"the new set is ready: monitoring for {monitor}"
        return RolloutStep(rollout=rollout, wake_at=monitored_until, waits_for=message)
    if rollout.phase is RolloutPhase.SURGE and rollout.policy.smoke is not None:
        return RolloutStep(
            rollout=context.mark_progress(replace(rollout, phase=RolloutPhase.TRIAL))
        )
    return _await_promotion(context)


def all_slots(context: RolloutContext) -> tuple[int, ...]:
    """Returns the numbers of all slots."""
    return context.numbers


def _start_new_set(context: RolloutContext) -> RolloutStep:
    """Starts the complete new set, or waits if it does not fit."""
    missing = context.room.missing(context.replicas)
    if missing:
        why = context.room.explain_shortage(beside=context.replicas)
        places = f"no room for {missing} of {names.count(context.replicas, 'new task')}"
        return RolloutStep(rollout=context.rollout, stalls=True, waits_for=f"{places}: {why}")
    begun = replace(context.rollout, batch=all_slots(context))
    return RolloutStep(rollout=context.mark_progress(begun))


def _await_promotion(context: RolloutContext) -> RolloutStep:
    """Waits for the ready set's smoke check and promotion, and then switches the traffic."""
    rollout = context.rollout
    if rollout.phase is RolloutPhase.TRIAL and not all(map(context.has_completed, context.slots)):
        good = {record.name for record in rollout.analyses if record.good}
        for name, _ in failures.active_analyses(rollout):
            if name not in good:
                message = f"the new set is ready: waiting for {name}"
                return RolloutStep(rollout=rollout, stalls=True, waits_for=message)
    if rollout.policy.auto_promote:
        return RolloutStep(rollout=switch_traffic(context))
    message = f"the new set is ready: waiting for promotion (revision {context.new})"
    if rollout.state is RolloutState.WAITING:
        return RolloutStep(rollout=rollout, waits_for=message)
    waiting = replace(rollout, state=RolloutState.WAITING)
    return RolloutStep(rollout=context.mark_progress(waiting), waits_for=message)


def can_switch(context: RolloutContext) -> bool:
    """Returns whether a user may promote the new set.

    The slots that the autoscaler has added since the set was ready need no room yet, because the
    old set releases its own after the switch.
    """
    rollout, policy = context.rollout, context.service.spec.autoscale
    if not rollout.batch or policy is None or rollout.state is not RolloutState.WAITING:
        return bool(rollout.batch) and context.all_done(rollout.batch)
    placed = set(context.numbers) - _unplaced_slots(context)
    least = amounts.to_slots(rollout.policy.min_healthy or "0", context.replicas)
    return context.all_done(placed) and len(placed) >= min(max(policy.min, least), context.replicas)


def _unplaced_slots(context: RolloutContext) -> set[int]:
    """Returns the slots whose new task has no room."""
    waiting = (s for s in context.slots if any(map(loads.is_pending, s.of(context.new))))
    return {slot.number for slot in waiting if not context.room.free_for(slot)}


def switch_traffic(context: RolloutContext) -> Rollout:
    """Returns the rollout with all traffic switched to the new set."""
    rollout = replace(
        context.rollout,
        state=RolloutState.RUNNING,
        phase=RolloutPhase.SWITCHED,
        weight=100,
        weight_at=context.now,
        ready_at=None,
        analyses=(),
    )
    return context.mark_progress(rollout)


def _await_grace_period(context: RolloutContext) -> RolloutStep:
    """Waits for the grace period to end. Slots that scaling adds also get both revisions."""
    rollout = context.rollout
    assert rollout.weight_at is not None, "a switched rollout has weight_at"
    ends_at = rollout.weight_at + rollout.policy.grace_period
    if ends_at > context.now and not _unplaced_slots(context):
        batch = all_slots(context)
        if rollout.batch != batch:
            return RolloutStep(rollout=replace(rollout, batch=batch))
        if rollout.ready_at is None:
            return _await_nodes(context, ends_at)
        grace = format_duration(rollout.policy.grace_period)
        message = f"all traffic goes to the new set; the old one is kept for {grace}"
        return RolloutStep(rollout=rollout, wake_at=ends_at, waits_for=message)
    done = replace(rollout, phase=RolloutPhase.REPLACE, batch=(), ready_at=None)
    return RolloutStep(rollout=context.mark_progress(done))


def _await_nodes(context: RolloutContext, ends_at: datetime) -> RolloutStep:
    """Records when all nodes have applied the switch, which clients wait for.

    The grace period runs independently of that.
    """
    if context.is_applied_by_nodes:
        return RolloutStep(rollout=replace(context.rollout, ready_at=context.now))
    step = context.wait_for_nodes("all traffic goes to the new set")
    return replace(step, wake_at=min(ends_at, context.apply_deadline))
