"""Finds the problems of services, of their rollouts and of their autoscalers."""

from collections.abc import Iterator
from datetime import datetime

from warren.core.placement import rankings
from warren.core.problems.problem import GRACE, Kind, Problem, Severity, Subject
from warren.core.rollouts import failures
from warren.core.rollouts import views as rollout_views
from warren.core.views import object_views
from warren.model.rollouts import RolloutState
from warren.model.services import Service
from warren.model.tasks import Task, TaskState
from warren.model.views import ServiceStatus
from warren.state import leases, mounts
from warren.state.cluster import ClusterState

CRASH_LOOP_FAILURES = 3
"""The number of failures in a row from which a task is listed even while it runs."""


def find(state: ClusterState, now: datetime) -> Iterator[Problem]:
    """Yields the problems of all services except jobs."""
    for name, service in state.services.items():
        if service.spec.is_job:
            continue
        subject, tasks = Subject(Kind.SERVICE, name), state.tasks_of(name)
        status = object_views.service_status(state, service, tasks)
        if service.removing:
            yield subject.info(status.reason)
            continue
        if service.stopped and status.converged:
            continue
        if not status.converged:
            is_expected = not status.failing and _is_changing(state, service, now)
            found = _unconverged(service, status, tasks, now)
            yield from (each.expected_if(is_expected) for each in found)
        if not status.failing:
            yield from _crash_loop(state, subject, tasks, now)
        yield from _rollout(state, service, tasks, now)
        yield from _autoscaler(subject, service)
        # A ranking is listed once, instead of for each service that follows it.
        of_ranking = rankings.service_warnings(state, service.spec)
        for each in (each for each in status.warnings if each not in of_ranking):
            yield subject.warning(each).expected_if(_is_changing(state, service, now))


def is_starting(state: ClusterState, name: str, now: datetime) -> bool:
    """Returns True if the service has no ready task yet, and no reason to expect a failure."""
    service, tasks = state.services.get(name), state.tasks_of(name)
    if service is None or any(task.ready for task in tasks):
        return False
    status = object_views.service_status(state, service, tasks)
    if status.converged or status.failing:
        return False
    found = _unconverged(service, status, tasks, now)
    return _is_changing(state, service, now) or all(p.severity is Severity.INFO for p in found)


def _is_changing(state: ClusterState, service: Service, now: datetime) -> bool:
    """Returns True during a deployment or maintenance, or while a volume is held or moved."""
    rollout = service.live_rollout
    return (
        now - max(service.updated_at, service.started_at or service.updated_at) < GRACE
        or (rollout is not None and rollout.state is RolloutState.RUNNING)
        or bool(leases.in_maintenance(state, now))
        or any(_waits_for_volume(state, task) for task in state.tasks_of(service.spec.name))
    )


def _waits_for_volume(state: ClusterState, task: Task) -> bool:
    """Returns True for a hold or a move. If that takes long, the volume has its own problem."""
    if task.status.state is not TaskState.PENDING:
        return False
    volumes = (state.volumes.get(mount.source) for mount in mounts.volume_mounts(task.template))
    return any(each and each.hold for each in volumes) or bool(
        mounts.blocking_move(state, task.template)
    )


def _crash_loop(
    state: ClusterState, subject: Subject, tasks: tuple[Task, ...], now: datetime
) -> Iterator[Problem]:
    """Yields a problem until the tasks that keep failing have outlasted their restart window."""
    crashed = (task for task in tasks if task.status.failures >= CRASH_LOOP_FAILURES)
    looping = [task for task in crashed if task.wanted and task.status.exit_code != 0]
    if not looping:
        return
    # Many programs exit until their database is up. They soon run for longer than that took.
    has_settled = all(now - t.status.since > t.status.since - t.created_at for t in looping)
    is_total = len(looping) == sum(task.wanted for task in tasks) and not has_settled
    severity = Severity.CRITICAL if is_total else Severity.WARNING
    message = f"crash loop: {failures.explain(state, looping[0])}"
    yield subject.problem(severity, message).expected_if(has_settled)


def _unconverged(
    service: Service, status: ServiceStatus, tasks: tuple[Task, ...], now: datetime
) -> Iterator[Problem]:
    subject = Subject(Kind.SERVICE, service.spec.name)
    unready = [task for task in tasks if task.wanted and not task.ready and not task.done]
    since = min((task.status.since for task in unready), default=None)
    is_blocked = any(t.status.state is TaskState.PENDING and t.status.message for t in unready)
    is_stuck = status.failing > 0 or is_blocked or (since is not None and now - since > GRACE)
    if is_stuck and not status.running and (status.complete < status.desired or status.failing):
        yield subject.critical(status.reason, since)
    elif is_stuck:
        yield subject.warning(status.reason, since)
    elif service.live_rollout is None:  # The rollout's own entry says more.
        yield subject.info(status.reason, since)


def _rollout(
    state: ClusterState, service: Service, tasks: tuple[Task, ...], now: datetime
) -> Iterator[Problem]:
    rollout = service.rollout
    if rollout is None:
        return
    subject, revision = Subject(Kind.ROLLOUT, service.spec.name), rollout.to_revision
    if not rollout.live:
        if rollout.failed:
            yield subject.warning(f"revision {revision} failed: {rollout.reason}", rollout.ended_at)
        return
    view = rollout_views.view(state, service, tasks, now, rollout)
    progress = f"revision {revision}, {rollout.state.value.replace('_', ' ')}"
    if view.weight is not None:
        progress += f" at {view.weight} % of the traffic"
    detail = view.waiting_for or rollout.reason
    severity = Severity.INFO if rollout.state is RolloutState.RUNNING else Severity.WARNING
    message = f"{progress}: {detail}" if detail else progress
    is_expected = rollout.state is RolloutState.WAITING  # The user has asked to promote it.
    yield subject.problem(severity, message, rollout.started_at).expected_if(is_expected)


def _autoscaler(subject: Subject, service: Service) -> Iterator[Problem]:
    """Yields a warning at the upper bound. A missing metric is one of the service's warnings."""
    policy = service.spec.autoscale
    if policy is not None and policy.min < policy.max <= service.spec.replicas:
        since = service.last_scaling.at if service.last_scaling is not None else None
        yield subject.warning(f"autoscaling is at its maximum of {policy.max} replicas", since)
