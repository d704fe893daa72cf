"""Handles Logs, Exec and StopTask. Logs and Exec go to the workers that run the tasks."""

import logging
from collections.abc import AsyncGenerator, Iterable, Sequence
from contextlib import aclosing
from dataclasses import replace
from datetime import UTC, timedelta

from warren.api import warren_pb2
from warren.core.plans import actions
from warren.core.services import log_sources
from warren.core.services.log_sources import LogSelector
from warren.daemon_log import about_task
from warren.manager.api import log_lines
from warren.manager.api.action_plans import execute_planned
from warren.manager.api.log_reader import LogStreamOpener, not_connected
from warren.manager.api.writes import WriteIntent, WriteOptions
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Sessions
from warren.model import containers, proxies
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound, Unavailable
from warren.model.services import TaskTemplate
from warren.model.tasks import Task, TaskState
from warren.state.cluster import ClusterState
from warren.state.commands import ReplaceTask

logger = logging.getLogger(__name__)

EXEC_TIMEOUT = timedelta(seconds=30)
EXEC_TIMEOUT_MAX = timedelta(hours=1)


class TasksApi:
    """Handles the task RPCs."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions

    async def logs(
        self, request: warren_pb2.LogsRequest, caller: ApiCaller
    ) -> AsyncGenerator[warren_pb2.LogLine, None]:
        """Yields the tasks' log lines, merged by time.

        Without `follow`, a worker that is not connected is an error after the other workers' lines.
        """
        lasts = self._time_left(request.period)
        follow = request.follow and lasts != timedelta()
        state = await self._context.store.barrier()
        selector, tasks = _log_sources(state, request)
        if caller.scope is not None:
            selector = replace(selector, allows=caller.scope.owns)
        reader = LogStreamOpener(self._context, self._sessions, request, tasks, follow=follow)
        streams = reader.open_streams()
        if streams or (follow and not reader.unread_tasks()):
            later = reader.later_streams(selector, state) if follow else None
            merged = log_lines.merged(
                streams, follow=follow, lasts=lasts if follow else None, later=later
            )
            async with aclosing(merged) as lines:
                async for line in lines:
                    yield line
        if missing := reader.unread_tasks():
            raise Unavailable(not_connected(state, missing[0]))

    async def exec(
        self, request: warren_pb2.ExecRequest, caller: ApiCaller
    ) -> warren_pb2.ExecResponse:
        if request.user:
            raise InvalidInput("requires the ExecAsUser method", path="user")
        timeout = exec_timeout(request)
        state = await self._context.store.barrier()
        task, container = running_container(state, exec_target(request))
        session = self._sessions.get(task.node_id)
        if session is None:
            raise Unavailable(f"the worker of {task.name} is not connected")
        # The arguments are not logged, because they may contain a password.
        logger.info(
            "%s runs %s in %s",
            caller.name,
            request.command[0],
            containers.qualified(task.name, container),
            extra=about_task(task.id),
        )
        response = await session.execute(
            containers.qualified(task.id, container), request.command, timeout
        )
        response.task_id = task.id
        return response

    async def stop_task(
        self, request: warren_pb2.StopTaskRequest, caller: ApiCaller
    ) -> warren_pb2.StopTaskResponse:
        """Replaces a task: a new one starts, and the old one stops once the new one is ready."""
        options = WriteOptions(caller=caller, dry_run=request.dry_run)

        def decide(
            state: ClusterState, _: WriteOptions
        ) -> WriteIntent[warren_pb2.StopTaskResponse]:
            task = find_task(state, request.task)
            is_active = task.wanted and not task.leaving
            return WriteIntent(
                command=ReplaceTask(task_id=task.id) if is_active else None,
                version=state.index,
                respond=lambda changed, _: warren_pb2.StopTaskResponse(
                    changed=changed, task_id=task.id
                ),
                summary=f"task {task.name} ({task.id}) stopped",
            )

        return await execute_planned(self._context, options, decide, actions.of_task, request.task)

    def _time_left(self, period: warren_pb2.LogPeriod) -> timedelta | None:
        """Returns how long lines of the period may still arrive, or None if it has no end."""
        if not period.HasField("until"):
            return None
        return max(timedelta(), period.until.ToDatetime(tzinfo=UTC) - self._context.now())


def _log_sources(
    state: ClusterState, request: warren_pb2.LogsRequest
) -> tuple[LogSelector, Sequence[Task]]:
    """Returns the request's selector, and the tasks to start reading from."""
    if request.stack:
        return _stack_log_sources(state, request)
    if not request.task:
        service = state.require_service(request.service)
        templates = (service.spec, *(task.template for task in state.tasks_of(request.service)))
        _require_sidecar(request.service, templates, request.container)
        selector = LogSelector(
            service=request.service, run=request.run, container=request.container
        )
        return selector, log_sources.current(selector.tasks(state))
    task = find_task(state, request.task)
    _require_sidecar(task.name, [task.template], request.container)
    if not task.node_id:
        detail = f": {task.status.message}" if task.status.message else ""
        raise FailedPrecondition(f"{task.name} has not run yet{detail}")
    if request.task == task.id:
        return LogSelector(service=task.service, task_id=task.id), [task]
    selector = LogSelector(
        service=task.service, run=task.run, name=task.name, container=request.container
    )
    running = [each for each in selector.tasks(state) if each.status.state is TaskState.RUNNING]
    return selector, running or [task]


def _stack_log_sources(
    state: ClusterState, request: warren_pb2.LogsRequest
) -> tuple[LogSelector, Sequence[Task]]:
    for name in ("service", "task", "run", "container"):
        if getattr(request, name):
            raise InvalidInput("cannot be combined with stack", path=name)
    selector = LogSelector(stack=request.stack)
    if not (names := selector.services(state)):
        raise NotFound(f"stack {request.stack} has no services")
    return selector, [task for name in names for task in log_sources.current(state.tasks_of(name))]


def exec_timeout(request: warren_pb2.ExecRequest) -> timedelta:
    """Validates the request, and returns the time that its command may take."""
    if not request.command:
        raise InvalidInput("must not be empty", path="command")
    timeout = request.timeout.ToTimedelta() or EXEC_TIMEOUT
    if not timedelta() < timeout <= EXEC_TIMEOUT_MAX:
        raise InvalidInput("must be greater than 0 and at most 1h", path="timeout")
    return timeout


def exec_target(request: warren_pb2.ExecRequest) -> str:
    """Returns the qualified name of the container in which the request's command runs."""
    return containers.qualified(request.task, request.container)


def running_container(state: ClusterState, name: str) -> tuple[Task, str]:
    """Returns the task and the container that a qualified name refers to.

    A sidecar may run while its task does not, so only the node knows whether it is running.
    """
    name, container = containers.split(name)
    if not container:
        return running_task(state, name), container
    found = state.tasks_of(name) if name in state.services else [find_task(state, name)]
    live = [task for task in found if task.node_id and not task.status.state.terminal]
    if not live:
        raise FailedPrecondition(f"no container of {name} is running")
    _require_sidecar(name, [task.template for task in live], container)
    if container == proxies.CONTAINER:
        raise FailedPrecondition(
            f"commands and copies cannot use the proxy of {name}, because it has the host's "
            "programs and controls the task's network; to see its output, run "
            f"warren logs --container {container} {name}"
        )
    task = min(
        (task for task in live if containers.has_sidecar(task.template, container)),
        key=lambda task: (task.status.state is not TaskState.RUNNING, task.slot, task.id),
    )
    return task, container


def _require_sidecar(owner: str, templates: Iterable[TaskTemplate], container: str) -> None:
    if not container:
        return
    names = dict.fromkeys(name for each in templates for name in containers.sidecar_names(each))
    if container not in names:
        known = f"its sidecars are {', '.join(names)}" if names else "it has none"
        raise InvalidInput(f"{owner} has no sidecar {container}: {known}", path="container")


def running_task(state: ClusterState, name: str) -> Task:
    """Returns the running task with this ID or name, or a service's first running task."""
    if name in state.services:
        running = [t for t in state.tasks_of(name) if t.status.state is TaskState.RUNNING]
        if not running:
            raise FailedPrecondition(f"no task of {name} is running")
        return min(running, key=lambda task: (task.slot, task.id))
    task = find_task(state, name)
    if task.status.state is not TaskState.RUNNING:
        detail = f": {task.status.message}" if task.status.message else ""
        raise FailedPrecondition(f"{task.name} is {task.status.state.value}{detail}")
    return task


def find_task(state: ClusterState, name: str) -> Task:
    """Returns a task by ID or by slot name (`web.3`), preferring a running one, then the newest."""
    if name in state.tasks:
        return state.tasks[name]
    found = [task for task in state.tasks_of(name.partition(".")[0]) if task.name == name]
    if not found and name in state.services:
        raise NotFound(f"{name} is a service; specify one of its tasks, such as {name}.1")
    if not found:
        raise NotFound(f"task {name} not found")
    return max(found, key=lambda task: (task.status.state is TaskState.RUNNING, _age(task)))


def _age(task: Task) -> tuple[object, str]:
    return task.created_at, task.id
