"""Implements canary rollouts: the STEP phase of `rollout.py`.

Some new tasks run alongside the old ones and get an increasing share of the traffic. A step's
weight takes effect in one log entry when all of its tasks are ready, and is exact regardless of the
number of tasks. After the last step, the REPLACE phase updates the slots that have no new task yet.
The share decreases only if a user lowers it.
"""

from dataclasses import replace

from warren.core.rollouts import failures, rolling
from warren.core.rollouts.contexts import RolloutContext, RolloutStep
from warren.model.rollouts import Rollout, RolloutPhase, RolloutState
from warren.model.units import format_duration


def step(context: RolloutContext) -> RolloutStep:
    """Returns the next step in the canary phase."""
    rollout = context.rollout
    share = failures.step_weight(rollout)
    batch = context.numbers[: failures.canary_count(rollout, context.replicas)]
    if rollout.batch != batch:
        return RolloutStep(rollout=replace(rollout, batch=batch, ready_at=None))
    if not rolling.all_passed(context, batch):
        message = (
            f"step {rollout.step}: {context.ready_text(batch)}{rolling.blocker_suffix(context)}"
        )
        stalls = rollout.state is not RolloutState.WAITING
        return RolloutStep(
            rollout=replace(rollout, ready_at=None), stalls=stalls, waits_for=message
        )
    if rollout.weight != share or rollout.ready_at is None:
        given = failures.has_step_weight(rollout)
        ready = replace(
            rollout,
            weight=share,
            weight_at=rollout.weight_at if given else context.now,
            ready_at=context.now,
        )
        return RolloutStep(rollout=context.mark_progress(ready))
    if rollout.state is RolloutState.WAITING:
        return RolloutStep(rollout=rollout, waits_for=_promotion_message(rollout))
    return _monitor_step(context)


def _monitor_step(context: RolloutContext) -> RolloutStep:
    """Waits for the step's duration, analyses or promotion, once its weight is in effect."""
    rollout = context.rollout
    plan = failures.current_step(rollout)
    assert rollout.weight_at is not None, "the step's weight is in effect"
    assert rollout.ready_at is not None, "the step's tasks are ready"
    ends_at = max(rollout.weight_at + plan.duration, rollout.ready_at + rollout.policy.monitor)
    if plan.manual and not context.is_applied_by_nodes:
        return context.wait_for_nodes(f"step {rollout.step}: {plan.weight} % of the traffic")
    if plan.manual:
        waiting = context.mark_progress(replace(rollout, state=RolloutState.WAITING))
        return RolloutStep(rollout=waiting, waits_for=_promotion_message(waiting))
    if ends_at > context.now:
        duration = format_duration(max(plan.duration, rollout.policy.monitor))
        message = f"step {rollout.step}: {plan.weight} % of the traffic for {duration}"
        return RolloutStep(rollout=rollout, wake_at=ends_at, waits_for=message)
    good = {record.name for record in rollout.analyses if record.good and not record.bad}
    have_ended = all(context.has_completed(context.by_number[number]) for number in rollout.batch)
    for name, _ in failures.active_analyses(rollout):
        if name not in good and not have_ended:
            message = f"step {rollout.step}: waiting for {name}"
            return RolloutStep(rollout=rollout, stalls=True, waits_for=message)
    return RolloutStep(rollout=advance(context))


def _promotion_message(rollout: Rollout) -> str:
    held = "" if rollout.held_weight is None else f"held at {rollout.held_weight} %, "
    return f"step {rollout.step}: {held}waiting for promotion"


def hold(context: RolloutContext, weight: int) -> Rollout:
    """Returns the rollout held at this weight. Only a higher weight has to wait for tasks."""
    rollout = replace(context.rollout, held_weight=weight, ready_at=None)
    if rollout.state is RolloutState.WAITING:
        rollout = replace(rollout, state=RolloutState.RUNNING)
    if weight < (rollout.weight or 0):
        is_paused = rollout.state is RolloutState.PAUSED
        next_at = context.now if is_paused else None
        rollout = replace(rollout, weight=weight, weight_at=context.now, next_at=next_at)
    return context.mark_progress(rollout)


def confirm_weight(context: RolloutContext) -> RolloutStep:
    """Records when all nodes have applied the lowered weight of a paused canary."""
    rollout = context.rollout
    if context.is_applied_by_nodes:
        return RolloutStep(rollout=replace(rollout, next_at=None))
    return context.wait_for_nodes(f"paused at {rollout.weight} % of the traffic")


def advance(context: RolloutContext) -> Rollout:
    """Returns the rollout at the next step with a higher weight, or in REPLACE if there is none."""
    rollout = context.rollout
    common = replace(
        rollout, state=RolloutState.RUNNING, ready_at=None, held_weight=None, analyses=()
    )
    for number, later in enumerate(rollout.policy.steps[rollout.step :], rollout.step + 1):
        if later.weight > failures.step_weight(rollout):
            return context.mark_progress(replace(common, step=number))
    return finish_steps(context)


def finish_steps(context: RolloutContext) -> Rollout:
    """Returns the rollout in the REPLACE phase, skipping any remaining steps."""
    rollout = replace(
        context.rollout,
        state=RolloutState.RUNNING,
        phase=RolloutPhase.REPLACE,
        batch=(),
        ready_at=None,
        next_at=None,
        held_weight=None,
        analyses=(),
    )
    return context.mark_progress(rollout)
