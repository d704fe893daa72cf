"""Tests sessions between a complete worker and an in-process manager, over real sockets."""

import asyncio
import gc
import logging
import random
import re
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock, MagicMock

import grpc
import pytest
from warren.api import convert, warren_pb2
from warren.drivers.runtime.protocols import ExecOutput, StartRequest
from warren.model.assignments import AssignmentDelta, ServiceTraffic
from warren.model.instances import Instance
from warren.model.services import Port, Protocol
from warren.model.tasks import TaskState
from warren.testing.fake_runtime import FakeRuntime
from warren.worker.session import membership
from warren.worker.session.assignment_store import AssignmentStore
from warren.worker.session.leader_discovery import LeaderSearch
from warren.worker.session.manager_session import ManagerSession, _Sender

from tests.unit.worker.virtual_time import in_virtual_time
from tests.unit.worker.worker_kit import (
    FakeManager,
    RunningWorker,
    a_task,
    an_assignment,
    stopped,
)


async def a_manager() -> FakeManager:
    manager = FakeManager()  # type: ignore[abstract] # what no worker asks for
    await manager.start()
    return manager


class StartSignalingRuntime(FakeRuntime):
    """Signals each container start."""

    def __init__(self) -> None:
        super().__init__()
        self.starts: asyncio.Queue[StartRequest] = asyncio.Queue()

    async def start(self, order: StartRequest) -> Instance:
        instance = await super().start(order)
        self.starts.put_nowait(order)
        return instance


async def test_sends_hello_then_runs_the_assigned_tasks(tmp_path: Path) -> None:
    manager = await a_manager()
    task = a_task()
    manager.assignment = an_assignment(task, managers=(manager.address,))

    async with RunningWorker(tmp_path, manager.address) as worker:
        await manager.wait_states({task.id: TaskState.RUNNING})
        hello = manager.received[0].hello
    await manager.stop()

    assert (hello.public_key, hello.endpoint) == (worker.mesh.key, "10.77.0.21:51820")
    assert (hello.description.address, hello.description.runtime) == ("10.77.0.21", "fake 1.0")
    assert hello.description.keepalive_peers == worker.config.mesh_keepalive_peers
    assert manager.ended == 1, "the session was closed cleanly"
    assert len(await worker.runtime.instances()) == 1, "stopping the worker stops no task"


async def test_removes_the_leftovers_of_an_interrupted_restore(tmp_path: Path) -> None:
    part = tmp_path / "volumes" / ".data.v1.restored"
    part.mkdir(parents=True)

    async with RunningWorker(tmp_path, "127.0.0.1:1"), asyncio.timeout(10):
        while part.exists():  # noqa: ASYNC110 - a thread removes it
            await asyncio.sleep(0.01)

    assert list(part.parent.iterdir()) == []


@pytest.mark.parametrize("host_ends", [False, True])
async def test_announces_its_return_unless_the_host_shuts_down(
    tmp_path, host_ends, monkeypatch, caplog
) -> None:
    """A write to the closed stream would cancel it, and the manager could miss `away`."""
    caplog.set_level(logging.DEBUG, logger="warren.worker.session.manager_session")
    close = ManagerSession.close

    def close_while_traffic_changes(session, **options):
        close(session, **options)
        asyncio.get_running_loop().call_soon(session._context.applied_index.put, 99)

    monkeypatch.setattr(ManagerSession, "close", close_while_traffic_changes)
    manager = await a_manager()
    manager.assignment = an_assignment(managers=(manager.address,))

    async with RunningWorker(tmp_path, manager.address) as worker:
        worker.host_ends = host_ends
        await manager.wait(lambda m: len(m.received) > 1)
    await manager.stop()

    last = manager.received[-1].WhichOneof("message")
    assert (last == "away") is not host_ends
    assert "broke" not in caplog.text


async def test_announces_its_return_between_two_sessions(tmp_path, monkeypatch) -> None:
    """site.yml restarts the workers right after the leader, whose sessions have just ended."""
    backing_off = asyncio.Event()

    def wait(search, _jitter):
        if search.failures:
            backing_off.set()
        return timedelta(hours=search.failures)

    monkeypatch.setattr(LeaderSearch, "wait", wait)
    manager = await a_manager()
    manager.assignment = an_assignment(managers=(manager.address,))

    async with RunningWorker(tmp_path, "127.0.0.1:1", manager.address), asyncio.timeout(10):
        await backing_off.wait()
    await manager.stop()

    assert [each.WhichOneof("message") for each in manager.received[-1:]] == ["away"]


async def test_each_unreachable_manager_is_logged_once(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    def notes(*levels: int) -> list[str]:
        found = (r.getMessage() for r in caplog.records if r.levelno in levels)
        return [text.split(": ")[0] for text in found if "no session" in text]

    with caplog.at_level(logging.DEBUG):
        async with RunningWorker(tmp_path, "127.0.0.1:1", "127.0.0.1:2"), asyncio.timeout(10):
            while len(notes(logging.DEBUG, logging.WARNING)) < 5:  # noqa: ASYNC110 - a log is no event
                await asyncio.sleep(0.01)

    assert notes(logging.WARNING) == [
        f"no session with manager 127.0.0.1:{number}" for number in (1, 2)
    ]


async def test_reports_the_status_of_all_tasks_first_in_each_session(tmp_path: Path) -> None:
    first, second = await a_manager(), await a_manager()
    tasks = [a_task(1), a_task(2)]
    first.assignment = an_assignment(*tasks, managers=(first.address, second.address))
    second.assignment = first.assignment
    running = {task.id: TaskState.RUNNING for task in tasks}

    async with RunningWorker(tmp_path, first.address):
        await first.wait_states(running)
        await first.stop()
        await second.wait_states(running)
        kinds = [message.WhichOneof("message") for message in second.received]
        told = {report.task_id for report in second.received[1].status.tasks}
    await second.stop()

    assert kinds == ["hello", "status"]
    assert told == set(running)


async def test_reports_the_ports_in_use_to_each_manager(tmp_path: Path) -> None:
    first, second = await a_manager(), await a_manager()
    service = ServiceTraffic(name="web", ports=(Port(target=8080, published=80),))
    for manager in (first, second):
        manager.assignment = replace(
            an_assignment(managers=(first.address, second.address)), services={"web": service}
        )

    def told(manager: FakeManager) -> list[str]:
        return [port.holder for m in manager.received for port in m.held_ports.ports]

    worker = RunningWorker(tmp_path, first.address)
    worker.balancer.held[80, Protocol.TCP] = "nginx (pid 7)"
    async with worker:
        await first.wait(lambda manager: bool(told(manager)))
        await first.stop()
        await second.wait(lambda manager: bool(told(manager)))
    await second.stop()

    assert (told(first), told(second)) == (["nginx (pid 7)"], ["nginx (pid 7)"])


async def test_reports_the_volumes_on_its_disk(tmp_path: Path) -> None:
    manager = await a_manager()
    worker = RunningWorker(tmp_path, manager.address)
    (worker.directory / "volumes" / "data.v1").mkdir(parents=True)

    async with worker:
        await manager.wait(lambda m: any(each.volume_report.found for each in m.received))
    await manager.stop()

    assert [name for each in manager.received for name in each.volume_report.found] == ["data.v1"]


async def test_connects_to_the_leader_that_a_manager_names(tmp_path: Path) -> None:
    follower, leader = await a_manager(), await a_manager()
    follower.leader = leader.address

    async with RunningWorker(tmp_path, follower.address):
        await leader.wait(lambda m: m.sessions == 1)
    await follower.stop()
    await leader.stop()

    assert follower.sessions == 0


async def test_follows_the_redirect_of_a_manager_that_just_lost_leadership(tmp_path: Path) -> None:
    former, leader = await a_manager(), await a_manager()
    former.lost_lead = leader.address

    async with RunningWorker(tmp_path, former.address):
        await leader.wait(lambda m: m.sessions == 1)
    await former.stop()
    await leader.stop()

    assert former.sessions == 0


async def test_tries_the_next_manager_when_one_does_not_lead(tmp_path: Path) -> None:
    lost, leader = await a_manager(), await a_manager()
    lost.leader = ""

    async with RunningWorker(tmp_path, lost.address, leader.address):
        await leader.wait(lambda m: m.sessions == 1)
    await lost.stop()
    await leader.stop()

    assert (lost.sessions, leader.sessions) == (0, 1)


async def test_disconnects_from_an_unresponsive_manager(tmp_path: Path) -> None:
    silent, leader = await a_manager(), await a_manager()
    silent.answers_heartbeats = False
    silent.assignment = an_assignment(managers=(silent.address, leader.address), heartbeat_ms=300)
    leader.assignment = silent.assignment

    async with RunningWorker(tmp_path, silent.address):
        await leader.wait(lambda m: m.heartbeats >= 1)
    await silent.stop()
    await leader.stop()

    assert silent.heartbeats >= 1


async def test_sends_heartbeats_at_the_interval_of_the_cluster(tmp_path: Path) -> None:
    manager = await a_manager()
    manager.assignment = an_assignment(heartbeat_ms=50)

    async with RunningWorker(tmp_path, manager.address):
        # This would time out at the default interval.
        await manager.wait(lambda m: m.heartbeats >= 20)
    await manager.stop()

    assert manager.sessions == manager.ended


async def test_only_changes_are_reported_within_a_session(tmp_path: Path) -> None:
    manager = await a_manager()
    tasks = [a_task(1), a_task(2)]
    manager.assignment = an_assignment(*tasks)

    async with RunningWorker(tmp_path, manager.address):
        await manager.wait_states({task.id: TaskState.RUNNING for task in tasks})
        before = len(manager.received)
        await manager.assign(an_assignment(tasks[0], stopped(tasks[1]), index=2))
        await manager.wait_states({tasks[1].id: TaskState.STOPPED})
        later = manager.received[before:]
    await manager.stop()

    assert {report.task_id for m in later for report in m.status.tasks} == {tasks[1].id}


async def test_resumes_from_disk_without_a_manager(tmp_path: Path) -> None:
    manager = await a_manager()
    task = a_task()
    manager.assignment = an_assignment(task, managers=(manager.address,))
    async with RunningWorker(tmp_path, manager.address):
        await manager.wait_states({task.id: TaskState.RUNNING})
    await manager.stop()
    kept = tmp_path / "state/worker/assignment.db"

    rebooted = StartSignalingRuntime()
    async with RunningWorker(tmp_path, manager.address, runtime=rebooted):
        order = await rebooted.starts.get()

    assert kept.stat().st_mode & 0o777 == 0o600
    assert order.task == task


async def test_the_managers_of_an_assignment_are_remembered(tmp_path: Path) -> None:
    manager = await a_manager()
    task = a_task()
    manager.assignment = an_assignment(task, managers=("10.77.0.11:7443", manager.address))

    async with RunningWorker(tmp_path, manager.address) as worker:
        await manager.wait_states({task.id: TaskState.RUNNING})
    await manager.stop()

    file = worker.config.state_dir / "node.json"
    assert membership.load(file) == replace(worker.member, managers=manager.assignment.managers)
    assert file.stat().st_mode & 0o777 == 0o600


async def test_serves_exec_and_logs_and_stops_canceled_requests(tmp_path: Path) -> None:
    manager = await a_manager()
    task = a_task()
    manager.assignment = an_assignment(task)
    async with RunningWorker(tmp_path, manager.address) as worker:
        worker.runtime.outputs[("hostname",)] = ExecOutput(stdout=b"w\n", stderr=b"", exit_code=0)
        await manager.wait_states({task.id: TaskState.RUNNING})
        log = worker.config.log_dir / task.id / "0.log"
        log.parent.mkdir(parents=True, exist_ok=True)
        log.write_text("2026-01-01T00:00:00Z stdout F hello\n")

        await manager.send(_exec(1, task.id, "hostname"))
        await manager.send(_exec(2, "web-9-zzzzz", "hostname"))
        await manager.send(_logs(3, task.id))
        await manager.wait(lambda m: len(_answers(m)) >= 3)
        await manager.send(warren_pb2.ManagerMessage(cancel=warren_pb2.CancelCommand(request_id=3)))
        await manager.send(_exec(4, task.id, "true"))
        await manager.wait(lambda m: len(_answers(m)) >= 4)
    await manager.stop()

    results = {m.exec.request_id: m.exec for m in manager.received if m.HasField("exec")}
    chunks = [m.logs for m in manager.received if m.HasField("logs")]
    assert results[1].response.stdout == b"w\n"
    assert results[2].error == "task web-9-zzzzz is not on node w1"
    assert [line.line for chunk in chunks for line in chunk.lines] == [b"hello"]
    assert not any(chunk.error for chunk in chunks)


def _exec(request_id: int, task_id: str, *command: str) -> warren_pb2.ManagerMessage:
    order = warren_pb2.ExecCommand(request_id=request_id, task_id=task_id, command=command)
    order.timeout.FromTimedelta(timedelta(seconds=5))
    return warren_pb2.ManagerMessage(exec=order)


def _logs(request_id: int, task_id: str) -> warren_pb2.ManagerMessage:
    order = warren_pb2.LogsCommand(request_id=request_id, task_ids=[task_id], follow=True)
    return warren_pb2.ManagerMessage(logs=order)


def _answers(manager: FakeManager) -> list[warren_pb2.WorkerMessage]:
    return [m for m in manager.received if m.WhichOneof("message") in ("exec", "logs")]


WEB = ServiceTraffic(name="web", vip="10.92.0.1", ports=(Port(target=80),))


def _delta(base: int, index: int) -> warren_pb2.ManagerMessage:
    delta = AssignmentDelta(base=base, index=index, services=(WEB,))
    return warren_pb2.ManagerMessage(delta=convert.to_message(delta))


async def test_a_delta_is_applied_and_its_index_is_reported(tmp_path: Path) -> None:
    manager = await a_manager()
    manager.assignment = an_assignment(index=7)

    async with RunningWorker(tmp_path, manager.address) as worker:
        await manager.wait(lambda m: _applied_indexes(m) == [7])
        await manager.send(_delta(7, 9))
        await manager.wait(lambda m: _applied_indexes(m) == [7, 9])
    await manager.stop()

    assert worker.balancer.services == {"web": WEB}
    kept = AssignmentStore(tmp_path / "state/worker/assignment.db")
    assert kept.load() == replace(manager.assignment, index=9, services={"web": WEB})
    kept.close()


async def test_a_mismatched_delta_ends_the_session_and_the_next_gets_a_full_assignment(
    tmp_path: Path,
) -> None:
    manager = await a_manager()
    manager.assignment = an_assignment(index=7, managers=(manager.address,))

    async with RunningWorker(tmp_path, manager.address):
        await manager.wait(lambda m: _applied_indexes(m) == [7])
        await manager.send(_delta(6, 9))
        await manager.wait(lambda m: _applied_indexes(m) == [7, 7])
    await manager.stop()

    assert manager.sessions == 2


def _resumes(manager: FakeManager) -> list[tuple[int, bytes]]:
    hellos = (m.hello for m in manager.received if m.HasField("hello"))
    return [(hello.resume_index, hello.resume_token) for hello in hellos]


async def test_a_new_session_resumes_from_the_last_token(tmp_path: Path) -> None:
    first, second = await a_manager(), await a_manager()
    first.assignment = an_assignment(index=7, managers=(first.address, second.address))
    second.assignment = None

    async with RunningWorker(tmp_path, first.address) as worker:
        await first.wait(lambda m: _applied_indexes(m) == [7])
        await first.send(_delta(7, 9))
        await first.send(warren_pb2.ManagerMessage(heard=warren_pb2.Heard(), resume_token=b"t"))
        await first.send(_exec(1, "unknown"))
        await first.wait(lambda m: _answers(m) and _applied_indexes(m) == [7, 9])
        await first.stop()
        await second.wait(lambda m: m.heartbeats >= 1)
        empty = warren_pb2.AssignmentDelta(base=9, index=9)
        await second.send(warren_pb2.ManagerMessage(delta=empty))
        await second.wait(lambda m: _applied_indexes(m) == [9])
    await second.stop()

    assert (_resumes(first), _resumes(second)) == ([(0, b"")], [(9, b"t")])
    assert worker.balancer.services == {"web": WEB}


async def test_a_session_does_not_resume_after_a_mismatched_delta(tmp_path: Path) -> None:
    manager = await a_manager()
    manager.assignment = an_assignment(index=7, managers=(manager.address,))

    async with RunningWorker(tmp_path, manager.address):
        await manager.wait(lambda m: _applied_indexes(m) == [7])
        await manager.send(warren_pb2.ManagerMessage(heard=warren_pb2.Heard(), resume_token=b"t"))
        await manager.send(_delta(6, 9))
        await manager.wait(lambda m: m.sessions == 2 and _applied_indexes(m) == [7, 7])
    await manager.stop()

    assert _resumes(manager) == [(0, b""), (0, b"")]


async def test_the_timeout_doubles_while_the_leader_does_not_respond(tmp_path, caplog) -> None:
    manager = await a_manager()
    manager.answers_heartbeats = False
    manager.assignment = an_assignment(managers=(manager.address,), heartbeat_ms=100)

    async with RunningWorker(tmp_path, manager.address):
        await manager.wait(lambda m: m.sessions == 4)
    await manager.stop()

    timeouts = re.findall(r"no response for (\S+) s", caplog.text)
    assert timeouts[:3] == ["0.3", "0.6", "1.2"]


def test_a_session_too_busy_for_heartbeats_gets_the_short_timeout_back() -> None:
    session, timeouts = ManagerSession(MagicMock(), ()), []
    session._timeouts = 1

    for index in (7, 8):
        session._handle_assignment(an_assignment(index=index), b"")
        timeouts.append(session._timeout.total_seconds())

    assert timeouts == [6, 3]


@in_virtual_time
@pytest.mark.parametrize(
    ("requested", "is_busy", "count"), [(0, False, 11), (2, False, 6), (0, True, 1)]
)
async def test_heartbeats_follow_the_leaders_interval_and_yield_to_other_messages(
    requested: int, is_busy: bool, count: int
) -> None:
    loop = asyncio.get_running_loop()
    session, sender = ManagerSession(None, ()), SimpleNamespace(sent_at=0, send=AsyncMock())
    session._handle_heard(warren_pb2.Heard(interval=timedelta(seconds=requested)), b"")
    heartbeats = asyncio.create_task(session._send_heartbeats(sender))

    for _ in range(15):
        await asyncio.sleep(0.7)
        sender.sent_at = loop.time()
        session._received_at = loop.time() if is_busy else 0
    heartbeats.cancel()

    assert sender.send.await_count == count


def _applied_indexes(manager: FakeManager) -> list[int]:
    return [m.carried.index for m in manager.received if m.WhichOneof("message") == "carried"]


@in_virtual_time
async def test_sessions_that_end_immediately_are_retried_with_backoff(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The same bug in a manager can end every session."""
    begun: list[float] = []

    async def end_at_once(session: ManagerSession, _: str) -> tuple[str, str]:
        session._received = an_assignment()
        begun.append(asyncio.get_running_loop().time())
        return "the manager closed the session", ""

    monkeypatch.setattr(ManagerSession, "_session", end_at_once)
    monkeypatch.setattr(random, "random", lambda: 1.0)
    session = ManagerSession(None, ("m1:7443",))  # type: ignore[arg-type]
    running = asyncio.create_task(session.run())
    await asyncio.sleep(60)
    session.close()
    await running

    assert len(begun) == 34  # The backoff is 0.1 s, 0.2 s, … 2 s.


@in_virtual_time
@pytest.mark.parametrize(("public_api", "interval"), [("", 5.0), ("203.0.113.1:7443", 3.1)])
async def test_a_restarting_manager_with_two_addresses_is_retried_within_node_down_after(
    monkeypatch: pytest.MonkeyPatch, public_api: str, interval: float
) -> None:
    begun: list[float] = []

    async def time_out(_: object, timeout: float) -> None:
        begun.append(asyncio.get_running_loop().time())
        await asyncio.sleep(timeout)
        raise grpc.aio.AioRpcError(grpc.StatusCode.DEADLINE_EXCEEDED, None, None)

    channel = MagicMock(unary_unary=lambda *_, **__: time_out)
    context = SimpleNamespace(hello=AsyncMock(), connect=lambda _: channel)
    monkeypatch.setattr(random, "random", lambda: 1.0)
    session = ManagerSession(context, ())
    (manager,) = an_assignment(managers=("10.0.0.4:7443",)).managers
    session.learn(replace(an_assignment(), managers=(replace(manager, public_api=public_api),)))
    running = asyncio.create_task(session.run())
    await asyncio.sleep(60)
    session.close()
    await running

    assert begun[-1] - begun[-2] == pytest.approx(interval)


async def test_a_write_that_fails_after_its_session_has_ended_logs_no_traceback() -> None:
    unhandled: list[object] = []
    asyncio.get_running_loop().set_exception_handler(lambda _, context: unhandled.append(context))
    started, broken = asyncio.Event(), asyncio.Event()

    async def write(_: object) -> None:
        started.set()
        await broken.wait()
        raise ConnectionError("no leader")

    sender = _Sender(SimpleNamespace(write=write, done_writing=AsyncMock()))  # type: ignore[arg-type]
    sending = asyncio.create_task(sender.send(warren_pb2.WorkerMessage()))
    await started.wait()

    sending.cancel()
    await asyncio.wait([sending])
    broken.set()
    await sender.finish(None)
    del sending
    gc.collect()

    assert unhandled == []
