"""Relays a command, a copy, an upload or a forwarded connection between the client and a node.

The node is notified through its session, and connects with a call of its own. Messages then pass
through unchanged, with backpressure in both directions: only the message in transit is buffered.
"""

import asyncio
import logging
import secrets
from collections import Counter
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from contextlib import aclosing
from datetime import timedelta
from typing import Any

import grpc

from warren.api import convert, status, warren_pb2
from warren.core.admission import permissions
from warren.core.jobs import one_offs
from warren.core.placement import volume_nodes
from warren.manager.api import writes
from warren.manager.api.tasks import exec_target, exec_timeout, running_container
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Session, Sessions
from warren.model import containers
from warren.model.errors import (
    DeadlineExceeded,
    InvalidInput,
    NotFound,
    OutcomeUnknown,
    PermissionDenied,
    Unavailable,
    Unsupported,
    WaitFailed,
)
from warren.model.features import Feature
from warren.model.services import ServiceSpec
from warren.model.tasks import Task
from warren.model.units import format_duration
from warren.state.commands import ReleaseVolume

START_TIMEOUT = timedelta(seconds=10)
"""The timeout for the client's first message, and for the node to connect."""
OUTPUT_BYTES_MAX = 2**20
"""The limit for each output of a command that is not streamed to the user."""
_PORT_MAX = 65535

logger = logging.getLogger(__name__)

Write = Callable[[bytes], Awaitable[None]]


class StreamRelays:
    """Tracks this leader's open exec and copy streams by name."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions
        self._relays: dict[str, _Relay] = {}
        self.attached = Counter[str]()
        """The number of clients of each one-off job that has any."""

    async def exec_stream(
        self, requests: AsyncIterator[bytes], caller: ApiCaller
    ) -> AsyncGenerator[bytes, None]:
        """Serves the client's end of a stream."""
        start = await _read_start(requests)
        if not (start.command or start.HasField("copy") or start.HasField("upload")):
            raise InvalidInput("must not be empty", path="command")
        _check_options(start)
        if caller.is_deployer and caller.scope is None and not start.HasField("upload"):
            await self._require_fill(start.copy, caller)
        if start.HasField("upload"):
            session = self._prepare_upload(start)
        elif start.copy.volume:
            session = await self._prepare_volume(start, caller)
        else:
            session = await self._prepare_task(start, caller)
        async with aclosing(self._relay(session, start, requests)) as outputs:
            async for output in outputs:
                yield output

    async def port_forward(
        self, requests: AsyncIterator[bytes], caller: ApiCaller
    ) -> AsyncGenerator[bytes, None]:
        """Serves one connection to a task's port. Port 0 checks the task, and then only waits."""
        given = await _read_start(requests)
        if given.port > _PORT_MAX:
            raise InvalidInput(f"{given.port} is greater than {_PORT_MAX}", path="port")
        task, container = running_container(await self._context.store.barrier(), given.task)
        start = warren_pb2.ExecStart(
            task=containers.qualified(task.id, container),
            port=given.port,
            input=True,
            accepts_compressed=given.accepts_compressed,
        )
        session = self._session(task.node_id, task.name, start)
        if Feature.PORT_FORWARDING.value not in session.description.features:
            old = f"node {session.node_name} runs an older release of Warren"
            raise Unsupported(f"{old}; upgrade it")
        if not start.port:
            yield warren_pb2.ExecOutput(started=task.id).SerializeToString()
            await asyncio.Event().wait()
        name = containers.qualified(task.name, container)
        logger.info("%s connects to port %d in %s", caller.name, start.port, name)
        async with aclosing(self._relay(session, start, requests)) as outputs:
            async for output in outputs:
                yield output

    async def attach(
        self, requests: AsyncIterator[bytes], caller: ApiCaller
    ) -> AsyncGenerator[bytes, None]:
        """Waits for the task of a one-off job, and runs the command that admission has seen."""
        given, store = await _read_start(requests), self._context.store
        name, limit, waiting = given.task, given.timeout.ToTimedelta(), ""
        deadline = asyncio.get_running_loop().time() + limit.total_seconds() if limit else None
        count = store.changes.count
        found = one_offs.task_to_attach(await store.barrier(), name, caller.name)
        self.attached[name] += 1
        try:
            while not isinstance(found, Task):
                if found != waiting:
                    yield warren_pb2.ExecOutput(waiting=(waiting := found)).SerializeToString()
                try:
                    async with asyncio.timeout_at(deadline):
                        await store.changes.wait_newer(count)
                except TimeoutError:
                    late = f"{name} has not started after {format_duration(limit)}"
                    raise WaitFailed(f"{late}: {waiting}".removesuffix(": ")) from None
                count = store.changes.count
                found = one_offs.task_to_attach(store.state, name, caller.name)
            start = warren_pb2.ExecStart(
                task=found.id,
                input=given.input,
                terminal=given.terminal if given.HasField("terminal") else None,
                accepts_compressed=given.accepts_compressed,
            )
            session = self._session(found.node_id, found.name, start)
            logger.info("%s attaches to %s", caller.name, found.name)
            async with aclosing(self._relay(session, start, requests)) as outputs:
                async for output in outputs:
                    yield output
        finally:
            self.attached -= Counter([name])

    async def _relay(
        self, session: Session, start: warren_pb2.ExecStart, requests: AsyncIterator[bytes]
    ) -> AsyncGenerator[bytes, None]:
        """Has the node serve `start`, passes on the client's input, and yields the output."""
        relay, name = _Relay(session), secrets.token_hex(16)
        self._relays[name] = relay
        order = warren_pb2.ExecStreamCommand(stream=name)
        session.send(warren_pb2.ManagerMessage(exec_stream=order))
        try:
            write = await relay.wait_node()
            await write(warren_pb2.ExecInput(start=start).SerializeToString())
            forwarding = asyncio.create_task(_forward_input(requests, write))
            try:
                while output := await relay.next_output():
                    yield output
            finally:
                forwarding.cancel()
            relay.require_result()
        finally:
            del self._relays[name]
            relay.closed.set()

    async def exec_as_user(
        self, request: warren_pb2.ExecRequest, caller: ApiCaller
    ) -> warren_pb2.ExecResponse:
        """Runs the command over a stream, because the runtime's synchronous call has no user."""
        start = warren_pb2.ExecStart(
            task=exec_target(request), command=request.command, user=request.user
        )
        start.timeout.FromTimedelta(exec_timeout(request))

        async def requests() -> AsyncIterator[bytes]:
            yield warren_pb2.ExecInput(start=start).SerializeToString()

        response, stdout, stderr = warren_pb2.ExecResponse(), bytearray(), bytearray()
        async with aclosing(self.exec_stream(requests(), caller)) as outputs:
            async for data in outputs:
                output = warren_pb2.ExecOutput.FromString(data)
                if output.HasField("failure"):
                    raise status.error_named(output.failure.error, output.failure.message)
                stdout += output.stdout[: OUTPUT_BYTES_MAX - len(stdout)]
                stderr += output.stderr[: OUTPUT_BYTES_MAX - len(stderr)]
                response.task_id = response.task_id or output.started
                response.exit_code = output.exit_code
        response.stdout, response.stderr = bytes(stdout), bytes(stderr)
        return response

    async def _require_fill(self, copy: warren_pb2.CopyStart, caller: ApiCaller) -> None:
        """Limits a deployer, whose methods share their handler with those for exec and copy."""
        if not (copy.volume and copy.order.fill and copy.order.unpack):
            raise PermissionDenied(f"{caller.name} is a deployer, and cannot exec or copy")
        permissions.require_fillable(await self._context.store.barrier(), copy.volume, caller.name)

    async def _prepare_task(self, start: warren_pb2.ExecStart, caller: ApiCaller) -> Session:
        task, container = running_container(await self._context.store.barrier(), start.task)
        name = containers.qualified(task.name, container)
        session = self._session(task.node_id, task.name, start)
        start.task = containers.qualified(task.id, container)
        if start.HasField("copy"):
            _log_copy(caller, start.copy.order, name)
        else:
            # The arguments are not logged, because they may contain a password.
            user = f" as user {start.user!r}" if start.user else ""
            logger.info("%s runs %s in %s%s", caller.name, start.command[0], name, user)
        return session

    async def _prepare_volume(self, start: warren_pb2.ExecStart, caller: ApiCaller) -> Session:
        """Returns the session of the volume's node. Only a copy that writes pins the volume."""
        copy, name = start.copy, start.copy.volume
        planned = [convert.from_message(each, ServiceSpec) for each in copy.planned]
        state = await self._context.store.barrier()
        node, unplaced = volume_nodes.choose(state, name, node=copy.node, planned=planned)
        if unplaced and (copy.order.dry_run or not copy.order.unpack):
            raise NotFound(f"volume {name} is empty: it has not been used yet")
        session = self._session(node.id, f"volume {name}", start)
        if unplaced:
            now = self._context.now()
            pins = tuple(
                ReleaseVolume(
                    name=each.spec.name,
                    id=each.id,
                    node=node.spec.name,
                    expected_version=each.version,
                    now=now,
                )
                for each in unplaced
            )
            pinning = writes.transaction(self._context, caller, pins)
            intent = writes.WriteIntent(
                command=pinning, version=state.index, respond=lambda *_: None, summary=""
            )
            await writes.execute_write(
                self._context, writes.WriteOptions(caller=caller), lambda *_: intent
            )
        copy.ClearField("planned")
        copy.stored.CopyFrom(convert.to_message(state.volumes[name]))
        _log_copy(caller, copy.order, f"volume {name}")
        return session

    def _prepare_upload(self, start: warren_pb2.ExecStart) -> Session:
        """Returns the session of the node that receives a blob of an image."""
        node = self._context.store.state.node_named(start.upload.node)
        if node is None:
            raise NotFound(f"node {start.upload.node} not found")
        if Feature.PUSHED_IMAGES.value not in node.description.features:
            raise Unsupported(f"node {node.spec.name} cannot store images; upgrade it")
        return self._session(node.id, f"node {node.spec.name}", start)

    def _session(self, node_id: str, what: str, start: warren_pb2.ExecStart) -> Session:
        session = self._sessions.get(node_id)
        if session is None:
            raise Unavailable(f"the worker of {what} is not connected")
        old = f"node {session.node_name} runs an older release of Warren"
        if start.HasField("copy") and not session.copies_files:
            raise Unsupported(f"{old}, which cannot copy files; upgrade it")
        if start.user and not session.copies_files:
            raise Unsupported(f"{old}, which cannot run a command as another user; upgrade it")
        has_options = start.env or start.working_dir or start.detach
        if has_options and Feature.EXEC_OPTIONS.value not in session.description.features:
            raise Unsupported(f"{old}, which lacks {Feature.EXEC_OPTIONS.value}; upgrade it")
        if not session.takes_streams:
            raise Unsupported(old)
        return session

    async def serve(self, requests: AsyncIterator[bytes], caller: ApiCaller, call: Any) -> None:
        """Serves the node's end of a stream."""
        name = dict(call.invocation_metadata() or ()).get(status.STREAM_KEY)
        relay = self._relays.get(str(name))
        if relay is None or relay.session.node_id != caller.name:
            raise NotFound("no client is waiting for this stream")
        await relay.join(requests, call.write)


class _Relay:
    """Connects the client's and the node's end of one stream."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self.closed = asyncio.Event()
        """The event that is set when the client has disconnected or received all output."""
        self._outputs: asyncio.Queue[bytes] = asyncio.Queue()
        """The node's messages. An empty message marks the end."""
        self._capacity = asyncio.Semaphore(1)
        self._node: asyncio.Future[Write] = asyncio.get_running_loop().create_future()
        self._last = b""

    async def wait_node(self) -> Write:
        """Waits for the node to connect, and returns the function that writes to it."""
        try:
            async with asyncio.timeout(START_TIMEOUT.total_seconds()):
                return await self._node
        except TimeoutError:
            raise DeadlineExceeded(f"{self.session.node_name} did not respond in time") from None

    async def next_output(self) -> bytes:
        """Returns the node's next message, or empty bytes after it has disconnected."""
        output = await self._outputs.get()
        self._capacity.release()
        return output

    async def join(self, requests: AsyncIterator[bytes], write: Write) -> None:
        """Relays the node's messages until either end disconnects."""
        if self._node.done():
            raise NotFound("a node is already connected to this stream")
        self._node.set_result(write)
        ends = [
            asyncio.create_task(self._read_outputs(requests)),
            asyncio.create_task(self.closed.wait()),
        ]
        try:
            await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
        finally:
            self._outputs.put_nowait(b"")
            for end in ends:
                end.cancel()

    def require_result(self) -> None:
        """Raises OutcomeUnknown if the node disconnected before reporting the command's result."""
        last = warren_pb2.ExecOutput.FromString(self._last).WhichOneof("output")
        if last not in ("exit_code", "failure"):
            message = (
                f"the connection to {self.session.node_name} was lost while the command was running"
            )
            raise OutcomeUnknown(message)

    async def _read_outputs(self, requests: AsyncIterator[bytes]) -> None:
        async for output in requests:
            await self._capacity.acquire()
            self._last = output
            self._outputs.put_nowait(output)


async def _read_start(requests: AsyncIterator[bytes]) -> warren_pb2.ExecStart:
    try:
        async with asyncio.timeout(START_TIMEOUT.total_seconds()):
            first = warren_pb2.ExecInput.FromString(await anext(requests, b""))
    except TimeoutError:
        raise InvalidInput("an exec stream must begin with a start message") from None
    if first.WhichOneof("input") != "start":
        raise InvalidInput("an exec stream must begin with a start message")
    return first.start


def _check_options(start: warren_pb2.ExecStart) -> None:
    if not all(each.find("=") > 0 for each in start.env):
        raise InvalidInput("must be NAME=VALUE", path="env")
    if start.working_dir and not start.working_dir.startswith("/"):
        raise InvalidInput(f"{start.working_dir!r} is not an absolute path", path="workdir")
    if start.detach and (start.input or start.HasField("terminal") or not start.command):
        raise InvalidInput("needs a command without input or a terminal", path="detach")


def _log_copy(caller: ApiCaller, order: warren_pb2.CopyOrder, position: str) -> None:
    if not order.dry_run:
        direction = "to" if order.unpack else "from"
        logger.info("%s copies %s %r in %s", caller.name, direction, order.path, position)


async def _forward_input(requests: AsyncIterator[bytes], write: Write) -> None:
    """Forwards the client's input. A failed write means that the node no longer needs it."""
    try:
        async for request in requests:
            await write(request)
    except (grpc.RpcError, grpc.aio.UsageError, asyncio.InvalidStateError):
        return
