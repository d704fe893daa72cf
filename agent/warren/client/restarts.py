"""Restarts a service by replacing its tasks one at a time, so that it stays available."""

import time
from collections.abc import Callable
from datetime import timedelta

from warren.client import waits, watching
from warren.client.answers import ServiceRestarted
from warren.client.client import Client
from warren.client.dry_run import plan_warnings
from warren.client.waits import ServiceWaitFailed
from warren.model.errors import FailedPrecondition, InvalidInput, Unsupported
from warren.model.tasks import DesiredState, Task, TaskState
from warren.model.views import ServiceView

Progress = Callable[[ServiceView], None]


def restart(
    client: Client,
    name: str,
    *,
    timeout: timedelta,
    on_progress: Progress | None = None,
    on_warning: Callable[[str], None] = lambda _: None,
) -> ServiceView:
    """Replaces the service's current tasks and waits until it has converged.

    Raises ServiceWaitFailed if the replacements keep failing or `timeout` expires. Tasks that have
    not been replaced by then keep running, and the leader continues once the replacement is ready.
    """
    deadline = time.monotonic() + timeout.total_seconds()
    try:
        for warning in plan_warnings(request(client, name).plan):
            on_warning(warning)
    except Unsupported:
        _replace_tasks(client, name, deadline, on_progress)
    return waits.wait_service(client, name, timeout=_time_left(deadline), on_progress=on_progress)


def request(
    client: Client, name: str, *, expected_version: int = 0, dry_run: bool = False
) -> ServiceRestarted:
    """Requests a restart. Raises FailedPrecondition if an older leader ignores an exited task."""
    exited = {task.id: task for task in exited_tasks(client.get_service(name))}
    result = client.restart_service(name, expected_version=expected_version, dry_run=dry_run)
    if exited and not dry_run:
        exited = {t.id: t for t in exited_tasks(client.get_service(name)) if t.id in exited}
    if exited and not (dry_run and result.changed):
        raise _not_started(next(iter(exited.values())))
    return result


def exited_tasks(view: ServiceView) -> list[Task]:
    """Returns the tasks that have left their slot empty, because they are not restarted."""
    spec = view.service.spec
    if spec.is_job:
        return []
    taken = {task.slot for task in view.tasks if task.wanted}
    return [
        task
        for task in view.tasks
        if task.desired is DesiredState.RUNNING
        and task.status.state in (TaskState.COMPLETE, TaskState.FAILED)
        and task.revision == view.service.revision
        and task.slot not in taken
        and (spec.is_global or task.slot <= spec.replicas)
    ]


def _not_started(task: Task) -> FailedPrecondition:
    return FailedPrecondition(
        f"{task.name} has exited, and managers of an older release cannot start it; upgrade them, "
        f"or scale {task.service} to 0 and back"
    )


def _replace_tasks(
    client: Client, name: str, deadline: float, on_progress: Progress | None
) -> None:
    """Replaces the tasks from the client, for a cluster whose managers cannot do it yet."""
    view = client.get_service(name)
    if view.service.spec.is_job:
        raise InvalidInput(f"{name} is a job: start a run with warren job run {name}")
    if exited := exited_tasks(view):
        raise _not_started(exited[0])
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
