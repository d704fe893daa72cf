"""Applies the commands that change rollouts.

These invariants hold:
- Only the newest rollout of a service can be live.
- While it is live, the service's revision is its target, and both of its revisions are retained.
- A revision number is never reused.
"""

from collections.abc import Iterable
from dataclasses import replace

from warren.model import containers
from warren.model.rollouts import Rollout, RolloutPhase, RolloutState, Strategy, UpdatePolicy
from warren.model.services import Revision, Service, template_of, with_template
from warren.state import commands as c
from warren.state.rejections import Rejection

ROLLOUT_HISTORY_LIMIT = 10


def start(before: Service, command: c.StartRollout, index: int) -> Service:
    """Returns the service with a new rollout to another revision."""
    name = before.spec.name
    if any(rollout.id == command.rollout_id for rollout in before.rollouts):
        raise Rejection("AlreadyExists", f"rollout {command.rollout_id} of {name} already exists")
    template = template_of(command.spec)
    retained = _retained_revisions(before)
    number = command.revision or next_number(before)
    if command.revision and retained.get(number, None) is None:
        raise Rejection("NotFound", f"revision {number} of {name} is not in the revision history")
    if command.revision and retained[number].template != template:
        raise Rejection("InvalidInput", f"the template does not match revision {number} of {name}")
    retained.setdefault(number, Revision(number=number, template=template, created_at=command.now))
    left = retained.get(before.revision)
    if command.rollback and command.started_because and left is not None:
        why = f"rolled back by {command.started_by}: {command.started_because}"
        retained[left.number] = replace(left, reason=why)
    rollout = _new_rollout(before, command, number, index)
    return replace(
        before,
        spec=command.spec,
        version=index,
        revision=number,
        updated_at=command.now,
        revisions=_pruned(retained.values(), rollout),
        last_revision=max(number, _newest_number(before)),
        rollouts=(*_superseded(before, rollout), rollout)[-ROLLOUT_HISTORY_LIMIT:],
    )


def next_number(service: Service) -> int:
    """Returns the number for a new revision."""
    return _newest_number(service) + 1


def rollout_id(service: Service, revision: int, new_id: str) -> str:
    """Returns a readable rollout ID that is never reused."""
    return f"{service.spec.name}-r{revision}-{new_id}"


def advance(before: Service, command: c.SetRollout, index: int) -> Service:
    """Returns the service after the next step of its rollout."""
    rollout = _require_live(before, command.rollout.id)
    if rollout.version != command.expected_version:
        raise Rejection("Conflict", f"rollout {rollout.id} is at version {rollout.version}")
    after = replace(command.rollout, version=index)
    service = replace(before, rollouts=(*before.rollouts[:-1], after))
    if after.backwards and not rollout.backwards:
        return _revert_spec(service, after, command, index)
    if after.target != before.revision:
        raise Rejection(
            "InvalidInput", f"rollout {after.id} does not target revision {before.revision}"
        )
    if after.state is RolloutState.COMPLETE:
        return _with_revision(service, after.to_revision, completed_at=command.now, reason="")
    return service


def record_analysis(before: Service, command: c.RecordAnalysis, index: int) -> Service:
    """Returns the service with an analysis result recorded in its rollout."""
    rollout = _require_live(before, command.rollout_id)
    others = tuple(each for each in rollout.analyses if each.name != command.record.name)
    after = replace(rollout, analyses=(*others, command.record), version=index)
    return replace(before, rollouts=(*before.rollouts[:-1], after))


def superseded_by_put(before: Service, command: c.PutService, number: int) -> Service:
    """Records a revision from a manager that predates rollouts, and supersedes any live rollout."""
    retained = _retained_revisions(before)
    template = template_of(command.spec)
    retained[number] = Revision(number=number, template=template, created_at=command.now)
    ended = tuple(
        replace(each, state=RolloutState.SUPERSEDED, ended_at=command.now) if each.live else each
        for each in before.rollouts
    )
    revisions = tuple(retained[each] for each in sorted(retained))
    return replace(before, revisions=revisions, last_revision=number, rollouts=ended)


def _newest_number(service: Service) -> int:
    return max(service.revision, service.last_revision)


def _retained_revisions(service: Service) -> dict[int, Revision]:
    """Returns the retained revisions by number. Before its first rollout, a service has only
    one.
    """
    if service.revisions:
        return {revision.number: revision for revision in service.revisions}
    only = Revision(
        number=service.revision, template=template_of(service.spec), created_at=service.created_at
    )
    return {only.number: only}


def _new_rollout(before: Service, command: c.StartRollout, number: int, index: int) -> Rollout:
    override = command.policy or _inherited_override(before, command)
    policy = override or command.spec.policy
    if command.rollback:
        policy = rollback_policy(policy)
    origin = _last_good(before)
    if number == origin:
        policy = replace(policy, before=None, after=None)
    phase = RolloutPhase.REPLACE if number == origin else first_phase(policy)
    return Rollout(
        id=command.rollout_id,
        from_revision=origin,
        to_revision=number,
        policy=policy,
        policy_overridden=override is not None,
        phase=phase,
        step=1 if phase is RolloutPhase.STEP else 0,
        weight=None if phase is RolloutPhase.REPLACE else 0,
        held_weight=_inherited_hold(before, command) if phase is RolloutPhase.STEP else None,
        started_at=command.now,
        started_by=command.started_by,
        started_because=command.started_because,
        slots_before=command.slots_before,
        rollback=command.rollback,
        progress_at=command.now,
        version=index,
    )


def _inherited_override(before: Service, command: c.StartRollout) -> UpdatePolicy | None:
    """Returns the policy override of a superseded rollout whose image is not yet promoted.

    Without it, rotating a secret during a canary would send all traffic to the unproven image.
    """
    live = before.live_rollout
    if live is None or not live.policy_overridden or live.backwards or live.switched:
        return None
    is_same_image = _keeps_images(before, command)
    return live.policy if is_same_image and command.spec.update == before.spec.update else None


def _inherited_hold(before: Service, command: c.StartRollout) -> int | None:
    """Returns the weight at which a user holds the superseded canary of the same images."""
    live = before.live_rollout
    return live.held_weight if live is not None and _keeps_images(before, command) else None


def _keeps_images(before: Service, command: c.StartRollout) -> bool:
    images = containers.all_images(command.spec)
    return images == containers.all_images(before.spec) and not command.rollback


def rollback_policy(policy: UpdatePolicy) -> UpdatePolicy:
    """Returns the policy for a rollback, which skips approval because its target was healthy
    before.
    """
    canary = policy.strategy is Strategy.CANARY
    return replace(
        policy,
        strategy=Strategy.ROLLING if canary else policy.strategy,
        auto_promote=True,
        smoke=None,
        steps=(),
        analysis=(),
        pin=None,
        before=None,
        after=policy.on_rollback,
    )


def first_phase(policy: UpdatePolicy) -> RolloutPhase:
    """Returns the phase in which a rollout with this policy starts."""
    if policy.strategy is Strategy.BLUE_GREEN:
        return RolloutPhase.SURGE
    if policy.strategy is Strategy.CANARY and policy.steps:
        return RolloutPhase.STEP
    return RolloutPhase.REPLACE


def _last_good(service: Service) -> int:
    """Returns the revision that a rollout starting now would roll back to.

    The target of a superseded rollout counts as good only if it already has all the traffic.
    """
    live = service.live_rollout
    if live is None:
        return service.revision
    return live.to_revision if live.switched else live.from_revision


def _superseded(service: Service, by: Rollout) -> tuple[Rollout, ...]:
    live = service.live_rollout
    if live is None:
        return service.rollouts
    ended = replace(
        live,
        state=RolloutState.SUPERSEDED,
        ended_at=by.started_at,
        reason=f"superseded by {by.id}",
        version=by.version,
    )
    return (*service.rollouts[:-1], ended)


def _pruned(revisions: Iterable[Revision], rollout: Rollout) -> tuple[Revision, ...]:
    """Returns the rollout's two revisions and the newest of the others."""
    by_number = sorted(revisions, key=lambda revision: revision.number)
    needed = (rollout.from_revision, rollout.to_revision)
    others = [each.number for each in by_number if each.number != rollout.to_revision]
    newest = others[-rollout.policy.keep_revisions :]
    return tuple(each for each in by_number if each.number in (*needed, *newest))


def _require_live(service: Service, rollout_id: str) -> Rollout:
    rollout = service.rollout
    if rollout is None or rollout.id != rollout_id:
        raise Rejection(
            "Conflict", f"rollout {rollout_id} is not the latest rollout of {service.spec.name}"
        )
    if not rollout.live:
        raise Rejection(
            "Conflict", f"rollout {rollout_id} has already finished: {rollout.state.value}"
        )
    return rollout


def _revert_spec(service: Service, after: Rollout, command: c.SetRollout, index: int) -> Service:
    """Returns the service with the template of the previous revision restored in its spec."""
    retained = _retained_revisions(service)
    origin = retained.get(after.from_revision)
    if origin is None:
        raise Rejection(
            "FailedPrecondition", f"revision {after.from_revision} is not in the revision history"
        )
    turned = replace(
        service,
        spec=with_template(service.spec, origin.template),
        revision=origin.number,
        version=index,
        updated_at=command.now,
    )
    return _with_revision(turned, after.to_revision, reason=after.reason)


def _with_revision(service: Service, number: int, **values: object) -> Service:
    revisions = tuple(
        replace(each, **values) if each.number == number else each  # type: ignore[arg-type]
        for each in service.revisions
    )
    return replace(service, revisions=revisions)
