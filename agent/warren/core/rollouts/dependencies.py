"""Holds a rollout at its start until the service's `depends_on` is met. `rollout.py` calls this.

A dependency that is updated at the same time therefore goes first. If that update is rolled back,
this one fails before it has changed a task, because its new revision may need the other.
"""

from collections.abc import Iterator

from warren.core.base import imported_files
from warren.core.placement import dependencies
from warren.core.rollouts import waits
from warren.core.rollouts.contexts import RolloutContext, RolloutStep
from warren.model.rollouts import Rollout
from warren.model.services import Service


def failure_reason(context: RolloutContext) -> str:
    """Returns which dependency was rolled back while the rollout waited for it, or ""."""
    if not _applies(context):
        return ""
    since = context.rollout.resumed_at or context.rollout.started_at
    for name, other in _rollouts(context):
        if other.backwards and (other.ended_at is None or other.ended_at > since):
            return f"its dependency {name} was rolled back: {other.reason}"
    return ""


def cycle_reason(context: RolloutContext) -> str:
    """Returns how the rollout waits for itself through a dependency, or ""."""
    return waits.cycle_reason(context.service.spec.name, _awaited(context))


def wait(context: RolloutContext) -> RolloutStep | None:
    """Returns the step that waits for a dependency, or None if the rollout may go on."""
    awaited = imported_files.waiting_reason(context.state, context.service.spec)
    if awaited and dependencies.is_at_start(context.rollout, context.tasks):
        return RolloutStep(rollout=context.rollout, waits_for=awaited, stalls=True)
    reason = _applies(context) and dependencies.waiting_reason(context.state, context.service.spec)
    if not reason:
        return None
    is_busy = waits.is_in_progress(context.state, _awaited(context))
    return RolloutStep(rollout=context.rollout, waits_for=reason, stalls=not is_busy)


def _awaited(context: RolloutContext) -> list[Service]:
    found = _applies(context) and dependencies.unmet(context.state, context.service.spec)
    return waits.chain(context.state, found[0].service) if found else []


def _applies(context: RolloutContext) -> bool:
    has_dependencies = bool(context.service.spec.depends_on)
    return has_dependencies and dependencies.is_at_start(context.rollout, context.tasks)


def _rollouts(context: RolloutContext) -> Iterator[tuple[str, Rollout]]:
    for dependency in context.service.spec.depends_on:
        other = context.state.services.get(dependency.service)
        if other is not None and other.rollout is not None:
            yield dependency.service, other.rollout
