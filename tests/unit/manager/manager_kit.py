"""Provides shared manager test helpers: a context over a fake log, and a complete manager on a
socket.
"""

import asyncio
import os
import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path

import grpc
from warren.api import convert, warren_pb2
from warren.bootstrap import create, node_files
from warren.bootstrap.node_files import Membership
from warren.config import Config
from warren.core.assignments.assignment_deltas import apply_delta
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.manager import Manager
from warren.manager.workers.dispatcher import Dispatcher
from warren.manager.workers.sessions import Session
from warren.model.assignments import Assignment, AssignmentDelta, ManagerAddress
from warren.model.clusters import ClusterSpec
from warren.model.nodes import NodeRole, NodeSpec, NodeState
from warren.pki import certificates
from warren.state.cluster import ClusterState
from warren.store.audit_file import AuditFile
from warren.store.store import Store
from warren.testing.builders import NOON, a_node, a_state, counting_ids
from warren.testing.clock import ManualClock
from warren.testing.fake_log import FakeLog

BOTH = (NodeRole.MANAGER, NodeRole.WORKER)
AUTHORITY = certificates.create_ca("c1", "warren", NOON)
M1 = a_node("m1", roles=BOTH)
RAFT = "10.86.0.1:7445"
ABSENT_EDGE = a_node("e1", edge=True, state=NodeState.DOWN)
"""An ingress node whose acknowledgment the issuer does not wait for."""


def a_cluster_state(**content: object) -> ClusterState:
    """Returns the result of `a_state` with a CA that can sign certificates."""
    state = a_state(**content)  # type: ignore[arg-type]
    assert state.cluster is not None
    cluster = replace(state.cluster, ca_certificate=AUTHORITY.certificate, ca_key=AUTHORITY.key)
    return replace(state, cluster=cluster)


@dataclass(frozen=True, slots=True, kw_only=True)
class Kit:
    """A manager's context and the fakes behind it."""

    context: ManagerContext
    log: FakeLog
    clock: ManualClock

    @property
    def state(self) -> ClusterState:
        return self.context.store.state

    async def wait_newer_state(self, index: int) -> None:
        """Waits for a state newer than `index`."""
        changes = self.context.store.changes
        count = changes.count
        while self.state.index <= index:
            count = await changes.wait_newer(count)


@asynccontextmanager
async def a_kit(state: ClusterState | None = None) -> AsyncIterator[Kit]:
    """Yields the context of the leader m1, starting from `state`."""
    snapshot = convert.to_message(state or a_cluster_state(nodes=[M1])).SerializeToString()
    log, clock = FakeLog(RAFT, snapshot=snapshot), ManualClock()
    store = Store(log)
    await store.start()
    context = ManagerContext(
        config=Config(),
        membership=a_membership(),
        store=store,
        now=clock.now,
        new_id=counting_ids(),
    )
    yield Kit(context=context, log=log, clock=clock)
    await store.stop()


def a_membership() -> Membership:
    """Returns the membership of m1."""
    return Membership(
        cluster_id="c1",
        cluster="warren",
        node_id="m1",
        name="m1",
        roles=BOTH,
        mesh_address="10.86.0.1",
        api_port=7443,
        join_port=7444,
        raft_port=7445,
        mesh_port=51820,
        managers=(
            ManagerAddress(node_id="m1", name="m1", api="192.0.2.1:7443", raft=RAFT),
            ManagerAddress(node_id="m2", name="m2", api="192.0.2.2:7443", raft="10.86.0.2:7445"),
        ),
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class RunningManager:
    """A manager that serves on a Unix socket, created as a user would create it."""

    manager: Manager
    context: ManagerContext
    log: FakeLog
    channel: grpc.aio.Channel
    """A channel that calls as root on the Unix socket."""


PORTS = 7443, 7444
"""The API port and the join port of a manager that serves TLS at `an_address()`."""


def an_address() -> str:
    """Returns a loopback address that no concurrent test process uses."""
    number = os.getpid()
    return f"127.{number >> 16 & 127 | 128}.{number >> 8 & 255}.{number & 255}"


@asynccontextmanager
async def running_manager(
    address: str = "127.0.0.1", ports: tuple[int, int] = (0, 0), gateway_port: int = 0
) -> AsyncIterator[RunningManager]:
    """Starts a new single-manager cluster. The API and join ports default to free ones. The gateway
    is off unless it is given a port.
    """
    # Canceling a loop does not stop its thread, which may still write node.json.
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as name:
        directory = Path(name)
        config = Config(
            state_dir=directory / "state",
            run_dir=directory / "run",
            audit_dir=directory / "audit",
            advertise_address=address,
            listen_address=address,
        )
        spec = ClusterSpec(api_port=ports[0], join_port=ports[1], gateway_port=gateway_port)
        membership = create.create_cluster(config, spec, NodeSpec(name="m1", roles=BOTH), "key")
        log = FakeLog(membership.raft_address, node_id=membership.node_id)
        store = Store(log, AuditFile(config.audit_dir))
        context = ManagerContext(config=config, membership=replace(membership), store=store)
        manager, stop, ready = Manager(context), asyncio.Event(), asyncio.Event()
        async with asyncio.TaskGroup() as group:
            group.create_task(manager.run(stop, ready.set))
            await ready.wait()
            while not context.store.state.nodes:
                await context.store.changes.wait_newer(context.store.changes.count)
            async with grpc.aio.insecure_channel(f"unix:{config.socket_path}") as channel:
                yield RunningManager(manager=manager, context=context, log=log, channel=channel)
            stop.set()
        assert not node_files.raft_path(config).joinpath(create.BOOTSTRAP_FILE).exists()


@asynccontextmanager
async def publishing(dispatcher: Dispatcher) -> AsyncIterator[None]:
    """Runs the leader loop that sends assignments."""
    loop = asyncio.create_task(dispatcher.publisher.run())
    try:
        yield
    finally:
        loop.cancel()
        with suppress(asyncio.CancelledError):
            await loop


class Stopwatch:
    """A monotonic clock that only advances when a test advances it."""

    def __init__(self) -> None:
        self.seconds = 100.0

    def read(self) -> float:
        return self.seconds


class ScriptedWorker:
    """The worker side of a session, without a network connection."""

    def __init__(
        self, running: RunningManager | Dispatcher, node_id: str, *, reports: bool = True
    ) -> None:
        dispatcher = running if isinstance(running, Dispatcher) else running.manager.dispatcher
        self._reports = reports
        self._to_manager: asyncio.Queue[warren_pb2.WorkerMessage | None] = asyncio.Queue()
        self._from_manager: asyncio.Queue[warren_pb2.ManagerMessage | bytes] = asyncio.Queue()
        self.assignment: Assignment | None = None
        self.token = b""
        """The last resume token."""
        self.reading = asyncio.Event()
        """While this is cleared, the manager's writes block."""
        self.reading.set()
        caller = ApiCaller(name=node_id, roles=frozenset({"worker"}))
        self.session = asyncio.create_task(
            dispatcher.run_session(self._messages(), self._write, caller)
        )

    async def _write(self, message: warren_pb2.ManagerMessage | bytes) -> None:
        await self.reading.wait()
        self._from_manager.put_nowait(message)

    async def _messages(self) -> AsyncIterator[warren_pb2.WorkerMessage]:
        while (message := await self._to_manager.get()) is not None:
            yield message

    def say(self, **message: object) -> None:
        """Sends a message with the given field. By default, an empty status report follows
        Hello.
        """
        self._to_manager.put_nowait(warren_pb2.WorkerMessage(**message))  # type: ignore[arg-type]
        if "hello" in message and self._reports:
            self.say(status=warren_pb2.StatusReport())

    def leave(self) -> None:
        """Closes the stream gracefully."""
        self._to_manager.put_nowait(None)

    async def hears(self) -> warren_pb2.ManagerMessage:
        """Returns the next message from the manager."""
        async with asyncio.timeout(10):
            return await self.receive()

    async def receive(self) -> warren_pb2.ManagerMessage:
        """Waits for the next message without a timeout."""
        message = await self._from_manager.get()
        if isinstance(message, bytes):
            message = warren_pb2.ManagerMessage.FromString(message)
        self.token = message.resume_token or self.token
        return message

    async def hears_assignment(self) -> warren_pb2.Assignment:
        """Returns the next assignment, with any delta applied. Other messages are dropped."""
        while True:
            message = await self.hears()
            match message.WhichOneof("message"):
                case "assignment":
                    self.assignment = convert.from_message(message.assignment, Assignment)
                case "delta":
                    assert self.assignment is not None, "a whole one comes first"
                    delta = convert.from_message(message.delta, AssignmentDelta)
                    self.assignment = apply_delta(self.assignment, delta)
                case _:
                    continue
            whole: warren_pb2.Assignment = convert.to_message(self.assignment)
            return whole


async def outgoing(session: Session) -> warren_pb2.ManagerMessage:
    """Returns the next message that the session would send."""
    message = await session.wait_outgoing()
    assert isinstance(message, warren_pb2.ManagerMessage)
    return message
