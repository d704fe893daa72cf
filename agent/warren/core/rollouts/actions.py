"""Implements the user actions on a rollout: promote, set the weight, pause, resume and abort.

The API calls these pure functions. Each returns the updated rollout, or the unchanged one if the
action has already taken effect, and raises FailedPrecondition if the action is not allowed. A
rollback to an earlier revision starts a new rollout, and is in `starts.py`.
"""

from dataclasses import replace

from warren.core.rollouts import blue_green, canary, rollout
from warren.core.rollouts.contexts import RolloutContext
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound
from warren.model.rollouts import Rollout, RolloutPhase, RolloutState, Strategy
from warren.model.services import Service


def find(service: Service, rollout_id: str) -> Rollout:
    """Returns the rollout with this ID, or the newest for "". Raises NotFound if there is none."""
    name = service.spec.name
    if not service.rollouts:
        raise NotFound(f"{name} has no rollout")
    if not rollout_id:
        return service.rollouts[-1]
    found = next((each for each in service.rollouts if each.id == rollout_id), None)
    if found is None:
        raise NotFound(f"{name} has no rollout {rollout_id}, or it is no longer in the history")
    return found


def promote(context: RolloutContext, *, step: int = 0, full: bool = False) -> Rollout:
    """Advances the rollout by one step, or past all remaining promotions if `full` is true.

    If `step` is given, a canary is promoted only from that step, and is unchanged if already past
    it.
    """
    before = context.rollout
    if before.policy.strategy is Strategy.ROLLING:
        raise FailedPrecondition(f"{_subject(context)} is a rolling update and needs no promotion")
    if before.state is RolloutState.COMPLETE or (before.live and _is_past(before, step)):
        return before
    _require_forward(context)
    if before.state is RolloutState.PAUSED:
        raise FailedPrecondition(f"{_subject(context)} is paused: resume it first")
    if step > before.step:
        raise FailedPrecondition(
            f"{_subject(context)} is at step {before.step} and has not reached step {step} yet"
        )
    is_canary = before.phase is RolloutPhase.STEP
    if not (
        before.batch and context.all_done(before.batch)
        if is_canary
        else blue_green.can_switch(context)
    ):
        ready = context.ready_text(before.batch or blue_green.all_slots(context))
        raise FailedPrecondition(f"{_subject(context)} cannot be promoted yet: {ready}")
    if not is_canary:
        return blue_green.switch_traffic(context)
    return canary.finish_steps(context) if full else canary.advance(context)


def _is_past(before: Rollout, step: int) -> bool:
    """Returns whether the rollout needs no more promotions or is already past the step."""
    if before.backwards:
        return False
    if before.phase in (RolloutPhase.SWITCHED, RolloutPhase.REPLACE):
        return True
    return 0 < step < before.step


def set_weight(context: RolloutContext, weight: int) -> Rollout:
    """Holds a canary at this percentage of the traffic until it is promoted.

    A paused canary may have failed, so its share can only be lowered.
    """
    if not 0 <= weight <= 100:
        raise InvalidInput(f"must be between 0 and 100, not {weight}", path="weight")
    before = _require_forward(context)
    if before.policy.strategy is not Strategy.CANARY:
        raise FailedPrecondition(f"{_subject(context)} is not a canary, so it has no weight to set")
    if before.phase is not RolloutPhase.STEP:
        raise FailedPrecondition(
            f"{_subject(context)} has left its canary steps and is replacing the old tasks: "
            "pause or abort it instead"
        )
    if weight == before.held_weight:
        return before
    if before.state is RolloutState.PAUSED and weight > (before.weight or 0):
        raise FailedPrecondition(f"{_subject(context)} is paused: resume it to raise its weight")
    return canary.hold(context, weight)


def pause(context: RolloutContext, by: str) -> Rollout:
    """Pauses the rollout, leaving its tasks and traffic weights unchanged."""
    before = _require_live(context)
    if before.state is RolloutState.PAUSED:
        return before
    if before.state is RolloutState.ROLLING_BACK:
        raise FailedPrecondition(f"{_subject(context)} is rolling back and cannot be paused")
    return replace(before, state=RolloutState.PAUSED, reason=f"paused by {by}", failed=False)


def resume(context: RolloutContext) -> Rollout:
    """Resumes the rollout. Earlier failures are ignored, and the progress deadline restarts."""
    before = _require_live(context)
    if before.state is not RolloutState.PAUSED:
        return before
    return replace(
        before,
        state=RolloutState.RUNNING,
        reason="",
        failed=False,
        resumed_at=context.now,
        progress_at=context.now,
        analyses=(),
    )


def abort(context: RolloutContext, by: str, reason: str = "") -> Rollout:
    """Rolls back to the previous revision."""
    before = context.rollout
    if before.backwards:
        return before
    _require_live(context)
    if before.from_revision == before.to_revision:
        raise FailedPrecondition(f"{_subject(context)} has no previous revision to roll back to")
    message = f"aborted by {by}" + (f": {reason}" if reason else "")
    return rollout.start_rollback(replace(before, failed=False), message, context.now)


def _require_forward(context: RolloutContext) -> Rollout:
    before = _require_live(context)
    if before.state is RolloutState.ROLLING_BACK:
        raise FailedPrecondition(f"{_subject(context)} is rolling back: {before.reason}")
    return before


def _require_live(context: RolloutContext) -> Rollout:
    before = context.rollout
    if before.live:
        return before
    why = f": {before.reason}" if before.reason else ""
    state = before.state.value.replace("_", " ")
    raise FailedPrecondition(f"{_subject(context)} has already ended: {state}{why}")


def _subject(context: RolloutContext) -> str:
    return f"rollout {context.rollout.id} of {context.service.spec.name}"
