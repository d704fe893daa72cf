"""Opens the workers' log streams for one request, and keeps them in step with the tasks.

While a request follows logs, tasks come and go, and workers reconnect. A new task is read from its
first line. A broken stream resumes after the last line that it delivered.
"""

import time
from collections import defaultdict
from collections.abc import AsyncGenerator, Iterable, Sequence
from contextlib import aclosing
from dataclasses import dataclass

from warren.api import warren_pb2
from warren.core.services.log_sources import LogSelector
from warren.manager.api import watches
from warren.manager.api.log_lines import Lines
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Session, Sessions
from warren.model.errors import Unavailable
from warren.model.tasks import Task
from warren.state.cluster import ClusterState
from warren.store.watch import wait_any_newer

POLL_INTERVAL = 1.0
"""The seconds between checks for a reconnected worker, which does not change the state."""


@dataclass(slots=True)
class _Position:
    """The position up to which a task's log has been delivered."""

    task: Task
    tail: int
    time: int = 0
    """The newest line's time in nanoseconds, or 0 before the first line."""
    count: int = 0
    """The number of delivered lines that have that time."""

    def advance(self, line: warren_pb2.LogLine) -> None:
        moment = line.time.ToNanoseconds()
        if moment >= self.time:
            self.time, self.count = moment, self.count + 1 if moment == self.time else 1


class LogStreamOpener:
    """Tracks the tasks of one request, and which of them have a stream."""

    def __init__(
        self,
        context: ManagerContext,
        sessions: Sessions,
        request: warren_pb2.LogsRequest,
        tasks: Iterable[Task],
        *,
        follow: bool,
    ) -> None:
        self._context = context
        self._sessions = sessions
        self._period = request.period
        self._container = request.container
        self._follow = follow
        self._unread = [_Position(task, request.tail) for task in tasks]
        self._wants_notices = request.notices

    def unread_tasks(self) -> Sequence[Task]:
        """Returns the tasks that have no stream, because their worker is not connected."""
        return [position.task for position in self._unread]

    def open_streams(self) -> list[Lines]:
        """Returns streams for the tasks that have none and whose worker is connected."""
        groups: defaultdict[tuple[Session, int, int], list[_Position]] = defaultdict(list)
        unread, self._unread = self._unread, []
        for position in unread:
            session = self._sessions.get(position.task.node_id)
            if session is None:
                self._unread.append(position)
            else:
                groups[session, position.tail, position.time].append(position)
        return [self._stream(session, group) for (session, _, _), group in groups.items()]

    async def later_streams(
        self, selector: LogSelector, state: ClusterState
    ) -> AsyncGenerator[Lines, None]:
        """Yields streams for new tasks and reconnected workers, until no more can appear."""
        changes = self._context.store.changes
        known = {task.id for task in selector.tasks(state)}
        noticed: set[str] = set()
        while True:
            self._context.require_leadership()
            began, seen, state = time.thread_time(), changes.count, self._context.store.state
            tasks = selector.tasks(state)
            self._unread += [_Position(task, 0) for task in tasks if task.id not in known]
            self._unread = [each for each in self._unread if each.task.id in state.tasks]
            known = {task.id for task in tasks}
            spent = time.thread_time() - began
            for stream in self.open_streams():
                yield stream
            if selector.is_finished(state) and self._have_ended(known):
                return
            disconnected = {task.node_id: task for task in self.unread_tasks()}
            if self._wants_notices and (new := sorted(disconnected.keys() - noticed)):
                yield _notices([not_connected(state, disconnected[node_id]) for node_id in new])
            noticed = set(disconnected)
            await watches.throttle(spent)
            await wait_any_newer((changes, seen), timeout=POLL_INTERVAL)

    async def _stream(self, session: Session, group: Sequence[_Position]) -> Lines:
        positions = {position.task.id: position for position in group}
        since, period = group[0].time, warren_pb2.LogPeriod()
        period.CopyFrom(self._period)
        if since:
            period.since.FromNanoseconds(since)
        delivered = {task_id: position.count for task_id, position in positions.items()}
        lines = session.logs(
            list(positions),
            follow=self._follow,
            tail=0 if since else group[0].tail,
            period=period,
            container=self._container,
            have_ended=lambda: self._follow and self._have_ended(positions),
        )
        try:
            async with aclosing(lines):
                async for line in lines:
                    if position := positions.get(line.task_id):
                        if since and _is_repeated(line, since, delivered):
                            continue
                        position.advance(line)
                        line.revision = position.task.revision
                    yield line
        except Unavailable:
            if not self._follow:
                raise
            self._unread += group

    def _have_ended(self, task_ids: Iterable[str]) -> bool:
        tasks = self._context.store.state.tasks
        return all(each not in tasks or tasks[each].status.state.terminal for each in task_ids)


def not_connected(state: ClusterState, task: Task) -> str:
    """Returns a message that explains why a task's log cannot be read."""
    node = state.nodes.get(task.node_id)
    where = node.spec.name if node is not None else task.node_id
    return f"logs of {task.name} are on {where}, which is not connected"


async def _notices(texts: Iterable[str]) -> Lines:
    for text in texts:
        yield warren_pb2.LogLine(notice=text)


def _is_repeated(line: warren_pb2.LogLine, since: int, delivered: dict[str, int]) -> bool:
    """Returns whether a resumed stream repeats this line. Older workers repeat the whole log."""
    moment = line.time.ToNanoseconds()
    if moment == since and delivered[line.task_id]:
        delivered[line.task_id] -= 1
        return True
    return moment < since
