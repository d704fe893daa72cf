"""Tests which tasks' logs are read, and how following continues as tasks and workers change."""

import asyncio
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest
from warren.api import convert, warren_pb2
from warren.manager.api.tasks import TasksApi
from warren.manager.authorization import ROOT
from warren.manager.workers.sessions import Session, Sessions
from warren.model.errors import InvalidInput, NotFound, Unavailable
from warren.model.jobs import RunState
from warren.model.tasks import TaskState
from warren.testing.builders import a_job, a_node, a_run, a_run_task, a_service, a_task, at

from tests.unit.manager.manager_kit import a_cluster_state, a_kit, outgoing
from tests.unit.worker.virtual_time import in_virtual_time

OLD = a_task(1, "w1", id="old")
NEW = a_task(1, "w2", id="new", revision=2, created_at=at(5))


class LogsCall:
    """A single Logs call, together with the worker side of its sessions."""

    def __init__(self, kit):
        self.kit, self.sessions, self.lines = kit, Sessions(), []
        for name in ("w1", "w2"):
            self.connect(name)

    def connect(self, name):
        self.sessions.add(Session(name, name))

    def disconnect(self, name):
        session = self.sessions.get(name)
        self.sessions.remove(session)
        session.end()

    async def read(self, request):
        async for line in TasksApi(self.kit.context, self.sessions).logs(request, ROOT):
            self.lines.append(line.notice or (line.line.decode(), line.revision))

    async def asked(self, node):
        async with asyncio.timeout(10):
            return (await outgoing(self.sessions.get(node))).logs

    async def write(self, node, command, *lines):
        """Sends lines for the command's first task. Each line is a pair of a second and a text."""
        chunk = warren_pb2.LogChunk(end=not command.follow)
        for second, text in lines:
            chunk.lines.add(task_id=command.task_ids[0], line=text.encode(), time=at(second))
        await self.sessions.get(node).deliver(command.request_id, chunk)
        await asyncio.sleep(1)  # This sleeps in virtual time.

    def become(self, services, *tasks):
        state = replace(a_state(services, tasks), index=self.kit.state.index + 1)
        self.kit.log._machine.restore(convert.to_message(state).SerializeToString())


def a_state(services, tasks):
    return a_cluster_state(nodes=[a_node("w1"), a_node("w2")], services=services, tasks=tasks)


def ended(task):
    return replace(task, status=replace(task.status, state=TaskState.STOPPED))


@asynccontextmanager
async def reading(services, *tasks, **request):
    """Starts a Logs call. Leaving the block waits for the call to finish on its own."""
    async with a_kit(a_state(services, tasks)) as kit:
        made = LogsCall(kit)
        call = asyncio.create_task(made.read(warren_pb2.LogsRequest(**request)))
        yield made
        await asyncio.wait_for(call, 30)


@pytest.mark.parametrize("source", [{"service": "web"}, {"task": "web.1"}])
@in_virtual_time
async def test_a_canary_and_the_task_beside_it_are_both_read(source):
    async with reading([a_service()], OLD, NEW, **source) as logs:
        await logs.write("w1", await logs.asked("w1"), (1, "a"))
        await logs.write("w2", await logs.asked("w2"), (2, "b"))

    assert logs.lines == [("a", 1), ("b", 2)]


@pytest.mark.parametrize("source", [{"service": "web"}, {"task": "web.1"}])
@in_virtual_time
async def test_following_continues_over_a_rollout_and_ends_with_the_service(source):
    async with reading([a_service()], OLD, follow=True, tail=5, **source) as logs:
        first = await logs.asked("w1")
        await logs.write("w1", first, (1, "v=a"))
        logs.become([a_service()], ended(OLD), NEW)
        second = await logs.asked("w2")
        await logs.write("w1", first, (2, "last words"))
        await logs.write("w2", second, (3, "v=b"))
        cancelled = await outgoing(logs.sessions.get("w1"))
        logs.become([])

    assert logs.lines == [("v=a", 1), ("last words", 1), ("v=b", 2)]
    assert (first.tail, second.tail) == (5, 0)
    assert cancelled.cancel.request_id == first.request_id


@in_virtual_time
async def test_a_service_without_tasks_is_followed_until_it_has_some():
    async with reading([a_service()], service="web", follow=True) as logs:
        await asyncio.sleep(60)
        logs.become([a_service()], OLD)
        await logs.write("w1", await logs.asked("w1"), (1, "a"))
        logs.become([])

    assert logs.lines == [("a", 1)]


@in_virtual_time
async def test_a_worker_that_reconnects_continues_without_repeating_lines():
    async with reading([a_service()], OLD, service="web", follow=True, notices=True) as logs:
        await logs.write("w1", await logs.asked("w1"), (1, "a"), (2, "b"))
        logs.disconnect("w1")
        await asyncio.sleep(5)
        logs.connect("w1")
        resumed = await logs.asked("w1")
        await logs.write("w1", resumed, (1, "a"), (2, "b"), (2, "c"), (3, "d"))
        logs.become([])

    notice = "logs of web.1 are on w1, which is not connected"
    assert logs.lines == [("a", 1), ("b", 1), notice, ("c", 1), ("d", 1)]
    assert resumed.period.since.seconds == at(2).timestamp()


@in_virtual_time
async def test_following_one_task_fails_when_it_is_lost_with_its_node():
    with pytest.raises(Unavailable, match="on w1, which is not connected"):  # noqa: PT012
        async with reading([a_service()], OLD, task="old", follow=True) as logs:
            await logs.asked("w1")
            logs.disconnect("w1")
            await asyncio.sleep(5)
            logs.become([a_service()], ended(OLD))


@in_virtual_time
async def test_a_run_is_read_with_its_replaced_tasks_and_followed_to_its_end():
    job = a_job("backup", runs=(a_run(1),))
    replaced = a_run_task(id="first", state=TaskState.STOPPED)
    task = a_run_task(id="second", created_at=at(5))

    async with reading([job], replaced, task, service="backup", run=1, follow=True) as logs:
        command = await logs.asked("w1")
        logs.become([a_job("backup", runs=(a_run(1, state=RunState.SUCCEEDED),))], ended(task))

    assert command.task_ids == ["first", "second"]


SHOP = [a_service(name, stack="shop") for name in ("web", "db")]


@in_virtual_time
async def test_the_services_of_a_stack_are_merged_by_time():
    tasks = OLD, a_task(1, "w2", service="db"), a_task(1, "w2", service="mail")

    async with reading([*SHOP, a_service("mail")], *tasks, stack="shop") as logs:
        await logs.write("w1", await logs.asked("w1"), (1, "web a"), (3, "web b"))
        asked = await logs.asked("w2")
        await logs.write("w2", asked, (2, "db"))

    assert list(asked.task_ids) == [tasks[1].id]
    assert logs.lines == [("web a", 1), ("db", 1), ("web b", 1)]


@in_virtual_time
async def test_following_a_stack_includes_a_new_service_and_ends_with_the_last():
    async with reading(SHOP[:1], stack="shop", follow=True) as logs:
        await asyncio.sleep(5)
        logs.become(SHOP[1:], a_task(1, "w2", service="db"))
        await logs.write("w2", await logs.asked("w2"), (1, "a"))
        logs.become([a_service("mail")])

    assert logs.lines == [("a", 1)]


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"stack": "blog"}, "stack blog has no services"),
        ({"stack": "shop", "service": "web"}, "service: cannot be combined with stack"),
        ({"stack": "shop", "task": "web.1"}, "task: cannot be combined with stack"),
        ({"stack": "shop", "run": 1}, "run: cannot be combined with stack"),
        ({"stack": "shop", "container": "tunnel"}, "container: cannot be combined with stack"),
    ],
)
@in_virtual_time
async def test_an_invalid_request_for_a_stack_is_refused(given, message):
    with pytest.raises((InvalidInput, NotFound), match=message):
        async with reading(SHOP, **given):
            pass
