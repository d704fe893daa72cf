"""Builds the commands with which a user stops and starts services.

They only set `Service.stopped`. The order of the tasks follows from `placement/dependencies.py`, so
it also holds if the client or the leader fails.
"""

from collections.abc import Iterator
from datetime import datetime

from warren.core.jobs import runs
from warren.core.services import restarts
from warren.model.errors import FailedPrecondition
from warren.model.jobs import RunState
from warren.model.services import Service
from warren.state.apply import services as apply_services
from warren.state.cluster import ClusterState
from warren.state.commands import Command, StartService, StopService


def stop(state: ClusterState, service: Service, now: datetime) -> Iterator[Command]:
    """Yields the commands that stop a service, and that cancel the runs of a job."""
    if reason := apply_services.stop_refusal(service):
        raise FailedPrecondition(reason)
    if not service.stopped:
        yield StopService(name=service.spec.name)
    for run in service.live_runs:
        tasks = [task for task in state.tasks_of(service.spec.name) if task.run == run.number]
        progress, reason = runs.progress_of(tasks), "the job was stopped"
        yield runs.finish_run(service, run, progress, RunState.CANCELLED, reason, now)


def start(state: ClusterState, service: Service, now: datetime) -> Iterator[Command]:
    """Yields the commands that start a stopped service, or the tasks of it that have exited."""
    if service.stopped:
        yield StartService(name=service.spec.name, now=now)
    elif not service.spec.is_job:
        yield from restarts.retry_exited(state, service)
