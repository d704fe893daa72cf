"""Tests which tasks Logs, Exec and Stop select, and which workers they contact."""

import asyncio
import logging
from collections.abc import AsyncIterator
from datetime import timedelta

import pytest
from warren.api import warren_pb2
from warren.manager.api.tasks import TasksApi
from warren.manager.authorization import ROOT
from warren.manager.workers.sessions import Session, Sessions
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound, Unavailable, WarrenError
from warren.model.jobs import RunState
from warren.model.tasks import DesiredState, TaskState
from warren.testing.builders import a_job, a_node, a_run, a_run_task, a_service, a_task, at

from tests.unit.manager.manager_kit import Kit, a_cluster_state, a_kit, outgoing

STATE = a_cluster_state(
    nodes=[a_node("w1"), a_node("w2")],
    services=[a_service(replicas=3), a_service("idle", replicas=0)],
    tasks=[
        a_task(1, "w1", id="old", state=TaskState.FAILED),
        a_task(1, "w1", id="new", created_at=at(5)),
        a_task(2, "w2", id="other"),
        a_task(3, id="waiting", message="no node has 512 MiB free (2 of 2)"),
    ],
)


@pytest.fixture
async def kit() -> AsyncIterator[Kit]:
    async with a_kit(STATE) as made:
        yield made


async def serve_logs(session: Session, *texts: str) -> list[str]:
    """Responds to a log request as the worker, and returns the requested tasks."""
    command = (await outgoing(session)).logs
    lines = [warren_pb2.LogLine(line=text.encode()) for text in texts]
    await session.deliver(command.request_id, warren_pb2.LogChunk(lines=lines, end=True))
    return list(command.task_ids)


async def read(api: TasksApi, **request: object) -> list[bytes]:
    stream = api.logs(warren_pb2.LogsRequest(**request), ROOT)  # type: ignore[arg-type]
    return [line.line async for line in stream]


async def test_logs_of_a_service_are_those_of_its_newest_tasks(kit: Kit) -> None:
    sessions, workers = Sessions(), [Session("w1", "w1"), Session("w2", "w2")]
    for worker in workers:
        sessions.add(worker)

    reader = asyncio.create_task(read(TasksApi(kit.context, sessions), service="web"))
    asked = [await serve_logs(workers[0], "a", "b"), await serve_logs(workers[1], "c")]

    assert sorted(await reader) == [b"a", b"b", b"c"]
    assert asked == [["new"], ["other"]]


async def test_unavailable_logs_are_reported_last(kit: Kit) -> None:
    sessions, worker = Sessions(), Session("w1", "w1")
    sessions.add(worker)
    stream = TasksApi(kit.context, sessions).logs(warren_pb2.LogsRequest(service="web"), ROOT)

    first = asyncio.create_task(anext(stream))
    await serve_logs(worker, "a")

    assert (await first).line == b"a"
    with pytest.raises(Unavailable, match=r"logs of web\.2 are on w2, which is not connected"):
        await anext(stream)


@pytest.mark.parametrize(
    ("request_fields", "kind", "sentence"),
    [
        ({"service": "api"}, NotFound, "service api not found"),
        ({"task": "web.9"}, NotFound, "task web.9 not found"),
        (
            {"task": "web.3"},
            FailedPrecondition,
            "web.3 has not run yet: no node has 512 MiB free (2 of 2)",
        ),
    ],
)
async def test_logs_of_an_invalid_target_are_rejected(
    kit: Kit, request_fields: dict[str, object], kind: type[WarrenError], sentence: str
) -> None:
    with pytest.raises(kind) as refused:
        await read(TasksApi(kit.context, Sessions()), **request_fields)

    assert str(refused.value) == sentence


async def test_a_service_name_is_rejected_as_a_task_name(kit: Kit) -> None:
    request = warren_pb2.StopTaskRequest(task="web")

    with pytest.raises(NotFound, match=r"^web is a service; specify one of its tasks, such as"):
        await TasksApi(kit.context, Sessions()).stop_task(request, ROOT)


async def test_the_worker_receives_the_requested_time_range(kit: Kit) -> None:
    sessions, worker = Sessions(), Session("w1", "w1")
    sessions.add(worker)
    period = warren_pb2.LogPeriod()
    period.until.FromDatetime(at(5))

    reader = asyncio.create_task(
        read(TasksApi(kit.context, sessions), task="web.1", period=period, tail=3)
    )
    command = (await outgoing(worker)).logs
    await worker.deliver(command.request_id, warren_pb2.LogChunk(end=True))

    assert (await reader, command.period, command.tail) == ([], period, 3)


@pytest.mark.parametrize(("until", "follows"), [(-5, False), (0.01, True)])
async def test_lines_are_followed_until_the_time_range_ends(
    kit: Kit, until: float, follows: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("warren.manager.api.log_lines.LATE_LINE_WAIT", timedelta(seconds=0.01))
    sessions, worker = Sessions(), Session("w1", "w1")
    sessions.add(worker)
    period = warren_pb2.LogPeriod()
    period.until.FromDatetime(kit.context.now() + timedelta(seconds=until))

    reader = asyncio.create_task(
        read(TasksApi(kit.context, sessions), task="web.1", period=period, follow=True)
    )
    command = (await outgoing(worker)).logs
    await worker.deliver(command.request_id, warren_pb2.LogChunk(end=True))

    assert (await reader, command.follow) == ([], follows)


async def test_a_task_that_ended_is_found_by_its_id(kit: Kit) -> None:
    sessions, worker = Sessions(), Session("w1", "w1")
    sessions.add(worker)

    reader = asyncio.create_task(read(TasksApi(kit.context, sessions), task="old"))

    assert await serve_logs(worker, "a") == ["old"]
    assert await reader == [b"a"]


@pytest.mark.parametrize("task", ["web", "web.1", "new"])
async def test_a_command_runs_in_the_task_and_is_logged_without_its_arguments(
    kit: Kit, task: str, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    sessions, worker = Sessions(), Session("w1", "w1")
    sessions.add(worker)
    request = warren_pb2.ExecRequest(task=task, command=["true", "--password=x"])
    answer = asyncio.create_task(TasksApi(kit.context, sessions).exec(request, ROOT))

    command = (await outgoing(worker)).exec
    await worker.deliver(
        command.request_id, warren_pb2.ExecResult(response=warren_pb2.ExecResponse())
    )

    assert command.task_id == "new"
    assert command.timeout.ToTimedelta() == timedelta(seconds=30)
    assert (await answer).task_id == "new"
    assert "root runs true in web.1" in caplog.messages


@pytest.mark.parametrize(
    ("task", "command", "kind", "sentence"),
    [
        ("web", [], InvalidInput, "command: must not be empty"),
        ("idle", ["ls"], FailedPrecondition, "no task of idle is running"),
        (
            "web.3",
            ["ls"],
            FailedPrecondition,
            "web.3 is pending: no node has 512 MiB free (2 of 2)",
        ),
        ("old", ["ls"], FailedPrecondition, "web.1 is failed"),
        ("web.2", ["ls"], Unavailable, "the worker of web.2 is not connected"),
        ("nothing", ["ls"], NotFound, "task nothing not found"),
    ],
)
async def test_a_command_that_cannot_run_is_rejected(
    kit: Kit, task: str, command: list[str], kind: type[WarrenError], sentence: str
) -> None:
    request = warren_pb2.ExecRequest(task=task, command=command)

    with pytest.raises(kind) as refused:
        await TasksApi(kit.context, Sessions()).exec(request, ROOT)

    assert str(refused.value) == sentence


async def test_stopping_a_task_by_name_only_marks_it_and_is_idempotent(kit: Kit) -> None:
    api = TasksApi(kit.context, Sessions())
    request = warren_pb2.StopTaskRequest(task="web.2")

    preview = await api.stop_task(warren_pb2.StopTaskRequest(task="web.2", dry_run=True), ROOT)
    assert not kit.context.store.state.tasks["other"].leaving
    first, again = await api.stop_task(request, ROOT), await api.stop_task(request, ROOT)

    stopped = warren_pb2.StopTaskResponse(changed=True, task_id="other")
    assert (preview.changed, preview.task_id, first) == (True, "other", stopped)
    assert preview.plan == ["web.2  replace on w1 instead of w2 (start first)"]
    assert again == warren_pb2.StopTaskResponse(changed=False, task_id="other")
    task = kit.context.store.state.tasks["other"]
    assert (task.leaving, task.desired) == (True, DesiredState.RUNNING)


async def test_an_unknown_task_is_not_stopped(kit: Kit) -> None:
    with pytest.raises(NotFound, match=r"task web\.9 not found"):
        await TasksApi(kit.context, Sessions()).stop_task(
            warren_pb2.StopTaskRequest(task="web.9"), ROOT
        )


@pytest.mark.parametrize(("run", "asked"), [(0, ["backup-1-2"]), (1, ["backup-1-1", "backup-2-1"])])
async def test_logs_of_a_job_are_those_of_its_newest_run_or_of_the_one_asked_for(
    run: int, asked: list[str]
) -> None:
    runs = [a_run(1, completions=2, state=RunState.FAILED), a_run(2)]
    tasks = [a_run_task(1, 1), a_run_task(1, 2), a_run_task(2, 1)]
    state = a_cluster_state(nodes=[a_node("w1")], services=[a_job(runs=runs)], tasks=tasks)
    async with a_kit(state) as kit:
        sessions, worker = Sessions(), Session("w1", "w1")
        sessions.add(worker)

        api = TasksApi(kit.context, sessions)
        reader = asyncio.create_task(read(api, service="backup", run=run))

        assert await serve_logs(worker, "a") == asked
        assert await reader == [b"a"]
