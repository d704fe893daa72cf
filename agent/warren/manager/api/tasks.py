"""Control, tasks: Logs, Exec, Stop. Finds the tasks, asks the workers that have them."""

import logging
from collections import defaultdict
from collections.abc import AsyncGenerator, Iterable
from contextlib import aclosing
from datetime import UTC, timedelta

from warren.api import warren_pb2
from warren.manager.api import log_lines
from warren.manager.api.changing import Intent, WriteOptions, carry_out
from warren.manager.authorization import Caller
from warren.manager.cluster import ManagerContext
from warren.manager.workers.sessions import Session, Sessions
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound, Unavailable
from warren.model.tasks import Task, TaskState
from warren.state.cluster import ClusterState
from warren.state.commands import ReplaceTask

logger = logging.getLogger(__name__)

EXEC_TIMEOUT = timedelta(seconds=30)
EXEC_TIMEOUT_MAX = timedelta(hours=1)


class TasksApi:
    """Handlers; the names are those of the RPCs."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions

    async def logs(
        self, request: warren_pb2.LogsRequest, caller: Caller
    ) -> AsyncGenerator[warren_pb2.LogLine, None]:
        """Lines of the tasks as they come, several workers' by time.

        What a worker that is away would have said is missed last, as an error.
        """
        lasts = self._time_left(request.period)
        follow = request.follow and lasts != timedelta()
        state = await self._context.store.barrier()
        tasks = _tasks_of_request(state, request)
        sessions, missing = self._by_session(tasks)
        if sessions:
            streams = [
                session.logs(
                    [task.id for task in found],
                    follow=follow,
                    tail=request.tail,
                    period=request.period,
                )
                for session, found in sessions.items()
            ]
            merged = log_lines.merged(streams, follow=follow, lasts=lasts if follow else None)
            async with aclosing(merged) as lines:
                async for line in lines:
                    yield line
        if missing:
            node = state.nodes.get(missing[0].node_id)
            where = node.spec.name if node is not None else missing[0].node_id
            raise Unavailable(f"logs of {missing[0].name} are on {where}, which is not connected")

    async def exec(
        self, request: warren_pb2.ExecRequest, caller: Caller
    ) -> warren_pb2.ExecResponse:
        if request.user:
            raise InvalidInput("requires the method ExecAsUser", path="user")
        timeout = exec_timeout(request)
        task = running_task(await self._context.store.barrier(), request.task)
        session = self._sessions.get(task.node_id)
        if session is None:
            raise Unavailable(f"the worker of {task.name} is not connected")
        # Not its arguments: there may be a password in them.
        logger.info("%s runs %s in %s", caller.name, request.command[0], task.name)
        response = await session.execute(task.id, request.command, timeout)
        response.task_id = task.id
        return response

    async def stop_task(
        self, request: warren_pb2.StopTaskRequest, caller: Caller
    ) -> warren_pb2.StopTaskResponse:
        """Its service has as many tasks as before: another comes, and the task goes when that one
        is ready."""
        options = WriteOptions(caller=caller, dry_run=request.dry_run)

        def decide(state: ClusterState, _: WriteOptions) -> Intent[warren_pb2.StopTaskResponse]:
            task = _named(state, request.task)
            stays = task.wanted and not task.leaving
            return Intent(
                command=ReplaceTask(task_id=task.id) if stays else None,
                version=state.index,
                answer=lambda changed, _: warren_pb2.StopTaskResponse(
                    changed=changed, task_id=task.id
                ),
                summary=f"task {task.name} ({task.id}) stopped",
            )

        return await carry_out(self._context, options, decide)

    def _time_left(self, period: warren_pb2.LogPeriod) -> timedelta | None:
        """In which lines of the period may still come; None: for ever."""
        if not period.HasField("until"):
            return None
        return max(timedelta(), period.until.ToDatetime(tzinfo=UTC) - self._context.now())

    def _by_session(self, tasks: Iterable[Task]) -> tuple[dict[Session, list[Task]], list[Task]]:
        """Tasks by the session of their node, and those whose node has none."""
        found: defaultdict[Session, list[Task]] = defaultdict(list)
        missing = []
        for task in tasks:
            session = self._sessions.get(task.node_id)
            if session is None:
                missing.append(task)
            else:
                found[session].append(task)
        return found, missing


def _tasks_of_request(state: ClusterState, request: warren_pb2.LogsRequest) -> list[Task]:
    """Those that have, or had, a node. Of a service: the newest of each slot; of a job:
    those of the run that is asked for, or of the newest that had any."""
    if request.task:
        task = _named(state, request.task)
        if not task.node_id:
            why = f": {task.status.message}" if task.status.message else ""
            raise FailedPrecondition(f"{task.name} has not run yet{why}")
        return [task]
    state.require_service(request.service)
    placed = [task for task in state.tasks_of(request.service) if task.node_id]
    run = request.run or max((task.run for task in placed), default=0)
    newest = {task.slot: task for task in sorted(placed, key=_age) if task.run == run}
    return [newest[slot] for slot in sorted(newest)]


def exec_timeout(request: warren_pb2.ExecRequest) -> timedelta:
    """Validates the request, and returns the time that its command may take."""
    if not request.command:
        raise InvalidInput("must not be empty", path="command")
    timeout = request.timeout.ToTimedelta() or EXEC_TIMEOUT
    if not timedelta() < timeout <= EXEC_TIMEOUT_MAX:
        raise InvalidInput("must be at most an hour", path="timeout")
    return timeout


def running_task(state: ClusterState, name: str) -> Task:
    """A running task by its id or name, or the first one of a service."""
    if name in state.services:
        running = [t for t in state.tasks_of(name) if t.status.state is TaskState.RUNNING]
        if not running:
            raise FailedPrecondition(f"no task of {name} is running")
        return min(running, key=lambda task: (task.slot, task.id))
    task = _named(state, name)
    if task.status.state is not TaskState.RUNNING:
        why = f": {task.status.message}" if task.status.message else ""
        raise FailedPrecondition(f"{task.name} is {task.status.state.value}{why}")
    return task


def _named(state: ClusterState, name: str) -> Task:
    """By id, or the task of a slot by its name `web.3`: a running one before the newest."""
    if name in state.tasks:
        return state.tasks[name]
    found = [task for task in state.tasks.values() if task.name == name]
    if not found and name in state.services:
        raise NotFound(f"{name} is a service: name one of its tasks, such as {name}.1")
    if not found:
        raise NotFound(f"there is no task {name}")
    return max(found, key=lambda task: (task.status.state is TaskState.RUNNING, _age(task)))


def _age(task: Task) -> tuple[object, str]:
    return task.created_at, task.id
