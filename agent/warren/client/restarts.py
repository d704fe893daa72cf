"""Restarts a service by replacing its tasks one at a time, so that it stays available."""

import time
from collections.abc import Callable
from datetime import timedelta

from warren.client import waits, watching
from warren.client.client import Client
from warren.client.waits import ServiceWaitFailed
from warren.model.errors import InvalidInput, Unsupported
from warren.model.views import ServiceView

Progress = Callable[[ServiceView], None]


def restart(
    client: Client, name: str, *, timeout: timedelta, on_progress: Progress | None = None
) -> ServiceView:
    """Replaces the service's current tasks and waits until it has converged.

    Raises ServiceWaitFailed if the replacements keep failing or `timeout` expires. Tasks that have
    not been replaced by then keep running, and the leader continues once the replacement is ready.
    """
    deadline = time.monotonic() + timeout.total_seconds()
    try:
        client.restart_service(name)
    except Unsupported:
        _replace_tasks(client, name, deadline, on_progress)
    return waits.wait_service(client, name, timeout=_time_left(deadline), on_progress=on_progress)


def _replace_tasks(
    client: Client, name: str, deadline: float, on_progress: Progress | None
) -> None:
    """Replaces the tasks from the client, for a cluster whose managers cannot do it yet."""
    view = client.get_service(name)
    if view.service.spec.is_job:
        raise InvalidInput(f"{name} is a job: start a run with warren job run {name}")
    for task in view.tasks:
        if task.wanted:
            client.stop_task(task.id)
            _wait_replaced(client, name, task.id, _time_left(deadline), on_progress)


def _time_left(deadline: float) -> timedelta:
    return timedelta(seconds=max(0.0, deadline - time.monotonic()))


def _wait_replaced(
    client: Client, name: str, task_id: str, timeout: timedelta, on_progress: Progress | None
) -> None:
    def failure(error: str, last: ServiceView | None) -> ServiceWaitFailed:
        reason = error or (last.status.reason if last is not None else "")
        return ServiceWaitFailed(f"{name}: task {task_id} was not replaced in time: {reason}", last)

    for view in watching.watch(
        lambda _, seconds: client.watch_service(name, timeout=seconds),
        lambda view: not view.service.removing,
        failure,
        timeout=timeout,
    ):
        if on_progress is not None:
            on_progress(view)
        if waits.has_failed(view):
            raise failure("", view)
        if view.status.converged and not any(
            task.id == task_id and task.wanted for task in view.tasks
        ):
            return
