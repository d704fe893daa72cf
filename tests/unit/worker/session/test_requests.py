"""Tests that no manager message crashes a worker, and that a failed request returns its error.

The message kinds come from warren.proto, so a new kind is tested without being listed here.
"""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import grpc
import pytest
from warren.api import convert, warren_pb2
from warren.model.errors import DriverError
from warren.model.secrets import FileKey, FileKind, TaskFile
from warren.model.tasks import TaskState
from warren.worker.session import requests

from tests.unit.worker.worker_kit import FakeManager, RunningWorker, a_task, an_assignment

FIELDS = warren_pb2.ManagerMessage.DESCRIPTOR.oneofs_by_name["message"].fields
REQUESTS = [
    field.name
    for field in FIELDS
    if "request_id" in field.message_type.fields_by_name and field.name != "cancel"
]
ERRORS = [
    (DriverError("the driver failed"), "the driver failed"),
    (OSError(28, "No space left on device"), "[Errno 28] No space left on device"),
    (RuntimeError("not bound"), "internal error: RuntimeError: not bound"),
    (TimeoutError(), "internal error: TimeoutError"),
    (DriverError("cannot read \udcff"), "cannot read ?"),
]


class Failing:
    """Raises the error from every call, whichever part of the worker it replaces."""

    def __init__(self, error: Exception) -> None:
        self._error = error

    def __getattr__(self, _: str) -> "Failing":
        return self

    def __call__(self, *_: object, **__: object) -> None:
        raise self._error


class StreamingManager(FakeManager):
    """A manager that also serves command streams. It runs `true` in the task and records the
    output.
    """

    def __init__(self) -> None:
        super().__init__()
        self.outputs: asyncio.Queue[warren_pb2.ExecOutput] = asyncio.Queue()

    async def ExecStream(  # noqa: N802 - the schema's name
        self, request_iterator: AsyncIterator[warren_pb2.ExecOutput], context: Any
    ) -> AsyncIterator[warren_pb2.ExecInput]:
        yield warren_pb2.ExecInput(start=warren_pb2.ExecStart(task=a_task().id, command=["true"]))
        async for output in request_iterator:
            self.outputs.put_nowait(output)


@pytest.fixture
async def manager() -> AsyncIterator[StreamingManager]:
    started = StreamingManager()  # type: ignore[abstract] # no worker calls the rest
    started.assignment = an_assignment(a_task())
    await started.start()
    yield started
    await started.stop()


def a_request(kind: str, request_id: int) -> warren_pb2.ManagerMessage:
    message = warren_pb2.ManagerMessage()
    getattr(message, kind).request_id = request_id
    return message


def errors_of(manager: FakeManager) -> dict[int, str]:
    """Returns the error of each response, by request ID."""
    answers = (getattr(each, each.WhichOneof("message") or "") for each in manager.received)
    return {each.request_id: each.error for each in answers if hasattr(each, "request_id")}


@pytest.mark.parametrize(("error", "message"), ERRORS)
async def test_every_request_that_fails_is_answered_with_its_error(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    manager: FakeManager,
    error: Exception,
    message: str,
) -> None:
    monkeypatch.setattr(requests, "RequestContext", lambda **_: Failing(error))
    monkeypatch.setattr(requests, "convert", Failing(error))

    async with RunningWorker(tmp_path, manager.address):
        await manager.wait_states({a_task().id: TaskState.RUNNING})
        for request_id, kind in enumerate(REQUESTS):
            await manager.send(a_request(kind, request_id))
        await manager.wait(lambda m: len(errors_of(m)) == len(REQUESTS))

    assert {REQUESTS[i]: text for i, text in errors_of(manager).items()} == dict.fromkeys(
        REQUESTS, message
    )
    assert manager.sessions == 1


@pytest.mark.parametrize("kind", [field.name for field in FIELDS])
async def test_the_worker_survives_an_empty_message_of_every_kind(
    tmp_path: Path, manager: FakeManager, kind: str
) -> None:
    empty = warren_pb2.ManagerMessage()
    getattr(empty, kind).SetInParent()

    async with RunningWorker(tmp_path, manager.address):
        await manager.wait_states({a_task().id: TaskState.RUNNING})
        await manager.send(empty)
        await manager.send(a_request("measure_volumes", 7))
        await manager.wait(lambda m: 7 in errors_of(m) or m.ended > 0)


async def test_an_unexpected_error_in_a_session_ends_only_that_session(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, manager: FakeManager
) -> None:
    async with RunningWorker(tmp_path, manager.address) as worker:
        await manager.wait_states({a_task().id: TaskState.RUNNING})
        monkeypatch.setattr(worker.files, "keep", Failing(KeyError("a bug")))
        key = FileKey(kind=FileKind.SECRET, name="password", number=1)
        file = convert.to_message(TaskFile(key=key, data=b"x"))
        await manager.send(warren_pb2.ManagerMessage(files=warren_pb2.TaskFiles(files=[file])))
        await manager.wait(lambda m: m.sessions == 2)

    assert len(await worker.runtime.instances()) == 1


async def test_canceling_a_request_while_it_writes_keeps_the_session(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, manager: FakeManager
) -> None:
    """gRPC cancels the whole call when one write is cancelled."""
    writing, cancelled = asyncio.Event(), asyncio.Event()
    handle, write = requests.SessionRequests.handle, grpc.aio._call.StreamStreamCall.write

    def note_cancel(self: requests.SessionRequests, message: warren_pb2.ManagerMessage) -> None:
        handle(self, message)
        if message.HasField("cancel"):
            cancelled.set()

    async def slow_write(call: Any, message: warren_pb2.WorkerMessage) -> None:
        if message.HasField("logs"):
            writing.set()
            try:
                await cancelled.wait()
            except asyncio.CancelledError:
                call.cancel()
                raise
        await write(call, message)

    monkeypatch.setattr(requests.SessionRequests, "handle", note_cancel)
    monkeypatch.setattr(grpc.aio._call.StreamStreamCall, "write", slow_write)
    async with RunningWorker(tmp_path, manager.address):
        await manager.wait_states({a_task().id: TaskState.RUNNING})
        await manager.send(a_request("logs", 1))
        await writing.wait()
        await manager.send(a_request("cancel", 1))
        await manager.send(a_request("measure_volumes", 2))
        await manager.wait(lambda m: 2 in errors_of(m))

    assert manager.sessions == 1


@pytest.mark.parametrize(("error", "message"), ERRORS[:3])
async def test_a_command_stream_that_fails_ends_with_its_error(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    manager: StreamingManager,
    error: Exception,
    message: str,
) -> None:
    async with RunningWorker(tmp_path, manager.address) as worker, asyncio.timeout(10):
        await manager.wait_states({a_task().id: TaskState.RUNNING})
        monkeypatch.setattr(worker.commands, "run", Failing(error))
        command = warren_pb2.ExecStreamCommand(stream="s1")
        await manager.send(warren_pb2.ManagerMessage(exec_stream=command))
        output = await manager.outputs.get()

    assert output.failure == warren_pb2.ExecFailure(error="DriverError", message=message)
