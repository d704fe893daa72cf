"""How a rollout goes: the state machine of which every step is in the log.

    state         phase      event                                        becomes
    RUNNING       the first  job of `before` has succeeded (`jobs.py`)    its first step
    RUNNING       REPLACE    nodes have the image (`fetching.py`)         first batch
    RUNNING       REPLACE    batch ready, and watched for `monitor`       next batch, after `delay`
    RUNNING       REPLACE    every slot has the new revision, no other    `ending`
    RUNNING       SURGE      room for all: all start; ready, watched      TRIAL, or as if tried
    RUNNING       TRIAL      smoke check good                             SWITCHED, or WAITING
    RUNNING       SWITCHED   `grace_period` over                          REPLACE
    RUNNING       STEP       its tasks ready                              the step's weight
    RUNNING       STEP       duration over, analyses good                 next STEP, or REPLACE
    RUNNING       STEP       manual                                       WAITING
    WAITING       any        promote (`acts.py`)                          RUNNING, one step further
    RUNNING, WAITING         pause                                        PAUSED, in the same phase
    PAUSED        any        resume                                       RUNNING, in the same phase
    not ended     any        abort                                        ROLLING_BACK
    RUNNING, WAITING         found bad                                    as `on_failure` says
    WAITING       any        nobody promotes for `promote_deadline`       as found bad
    ROLLING_BACK  any        only tasks of `from_revision` are left       `ending`
    `ending`                 all nodes follow                             COMPLETE, ROLLED_BACK
    `ending`                 there is a job of `after`, and it succeeded  COMPLETE
    `ending`                 there is one of `on_rollback`, and it ended  ROLLED_BACK
    RUNNING                  job of `before` failed, or is gone           as found bad
    RUNNING                  job of `after` failed, or is gone            PAUSED
    not ended     any        another change of the template (`apply`)     SUPERSEDED

All nodes follow a step when those that are there have carried it, or after `drain_timeout`: what is
said to be over is over for whoever asks any of them.

REPLACE is in `rolling.py`, SURGE to SWITCHED in `blue_green.py`, STEP in `canary.py`. Which
revision a slot has meanwhile is in `desired_revisions.py`; `orchestrator.py` sees to it. Nothing is
remembered but in the state: a new leader takes the next step from the same data, and repeats none.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace
from datetime import datetime
from typing import assert_never

from warren.core import index, names
from warren.core.decisions import Decision, earliest, is_in_future
from warren.core.index import Services
from warren.core.rollouts import blue_green, canary, failures, jobs, rolling, situation
from warren.core.rollouts.fetching import Fetching
from warren.core.rollouts.situation import RolloutSituation, RolloutStep
from warren.model.rollouts import FailureAction, Rollout, RolloutPhase, RolloutState
from warren.model.units import format_duration
from warren.state.cluster import ClusterState
from warren.state.commands import SetRollout, StartRun

_STEPS_MAX = 50
"""At one moment; far more than any chain of steps that needs no time and no task."""


def decide(
    state: ClusterState,
    now: datetime,
    carried: Mapping[str, int],
    unheard: Collection[str] = (),
    among: Services | None = None,
    fetching: Mapping[str, Fetching] | None = None,
) -> Decision:
    """The next step of every rollout, or of those of the services `among`.

    `carried`: up to which index of the log each node's rules are as it was told, by node id.
    `fetching`: rollouts that wait for their image, by id.
    """
    among = index.every_service(state) if among is None else among
    commands: list[SetRollout | StartRun] = []
    wake_ups: list[datetime | None] = []
    awaits: set[int] = set()
    for name, tasks in sorted(among.items()):
        service = state.services.get(name)
        before = service.live_rollout if service is not None else None
        if service is None or before is None or service.removing:
            continue
        waits = fetching.get(before.id) if fetching else None
        step = advance(situation.of(state, service, tasks.values(), now, unheard, carried, waits))
        if step.rollout != before:
            command = SetRollout(
                service=name, rollout=step.rollout, expected_version=before.version, now=now
            )
            commands.append(command)
        elif step.awaits:
            awaits.add(before.version)
        if step.begins is not None:
            commands.append(step.begins)
        wake_ups.append(step.wake_at)
    return Decision(commands=tuple(commands), wake_at=earliest(wake_ups), awaits=frozenset(awaits))


def advance(now_is: RolloutSituation) -> RolloutStep:
    """All steps that can be taken now, as one."""
    if (corrected := _without_future_times(now_is.rollout, now_is.now)) != now_is.rollout:
        return RolloutStep(rollout=corrected)
    for _ in range(_STEPS_MAX):
        step = next_step(now_is)
        turned = step.rollout.backwards and not now_is.rollout.backwards
        if step.rollout == now_is.rollout or turned or not step.rollout.live:
            return step
        now_is = replace(now_is, rollout=step.rollout)
    raise AssertionError(f"rollout {now_is.rollout.id} goes round in circles")


def _without_future_times(rollout: Rollout, now: datetime) -> Rollout:
    """Waits that started while the clock was ahead start again now."""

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


def next_step(now_is: RolloutSituation) -> RolloutStep:
    """One step; the same rollout, if there is none to take."""
    rollout = now_is.rollout
    match rollout.state:
        case RolloutState.RUNNING | RolloutState.WAITING:
            return _forwards(now_is)
        case RolloutState.PAUSED:
            return RolloutStep(rollout=rollout, waits_for="paused: waits until it is resumed")
        case RolloutState.ROLLING_BACK:
            return _backwards(now_is)
        case RolloutState.COMPLETE | RolloutState.ROLLED_BACK | RolloutState.SUPERSEDED:
            return RolloutStep(rollout=rollout)
        case _:
            assert_never(rollout.state)


def _forwards(now_is: RolloutSituation) -> RolloutStep:
    rollout = now_is.rollout
    if rollout.concludes:
        return _concluding(now_is)
    if rollout.prepares:
        return _preparing(now_is)
    ignores = rollout.policy.on_failure is FailureAction.CONTINUE
    trouble = "" if ignores else _without_image(now_is) or failures.found_bad(now_is)
    if trouble:
        return RolloutStep(rollout=found_bad(rollout, trouble, now_is.now))
    if rollout.phase is not RolloutPhase.REPLACE and _nothing_to_keep(now_is):
        return RolloutStep(rollout=canary.finishing(now_is))
    step = _of_phase(now_is)
    if step.rollout.state is RolloutState.COMPLETE and rollout.policy.after is not None:
        return _concluding(now_is)
    if step.rollout == rollout and rollout.state is RolloutState.WAITING and not ignores:
        return _waiting(now_is, step)
    if step.rollout != rollout or not step.stalls or ignores:
        return step
    trouble = failures.stalled(now_is, step.waits_for)
    if trouble:
        return RolloutStep(rollout=found_bad(rollout, trouble, now_is.now))
    return replace(step, wake_at=earliest((step.wake_at, now_is.deadline)))


def _preparing(now_is: RolloutSituation) -> RolloutStep:
    """No slot changes before the job has succeeded."""
    rollout, job = now_is.rollout, now_is.rollout.policy.before
    assert job is not None, "that is why it prepares"
    ignores = rollout.policy.on_failure is FailureAction.CONTINUE
    if not ignores and (trouble := _without_image(now_is)):
        return RolloutStep(rollout=found_bad(rollout, trouble, now_is.now))
    found = jobs.look(now_is, job, "before")
    if isinstance(found, RolloutStep):
        return found
    if not found.failed:
        return RolloutStep(rollout=now_is.progressed(replace(found.rollout, prepared=True)))
    if ignores:
        return RolloutStep(rollout=_paused(found.rollout, found.failed))
    return RolloutStep(rollout=found_bad(found.rollout, found.failed, now_is.now))


def _concluding(now_is: RolloutSituation) -> RolloutStep:
    """All tasks are new; the end comes with the success of a job. What that has done may have no
    way back, so nothing but people turns the rollout back from here."""
    job = now_is.rollout.policy.after
    assert job is not None, "that is why it does not just end"
    found = jobs.look(now_is, job, "after")
    if isinstance(found, RolloutStep):
        return found
    if found.failed:
        return RolloutStep(rollout=_paused(found.rollout, found.failed))
    return rolling.ended(now_is, found.rollout, RolloutState.COMPLETE)


def _paused(rollout: Rollout, reason: str) -> Rollout:
    return replace(rollout, state=RolloutState.PAUSED, reason=reason, failed=True)


def _without_image(now_is: RolloutSituation) -> str:
    """Found out before anything was stopped for it."""
    return now_is.fetching.failed if now_is.fetching is not None else ""


def _waiting(now_is: RolloutSituation, step: RolloutStep) -> RolloutStep:
    """Whoever should promote may be gone, and the new tasks have traffic."""
    rollout = now_is.rollout
    allowed = rollout.policy.promote_deadline
    if not allowed:
        return step
    due = now_is.progress_at + allowed
    if due <= now_is.now:
        reason = f"nobody promoted it for {format_duration(allowed)}"
        return RolloutStep(rollout=found_bad(rollout, reason, now_is.now))
    return replace(step, wake_at=earliest((step.wake_at, due)))


def _nothing_to_keep(now_is: RolloutSituation) -> bool:
    """A set beside another needs another: there are no tasks, or none of the old is ready, when it
    begins or while it has no place and no traffic. A fix must not wait for the room that what is
    broken takes."""
    if not now_is.replicas:
        return True
    if now_is.serves_old:
        return False
    return not now_is.rollout.batch or not (now_is.rollout.weight or now_is.room.free)


def _of_phase(now_is: RolloutSituation) -> RolloutStep:
    match now_is.rollout.phase:
        case RolloutPhase.REPLACE:
            return rolling.step(now_is)
        case RolloutPhase.SURGE | RolloutPhase.TRIAL | RolloutPhase.SWITCHED:
            return blue_green.step(now_is)
        case RolloutPhase.STEP:
            return canary.step(now_is)
        case _:
            assert_never(now_is.rollout.phase)


def found_bad(rollout: Rollout, reason: str, now: datetime) -> Rollout:
    """What the policy makes of a bad revision. Where there is no way back, it waits for people."""
    no_way_back = rollout.from_revision == rollout.to_revision
    if rollout.policy.on_failure is FailureAction.PAUSE or no_way_back:
        return _paused(rollout, reason)
    return replace(turned_back(rollout, reason, now), failed=True)


def turned_back(rollout: Rollout, reason: str, now: datetime) -> Rollout:
    """On its way to the revision before. A set that is beside another loses its traffic at once."""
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
        progress_at=now,
        analyses=(),
        job_run=0,
    )


def _backwards(now_is: RolloutSituation) -> RolloutStep:
    """Tasks of the revision before are created, and the others stopped, as fast as may be."""
    rollout = now_is.rollout
    others = sum(len(slot.outdated(rollout.from_revision)) for slot in now_is.slots)
    missing = [slot for slot in now_is.slots if not slot.wanted and not slot.final]
    if not others and not missing:
        step = rolling.ending(now_is, RolloutState.ROLLED_BACK)
        return step if step.rollout.live else _undone(now_is, step)
    left = names.count(others, "task")
    told = f"rolling back: {left} of revision {now_is.new} left"
    return RolloutStep(rollout=replace(rollout, ready_at=None), waits_for=told)


def _undone(now_is: RolloutSituation, end: RolloutStep) -> RolloutStep:
    """The end, once the job that follows a way back has ended, however that was."""
    job = now_is.rollout.policy.on_rollback
    if job is None or now_is.rollout.rollback:
        return end
    found = jobs.look(now_is, job, "on_rollback")
    if isinstance(found, RolloutStep):
        return found
    after = found.rollout
    if found.failed:
        after = replace(after, reason=f"{after.reason}; {found.failed}")
    return rolling.ended(now_is, after, RolloutState.ROLLED_BACK)
