"""Simulates workers for an in-memory manager. Tasks have no containers.

A task's image name selects its behavior: `fails` exits immediately, `hangs` never finishes pulling,
`completes` succeeds, and any other runs and writes log lines periodically. Proxies report the calls
in `CALLS`.
"""

import asyncio
import itertools
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta

from warren.api import convert, warren_pb2
from warren.core.assignments.assignment_deltas import apply_delta
from warren.core.traffic import call_counts
from warren.model.assignments import Assignment, AssignmentDelta
from warren.model.links import BorderReport, BorderTable, LinkReport
from warren.model.nodes import NodeRole
from warren.model.proxy_stats import CallCounts, OutboundStats, ProxyStats
from warren.model.tasks import DesiredState, Task, TaskState, TaskStatus
from warren.state import commands
from warren.testing.builders import a_mesh_key, a_node

from tests.browser import usage_scene
from tests.unit.manager.manager_kit import RunningManager, ScriptedWorker

HEARTBEAT = 1.0
BETWEEN_LINES = 0.2
BETWEEN_SESSIONS = 0.2
CALLS = {
    "storefront": (("catalog", 8080, 120, 0), ("checkout", 9090, 18, 0)),
    "checkout": (("catalog", 8080, 9, 0), ("payments", 8080, 20, 1), ("postgres", 5432, 0, 0)),
    "catalog": (("postgres", 5432, 1, 0),),
}
"""The callee, port, calls and failures that each proxy of a service counts in one second."""


class Host:
    """A simulated worker that reconnects whenever its session ends."""

    def __init__(self, manager: RunningManager, node_id: str, words: str) -> None:
        self._manager = manager
        self._node = manager.context.store.state.nodes[node_id]
        self._words = words
        self._assignment: Assignment | None = None
        self._told: dict[str, TaskStatus] = {}
        self._writers: dict[int, asyncio.Task[None]] = {}

    async def run(self) -> None:
        """Runs until it is canceled."""
        while True:
            self._told = {}
            self._worker = ScriptedWorker(self._manager, self._node.id)
            description = replace(self._node.description, warren="0.2.0", cpus=4.0)
            hello = warren_pb2.Hello(description=convert.to_message(description))
            hello.keeps_usage_history = hello.guards = True
            self._worker.say(hello=hello)
            doing = [asyncio.create_task(each) for each in (self._beat(), self._listen())]
            try:
                await asyncio.wait((self._worker.session,))
            finally:
                for each in (*doing, *self._writers.values(), self._worker.session):
                    each.cancel()
                await asyncio.gather(*doing, self._worker.session, return_exceptions=True)
            await asyncio.sleep(BETWEEN_SESSIONS)

    async def _beat(self) -> None:
        while True:
            self._worker.say(heartbeat=warren_pb2.Heartbeat())
            await asyncio.sleep(HEARTBEAT)

    async def _listen(self) -> None:
        while True:
            message = await self._worker.hears()
            match message.WhichOneof("message"):
                case "assignment":
                    self._report(convert.from_message(message.assignment, Assignment))
                case "delta":
                    assert self._assignment is not None, "a whole one comes first"
                    delta = convert.from_message(message.delta, AssignmentDelta)
                    self._report(apply_delta(self._assignment, delta))
                case "logs":
                    number = message.logs.request_id
                    self._writers[number] = asyncio.create_task(self._write(message.logs))
                case "measure_calls":
                    self._worker.say(calls=self._calls(message.measure_calls))
                case "read_samples":
                    self._worker.say(samples=self._samples(message.read_samples))
                case "images":
                    number = message.images.request_id
                    self._worker.say(images=warren_pb2.ImagesAnswer(request_id=number))
                case "examine_image":
                    number = message.examine_image.request_id
                    self._worker.say(image_examined=warren_pb2.ImageExamined(request_id=number))
                case "cancel":
                    if writer := self._writers.pop(message.cancel.request_id, None):
                        writer.cancel()

    def _report(self, assignment: Assignment) -> None:
        self._assignment = assignment
        found = {task.id: self._fate(task) for task in assignment.tasks}
        news = {key: status for key, status in found.items() if self._told.get(key) != status}
        self._told = found
        reports = [
            warren_pb2.TaskReport(task_id=key, status=convert.to_message(status))
            for key, status in news.items()
        ]
        if reports:
            self._worker.say(status=warren_pb2.StatusReport(tasks=reports))
        if assignment.border is not None:
            self._worker.say(border=convert.to_message(_border_report(assignment.border)))
        self._worker.say(carried=warren_pb2.Carried(index=assignment.index))

    def _calls(self, command: warren_pb2.CallsCommand) -> warren_pb2.CallsAnswer:
        assert self._assignment is not None
        tasks = {t.id: t.service for t in self._assignment.tasks if t.service in command.services}
        before, after = (
            {task_id: _stats(service, seconds) for task_id, service in tasks.items()}
            for seconds in (0, 1)
        )
        calls = convert.to_message(call_counts.between(before, after, tasks, 1))
        return warren_pb2.CallsAnswer(request_id=command.request_id, calls=calls)

    def _samples(self, command: warren_pb2.SamplesCommand) -> warren_pb2.SamplesAnswer:
        if self._assignment is None:
            return warren_pb2.SamplesAnswer(request_id=command.request_id, error="it is starting")
        samples = convert.to_message(usage_scene.samples(self._assignment, command.keys))
        return warren_pb2.SamplesAnswer(request_id=command.request_id, samples=samples)

    def _fate(self, task: Task) -> TaskStatus:
        if task.desired is not DesiredState.RUNNING:
            return TaskStatus(state=TaskState.STOPPED, since=task.created_at)
        if "fails" in task.template.image:
            return TaskStatus(
                state=TaskState.RESTARTING,
                since=task.created_at,
                failures=3,
                exit_code=1,
                last_log=f"KeyError: DATABASE_URL {self._words}",
            )
        if "completes" in task.template.image:
            return TaskStatus(state=TaskState.COMPLETE, since=task.created_at, exit_code=0)
        if "hangs" in task.template.image:
            message = f"pulling the image {self._words}"
            return TaskStatus(state=TaskState.PREPARING, since=task.created_at, message=message)
        address = f"10.88.1.{task.slot % 250 + 1}"
        return TaskStatus(state=TaskState.RUNNING, since=task.created_at, address=address)

    async def _write(self, asked: warren_pb2.LogsCommand) -> None:
        """Sends ten log lines per task, and then one at a time if the client follows the log."""
        # The stopped tasks of the aborted rollout never started, so they have no output.
        live = {key for key, status in self._told.items() if not status.state.terminal}
        for number in itertools.count(1):
            lines = [
                warren_pb2.LogLine(
                    task_id=task_id,
                    line=f"GET /item/{number} 200 {self._words}".encode(),
                    stderr=number % 7 == 0,
                )
                for task_id in asked.task_ids
                if task_id in live
            ]
            for line in lines:
                line.time.FromDatetime(datetime.now(UTC))
            ends = number == 10 and not asked.follow
            chunk = warren_pb2.LogChunk(request_id=asked.request_id, lines=lines, end=ends)
            self._worker.say(logs=chunk)
            if ends:
                return
            if number >= 10:
                await asyncio.sleep(BETWEEN_LINES)


def _border_report(table: BorderTable) -> BorderReport:
    """Reports only the first link as up."""
    links = tuple(
        LinkReport(block=link.block, up=not number, round_trip=timedelta(milliseconds=12.5))
        for number, link in enumerate(table.links)
    )
    return BorderReport(public_key=a_mesh_key("border"), links=links)


def _stats(service: str, seconds: int) -> ProxyStats:
    """Returns the counters of a proxy at that time. A callee with failures has an ejected task."""
    outbound = []
    for callee, port, rate, failures in CALLS.get(service, ()):
        calls, failed = rate * seconds, failures * seconds
        buckets = (0, calls // 2, calls - calls // 2 - 2 * failed, 0, 0, 0, 2 * failed)
        counts = CallCounts(
            calls=calls,
            failures=failed,
            retries=2 * failed,
            latency_buckets=() if port == 5432 else buckets,
        )
        ejected = ("10.88.1.3",) if failures else ()
        outbound.append(
            OutboundStats(callee=callee, port=port, counts=counts, active=2, ejected=ejected)
        )
    return ProxyStats(outbound=tuple(outbound))


@asynccontextmanager
async def hosts(manager: RunningManager, count: int, words: str = "") -> AsyncIterator[None]:
    """Runs `count` workers in addition to the manager's own. All task messages contain `words`."""
    store = manager.context.store
    for number in range(2, count + 2):
        node = a_node(
            f"w{number}", number=number, roles=(NodeRole.WORKER,), labels={"zone": words or "north"}
        )
        now = datetime.now(UTC)
        node = replace(node, joined_at=now, status=replace(node.status, since=now))
        await store.propose(commands.AddNode(node=node))
    every = [Host(manager, node_id, words) for node_id in store.state.nodes]
    running = [asyncio.create_task(host.run()) for host in every]
    try:
        yield
    finally:
        for each in running:
            each.cancel()
        await asyncio.gather(*running, return_exceptions=True)
