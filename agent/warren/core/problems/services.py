"""Finds the problems of services, of their rollouts and of their autoscalers."""

from collections.abc import Iterator
from datetime import datetime

from warren.core.placement import rankings
from warren.core.problems.problem import GRACE, Kind, Problem, Severity, Subject
from warren.core.rollouts import views as rollout_views
from warren.core.views import object_views
from warren.model.rollouts import RolloutState
from warren.model.services import Service
from warren.model.tasks import Task, TaskState
from warren.model.views import ServiceStatus
from warren.state.cluster import ClusterState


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
            yield from _unconverged(service, status, tasks, now)
        yield from _rollout(state, service, tasks, now)
        yield from _autoscaler(subject, service)
        # A ranking is listed once, instead of for each service that follows it.
        of_ranking = rankings.service_warnings(state, service.spec)
        yield from (subject.warning(each) for each in status.warnings if each not in of_ranking)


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
    yield subject.problem(
        severity, f"{progress}: {detail}" if detail else progress, rollout.started_at
    )


def _autoscaler(subject: Subject, service: Service) -> Iterator[Problem]:
    """Yields a warning at the upper bound. A missing metric is one of the service's warnings."""
    policy = service.spec.autoscale
    if policy is not None and policy.min < policy.max <= service.spec.replicas:
        since = service.last_scaling.at if service.last_scaling is not None else None
        yield subject.warning(f"autoscaling is at its maximum of {policy.max} replicas", since)
