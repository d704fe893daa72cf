"""Follows what a rollout waits for, through `depends_on` and hook jobs.

A rollout has no deadline while it waits for something that is making progress, or that has a
deadline of its own. It fails at once if the chain of waits leads back to it.
"""

from collections.abc import Sequence

from warren.core.placement import dependencies, loads
from warren.model.rollouts import RolloutState, UpdateJob
from warren.model.services import Service
from warren.state.cluster import ClusterState


def chain(state: ClusterState, first: str) -> list[Service]:
    """Returns the named service, the one that it waits for, and so on, each at most once."""
    found: dict[str, Service] = {}
    name = first
    while name in state.services and name not in found:
        found[name] = state.services[name]
        name = _awaited(state, found[name])
    return list(found.values())


def cycle_reason(name: str, awaited: Sequence[Service]) -> str:
    """Returns why the named service's rollout can never continue, or "" if it can."""
    names = [each.spec.name for each in awaited]
    if name not in names:
        return ""
    cycle = " waits for ".join((name, *names[: names.index(name) + 1]))
    return f"{cycle}: update these services one at a time, or remove one of the dependencies"


def is_in_progress(state: ClusterState, awaited: Sequence[Service]) -> bool:
    """Returns whether the chain has a rollout, or a run that is not stuck without a node."""
    for service in awaited:
        if service.live_rollout is not None:
            return True
        tasks = [t for t in state.tasks_of(service.spec.name) if t.run and t.wanted]
        is_stuck = bool(tasks) and all(loads.is_pending(t) and t.status.message for t in tasks)
        if service.live_runs and not is_stuck:
            return True
    return False


def _awaited(state: ClusterState, service: Service) -> str:
    """Returns the name of the service or job that this one waits for now, or ""."""
    rollout = service.live_rollout
    if rollout is not None and rollout.state in (RolloutState.PAUSED, RolloutState.WAITING):
        return ""
    if dependencies.is_waiting(state, service) and (
        unmet := dependencies.unmet(state, service.spec)
    ):
        return unmet[0].service
    hook: UpdateJob | None = None
    if rollout is not None and rollout.prepares:
        hook = rollout.policy.before
    elif rollout is not None and (rollout.ending or rollout.job_run):
        hook = rollout.policy.on_rollback if rollout.backwards else rollout.policy.after
    return hook.job if hook is not None else ""
