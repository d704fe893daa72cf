"""Implements the rollout state machine. Every transition is recorded in the log.

    state         phase      event                                        result
    RUNNING       the first  `depends_on` is met (`dependencies.py`)      the `before` job, if any
    RUNNING       the first  the `before` job succeeded (`hooks.py`)      its first step
    RUNNING       REPLACE    nodes have the image (`prepull.py`)          first batch
    RUNNING       REPLACE    the batch was ready for `monitor`            next batch, after `delay`
    RUNNING       REPLACE    every slot has only the new revision         `ending`
    RUNNING       SURGE      the new set fit, and was ready for `monitor` TRIAL, or as after TRIAL
    RUNNING       TRIAL      the smoke check passed                       SWITCHED, or WAITING
    RUNNING       SWITCHED   `grace_period` elapsed                       REPLACE
    RUNNING       STEP       the step's tasks are ready                   the step's weight
    RUNNING       STEP       duration elapsed, and analyses passed        next STEP, or REPLACE
    RUNNING       STEP       the step is manual                           WAITING
    WAITING       any        promote (`actions.py`)                       RUNNING, one step further
    not ended     STEP       a user sets the weight                       a manual step with it
    RUNNING, WAITING         pause                                        PAUSED, in the same phase
    PAUSED        any        resume                                       RUNNING, in the same phase
    not ended     any        abort                                        ROLLING_BACK
    RUNNING, WAITING         the revision failed                          as set by `on_failure`
    WAITING       any        not promoted within `promote_deadline`       as for a failed revision
    ROLLING_BACK  any        only tasks of `from_revision` remain         `ending`
    `ending`                 all nodes applied it                         COMPLETE, ROLLED_BACK
    `ending`                 the `after` job succeeded, if there is one   COMPLETE
    `ending`                 the `on_rollback` job ended, if there is one ROLLED_BACK
    RUNNING                  the `before` job failed or is missing        as for a failed revision
    RUNNING                  the `after` job failed or is missing         PAUSED
    not ended     any        another template change (`apply`)            SUPERSEDED

A step counts as applied by all nodes when every ready node has applied it, or after
`drain_timeout`. A rollout that is reported as finished has therefore taken effect on whichever node
a client uses.

A running rollout takes no step forward while tasks of its service are on silent nodes, because it
cannot tell how many are available. Silent nodes never make it miss its progress deadline.

REPLACE is in `rolling.py`, SURGE to SWITCHED in `blue_green.py`, and STEP in `canary.py`.
`placement/desired_revisions.py` determines each slot's revision, and `orchestrator.py` creates and
stops the tasks. All progress is stored in the state, so a new leader takes the next step and
repeats none.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace
from datetime import datetime
from typing import assert_never

from warren.core.base import index, names
from warren.core.base.decisions import Decision, earliest, is_in_future
from warren.core.base.image_pulls import PullResults
from warren.core.base.index import TasksByService
from warren.core.placement import eligibility
from warren.core.rollouts import (
    blue_green,
    canary,
    contexts,
    dependencies,
    failures,
    hooks,
    rolling,
)
from warren.core.rollouts.contexts import RolloutContext, RolloutStep
from warren.core.rollouts.prepull import PrepullStatus
from warren.model.rollouts import FailureAction, Rollout, RolloutPhase, RolloutState
from warren.model.tasks import TaskState
from warren.model.units import format_duration
from warren.state.cluster import ClusterState
from warren.state.commands import SetRollout, StartRun
from warren.state.versions import COMMANDS_VERSION, FIELDS_SINCE

_STEPS_MAX = 50
"""The limit on steps in one decision. It is far above any valid chain of steps without waiting."""


def decide(
    state: ClusterState,
    now: datetime,
    applied: Mapping[str, int],
    unreported: Collection[str] = (),
    among: TasksByService | None = None,
    prepulls: Mapping[str, PrepullStatus] | None = None,
    pulled: PullResults | None = None,
    commands_version: int = COMMANDS_VERSION,
) -> Decision:
    """Advances the rollouts of the services in `among`, or of all services.

    `applied` is the log index that each node has applied to its traffic rules, by node ID.
    `prepulls` holds the rollouts that wait for their image, by ID.
    """
    among = index.all_services(state) if among is None else among
    commands: list[SetRollout | StartRun] = []
    wake_ups: list[datetime | None] = []
    awaits: set[int] = set()
    for name, tasks in sorted(among.items()):
        service = state.services.get(name)
        before = service.live_rollout if service is not None else None
        if service is None or before is None or service.removing:
            continue
        waits = prepulls.get(before.id) if prepulls else None
        step = advance(
            contexts.build(state, service, tasks.values(), now, unreported, applied, waits, pulled)
        )
        after = step.rollout
        if service.lost_proxy and commands_version >= FIELDS_SINCE[Rollout, "lost_proxy"]:
            after = replace(after, lost_proxy=True)
        if after != before:
            command = SetRollout(
                service=name, rollout=after, expected_version=before.version, now=now
            )
            commands.append(command)
        elif step.awaits:
            awaits.add(before.version)
        if step.start_run is not None:
            commands.append(step.start_run)
        wake_ups.append(step.wake_at)
    return Decision(commands=tuple(commands), wake_at=earliest(wake_ups), awaits=frozenset(awaits))


def advance(context: RolloutContext) -> RolloutStep:
    """Takes all steps that are possible now, and returns them as one."""
    if (corrected := _without_future_times(context.rollout, context.now)) != context.rollout:
        return RolloutStep(rollout=corrected)
    for _ in range(_STEPS_MAX):
        step = next_step(context)
        turned = step.rollout.backwards and not context.rollout.backwards
        if step.rollout == context.rollout or turned or not step.rollout.live:
            return step
        context = replace(context, rollout=step.rollout)
    raise AssertionError(f"rollout {context.rollout.id} is stuck in a loop of steps")


def _without_future_times(rollout: Rollout, now: datetime) -> Rollout:
    """Restarts the waits that began while the clock was ahead."""

    def corrected(moment: datetime | None) -> datetime | None:
        return now if is_in_future(moment, now) else moment

    delayed = now + rollout.policy.delay
    return replace(
        rollout,
        ready_at=corrected(rollout.ready_at),
        weight_at=corrected(rollout.weight_at),
        resumed_at=corrected(rollout.resumed_at),
        progress_at=corrected(rollout.progress_at) or now,
        next_at=delayed if is_in_future(rollout.next_at, delayed) else rollout.next_at,
    )


def next_step(context: RolloutContext) -> RolloutStep:
    """Returns the next step, which holds the unchanged rollout if no transition is possible."""
    rollout = context.rollout
    match rollout.state:
        case RolloutState.RUNNING | RolloutState.WAITING:
            return _step_forward(context)
        case RolloutState.PAUSED if rollout.is_lowering_weight:
            return canary.confirm_weight(context)
        case RolloutState.PAUSED:
            return RolloutStep(rollout=rollout, waits_for="paused: waiting to be resumed")
        case RolloutState.ROLLING_BACK:
            return _step_rollback(context)
        case RolloutState.COMPLETE | RolloutState.ROLLED_BACK | RolloutState.SUPERSEDED:
            return RolloutStep(rollout=rollout)
        case _:
            assert_never(rollout.state)


def _step_forward(context: RolloutContext) -> RolloutStep:
    rollout = context.rollout
    if rollout.concludes:
        return _run_after_hook(context)
    waiting = _wait_for_dependencies(context)
    # A run that is not followed could leave the job's history, and would then be repeated.
    if waiting and not (waiting.rollout == rollout and hooks.has_begun_preparing(context)):
        return waiting
    if rollout.prepares:
        return _run_before_hook(context)
    ignores = rollout.policy.on_failure is FailureAction.CONTINUE
    error = "" if ignores else _prepull_error(context) or failures.failure_reason(context)
    if error:
        return RolloutStep(rollout=handle_failure(rollout, error, context.now))
    if rollout.state is RolloutState.RUNNING and context.silent_tasks:
        return _wait_for_silent_nodes(context)
    if rollout.phase is not RolloutPhase.REPLACE and _has_no_old_set(context):
        return RolloutStep(rollout=canary.finish_steps(context))
    step = _step_phase(context)
    if step.rollout.state is RolloutState.COMPLETE and rollout.policy.after is not None:
        return _run_after_hook(context)
    if step.rollout == rollout and rollout.state is RolloutState.WAITING and not ignores:
        return _enforce_promote_deadline(context, step)
    if step.rollout != rollout or not step.stalls or ignores:
        return step
    return _enforce_progress_deadline(context, step)


def _wait_for_dependencies(context: RolloutContext) -> RolloutStep | None:
    """Returns the step while `depends_on` holds the rollout at its start, and otherwise None."""
    ignores = context.rollout.policy.on_failure is FailureAction.CONTINUE
    if not ignores and (error := dependencies.failure_reason(context)):
        return RolloutStep(rollout=handle_failure(context.rollout, error, context.now))
    if cycle := dependencies.cycle_reason(context):
        return RolloutStep(rollout=_give_up(context.rollout, cycle, context.now))
    step = dependencies.wait(context)
    if step is None or not step.stalls or ignores:
        return step
    return _enforce_progress_deadline(context, step)


def _wait_for_silent_nodes(context: RolloutContext) -> RolloutStep:
    """Waits, and keeps at least half of the progress deadline for the time afterwards."""
    allowed = context.rollout.policy.progress_deadline
    renew_at = context.progress_at + allowed / 2 if allowed else None
    if renew_at is not None and renew_at <= context.now:
        return RolloutStep(rollout=context.mark_progress(context.rollout))
    tasks = names.count(context.silent_tasks, "task")
    waits_for = f"waiting for silent nodes, which have {tasks} of the service"
    return RolloutStep(rollout=context.rollout, wake_at=renew_at, waits_for=waits_for)


def _enforce_progress_deadline(context: RolloutContext, step: RolloutStep) -> RolloutStep:
    """Fails a stalled rollout, unless the leader's view of the nodes may be the cause."""
    error = failures.stall_reason(context, step.waits_for)
    if not error:
        return replace(step, wake_at=earliest((step.wake_at, context.deadline)))
    new = [task for slot in context.slots for task in slot.of(context.new)]
    started = (task for task in new if task.status.state is not TaskState.ASSIGNED)
    if any(task.node_id in context.unreported for task in started):
        return step  # The task may have become ready while there was no leader.
    if eligibility.silent_nodes(context.state) and any(not task.node_id for task in new):
        return RolloutStep(rollout=context.mark_progress(context.rollout))
    return RolloutStep(rollout=handle_failure(context.rollout, error, context.now))


def _run_before_hook(context: RolloutContext) -> RolloutStep:
    """Runs the `before` job. No slot changes until it has succeeded."""
    rollout, job = context.rollout, context.rollout.policy.before
    assert job is not None, "only a rollout with a before job prepares"
    ignores = rollout.policy.on_failure is FailureAction.CONTINUE
    if not ignores and (error := _prepull_error(context)):
        return RolloutStep(rollout=handle_failure(rollout, error, context.now))
    found = hooks.poll(context, job, "before")
    if isinstance(found, RolloutStep):
        return found
    if not found.failed:
        return RolloutStep(rollout=context.mark_progress(replace(found.rollout, prepared=True)))
    return RolloutStep(rollout=_give_up(found.rollout, found.failed, context.now))


def _run_after_hook(context: RolloutContext) -> RolloutStep:
    """Runs the `after` job once all tasks are updated, and completes the rollout if it succeeds.

    The job's effects may be irreversible, so from here on only a user can roll back.
    """
    job = context.rollout.policy.after
    assert job is not None, "only a rollout with an after job concludes"
    found = hooks.poll(context, job, "after")
    if isinstance(found, RolloutStep):
        return found
    if found.failed:
        return RolloutStep(rollout=_pause(found.rollout, found.failed))
    return rolling.finish(context, found.rollout, RolloutState.COMPLETE)


def _give_up(rollout: Rollout, reason: str, now: datetime) -> Rollout:
    """Handles a failure that `on_failure: continue` cannot ignore."""
    ignores = rollout.policy.on_failure is FailureAction.CONTINUE
    return _pause(rollout, reason) if ignores else handle_failure(rollout, reason, now)


def _pause(rollout: Rollout, reason: str) -> Rollout:
    return replace(rollout, state=RolloutState.PAUSED, reason=reason, failed=True)


def _prepull_error(context: RolloutContext) -> str:
    """Returns why the image pre-pull failed, or "". No task has been stopped at that point."""
    return context.prepull.failed if context.prepull is not None else ""


def _enforce_promote_deadline(context: RolloutContext, step: RolloutStep) -> RolloutStep:
    """Enforces `promote_deadline`, because the new tasks have traffic and nobody may be
    watching.
    """
    rollout = context.rollout
    allowed = rollout.policy.promote_deadline
    if not allowed:
        return step
    due = context.progress_at + allowed
    if due <= context.now:
        reason = f"not promoted within {format_duration(allowed)}"
        return RolloutStep(rollout=handle_failure(rollout, reason, context.now))
    return replace(step, wake_at=earliest((step.wake_at, due)))


def _has_no_old_set(context: RolloutContext) -> bool:
    """Returns whether a canary or blue-green rollout has no old set to protect, and can go to
    REPLACE.

    That is the case if there are no slots. It is also the case if no old task is ready, and the new
    set either has not started or has neither capacity nor traffic. A fix must not wait for the
    resources that a broken revision holds.
    """
    if not context.replicas:
        return True
    if context.has_ready_old_task:
        return False
    return not context.rollout.batch or not (context.rollout.weight or context.room.free)


def _step_phase(context: RolloutContext) -> RolloutStep:
    match context.rollout.phase:
        case RolloutPhase.REPLACE:
            return rolling.step(context)
        case RolloutPhase.SURGE | RolloutPhase.TRIAL | RolloutPhase.SWITCHED:
            return blue_green.step(context)
        case RolloutPhase.STEP:
            return canary.step(context)
        case _:
            assert_never(context.rollout.phase)


def handle_failure(rollout: Rollout, reason: str, now: datetime) -> Rollout:
    """Applies `on_failure` to a failed rollout. Without a previous revision, the rollout pauses."""
    no_way_back = rollout.from_revision == rollout.to_revision
    if rollout.policy.on_failure is FailureAction.PAUSE or no_way_back:
        return _pause(rollout, reason)
    return replace(start_rollback(rollout, reason, now), failed=True)


def start_rollback(rollout: Rollout, reason: str, now: datetime) -> Rollout:
    """Starts the rollback. A canary or blue-green set loses its traffic immediately."""
    beside = rollout.phase is not RolloutPhase.REPLACE
    return replace(
        rollout,
        state=RolloutState.ROLLING_BACK,
        reason=reason,
        batch=(),
        ready_at=None,
        next_at=None,
        weight=0 if beside else None,
        weight_at=now if beside else None,
        held_weight=None,
        progress_at=now,
        analyses=(),
        job_run=0,
    )


def _step_rollback(context: RolloutContext) -> RolloutStep:
    """Waits while tasks of the previous revision replace the others as fast as possible."""
    rollout = context.rollout
    others = sum(len(slot.outdated(rollout.from_revision)) for slot in context.slots)
    missing = [
        slot
        for slot in context.slots
        if not (slot.wanted or slot.final or slot.number in context.waiting_slots)
    ]
    if not others and not missing:
        step = rolling.begin_ending(context, RolloutState.ROLLED_BACK)
        return step if step.rollout.live else _run_rollback_hook(context, step)
    left = names.count(others, "task")
    blocker = rolling.blocker_suffix(context, context.numbers)
    message = f"rolling back: {left} of revision {context.new} remaining{blocker}"
    return RolloutStep(rollout=replace(rollout, ready_at=None), waits_for=message)


def _run_rollback_hook(context: RolloutContext, end: RolloutStep) -> RolloutStep:
    """Ends the rollback once the `on_rollback` job has finished, whatever its result."""
    job = context.rollout.policy.on_rollback
    if job is None or context.rollout.rollback:
        return end
    found = hooks.poll(context, job, "on_rollback")
    if isinstance(found, RolloutStep):
        return found
    after = found.rollout
    if found.failed:
        after = replace(after, reason=f"{after.reason}; {found.failed}")
    return rolling.finish(context, after, RolloutState.ROLLED_BACK)
