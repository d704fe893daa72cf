"""Runs users' commands in tasks and streams their input and output.

Each command has its own stream to the leader on a separate connection, so it cannot block the
session and can outlive it. Input is flow-controlled, so that a signal never waits behind unread
input. A command is terminated when its stream closes, unless it is detached.
"""

import asyncio
import logging
from collections import Counter
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from signal import SIGKILL
from typing import Any

import grpc

from warren import compression
from warren.api import convert, status, warren_pb2, warren_pb2_grpc
from warren.drivers.runtime.protocols import CommandRequest, Commands, RunningCommand
from warren.model import containers, signals
from warren.model.copies import CopyOrder
from warren.model.errors import DeadlineExceeded, FailedPrecondition, InvalidInput
from warren.model.instances import Instance
from warren.model.pushed_images import ImageBlob
from warren.model.units import format_duration
from warren.model.volumes import Volume
from warren.shielding import shielded
from warren.worker import failures
from warren.worker.session import blob_uploads
from warren.worker.session.copies import FileCopier, VolumeAccess
from warren.worker.tasks.pushed_images import PushedImages

log = logging.getLogger(__name__)

MAX_STREAMS = 64
MAX_CONNECTIONS = 256
"""The limit on forwarded connections. It is separate, so that they never keep a command out."""
WINDOW = 512 * 1024
"""The maximum number of input bytes in flight."""
_DRAIN_TIMEOUT_SECONDS = 3.0
_DRAIN_BYTES_MAX = 2**20
"""The limit on output read after a command exits. Its background processes may write forever."""

_StartCommand = Callable[[warren_pb2.ExecStart], AbstractAsyncContextManager[RunningCommand]]


class ExecStreamServer:
    """Serves the exec, copy, upload and port forwarding streams of one worker."""

    def __init__(
        self,
        commands: Commands,
        find: Callable[[str], Instance],
        connect: Callable[[], grpc.aio.Channel],
        volumes: VolumeAccess,
        pushed_images: PushedImages | None = None,
    ) -> None:
        """`find` returns a task's running instance. `connect` returns a channel to the leader."""
        self._commands = commands
        self._find = find
        self._pushed_images = pushed_images
        self._connect = connect
        self._copies = FileCopier(commands, find, volumes)
        self._streams: set[asyncio.Task[None]] = set()
        self._open = Counter[str]()

    def begin(self, name: str) -> None:
        """Opens the stream that the leader requested."""
        stream = asyncio.create_task(self._serve(name))
        self._streams.add(stream)
        stream.add_done_callback(self._streams.discard)

    async def run(self) -> None:
        """Runs until canceled, then terminates all commands."""
        try:
            await self._commands.remove_leftovers()
            await asyncio.Event().wait()
        finally:
            for stream in self._streams:
                stream.cancel()
            await asyncio.gather(*self._streams, return_exceptions=True)
            await self._commands.close()

    async def _serve(self, name: str) -> None:
        metadata = ((status.STREAM_KEY, name),)
        try:
            async with self._connect() as channel:
                stub: Any = warren_pb2_grpc.DispatcherStub(channel)
                await _Stream(stub.ExecStream(metadata=metadata)).serve(self._counted)
        except _STREAM_ERRORS:
            log.debug("exec stream disconnected")
        except Exception:
            # A bug in one stream must not stop the others.
            log.exception("exec stream failed")

    @asynccontextmanager
    async def _counted(self, start: warren_pb2.ExecStart) -> AsyncIterator[RunningCommand]:
        limit, kind = MAX_STREAMS, f"running {MAX_STREAMS} commands"
        if _is_connection(start):
            limit, kind = MAX_CONNECTIONS, f"forwarding {MAX_CONNECTIONS} connections"
        if self._open[kind] >= limit:
            raise FailedPrecondition(f"the node is already {kind}; try again later")
        self._open[kind] += 1
        try:
            async with self._start(start) as command:
                yield command
        finally:
            self._open[kind] -= 1

    def _start(self, start: warren_pb2.ExecStart) -> AbstractAsyncContextManager[RunningCommand]:
        if _is_connection(start):
            return self._commands.connect(self._find(start.task), start.port)
        if start.HasField("upload"):
            if self._pushed_images is None:
                raise FailedPrecondition("this agent does not support pushed images")
            blob = convert.from_message(start.upload.blob, ImageBlob)
            return blob_uploads.receiving(self._pushed_images, blob)
        if start.HasField("copy"):
            copy = convert.from_message(start.copy.order, CopyOrder)
            if start.copy.volume:
                return self._copies.in_volume(convert.from_message(start.copy.stored, Volume), copy)
            return self._copies.in_task(start.task, copy)
        size = start.terminal
        order = CommandRequest(
            command=tuple(start.command),
            input=start.input,
            terminal=(size.columns, size.rows) if start.HasField("terminal") else None,
            user=start.user,
            env=tuple(start.env),
            working_dir=start.working_dir,
        )
        return self._commands.run(self._find(start.task), order)


def _is_connection(start: warren_pb2.ExecStart) -> bool:
    """Ignores a port beside anything else, because the leader has authorized and logged that."""
    is_other = start.command or start.HasField("copy") or start.HasField("upload")
    return bool(start.port) and not is_other


class _StreamClosed(Exception):
    """The peer has closed the stream."""


_STREAM_ERRORS = (
    _StreamClosed,
    grpc.aio.AioRpcError,
    grpc.aio.InternalError,
    asyncio.InvalidStateError,
)
"""The errors that mean the stream itself failed, so no response can be sent."""


class _Stream:
    """Connects one command to its stream."""

    def __init__(self, call: Any) -> None:
        self._call = call
        self._messages: asyncio.Queue[warren_pb2.ExecInput | None] = asyncio.Queue()
        """The messages from the user. None marks the end."""
        self._write_lock = asyncio.Lock()
        self._input: asyncio.Queue[bytes | None] = asyncio.Queue()
        self._window = 0
        self._interrupted = False
        self._may_compress = False
        self._reports_end = False
        """True if the end of stdout is sent, because the input may continue after it."""
        self._finished = False

    async def serve(self, begin: _StartCommand) -> None:
        """Serves the stream from its first message to its last."""
        reading = asyncio.create_task(self._read())
        try:
            await self._respond(begin)
        finally:
            reading.cancel()  # Canceling the read earlier would cancel the whole call.

    async def _respond(self, begin: _StartCommand) -> None:
        try:
            code = await self._run((await self._next()).start, begin)
            last = warren_pb2.ExecOutput(exit_code=code)
        except _STREAM_ERRORS:
            raise
        except Exception as cause:  # noqa: BLE001 - every error becomes the answer
            error = failures.reportable(cause, "a command")
            message = failures.message_of(error)
            failure = warren_pb2.ExecFailure(error=type(error).__name__, message=message)
            last = warren_pb2.ExecOutput(failure=failure)
        await self._finish(last)

    async def _finish(self, last: warren_pb2.ExecOutput) -> None:
        if not self._finished:
            self._finished = True
            await self._send(last)
            await self._call.done_writing()
            await self._call.code()

    async def _run(self, start: warren_pb2.ExecStart, begin: _StartCommand) -> int:
        timeout = start.timeout.ToTimedelta()
        self._may_compress = start.accepts_compressed
        self._reports_end = _is_connection(start)
        try:
            async with (
                asyncio.timeout(timeout.total_seconds() or None),
                begin(start) as command,
            ):
                task_id = containers.split(start.task)[0]
                await self._send(warren_pb2.ExecOutput(started=task_id, accepts_compressed=True))
                if start.detach:
                    return await self._detach(command)
                if start.input:
                    await self._grant_window(WINDOW)
                return await self._relay(command)
        except TimeoutError:
            program = start.command[0] if start.command else "the copy"
            message = f"{program} did not finish within {format_duration(timeout)}"
            raise DeadlineExceeded(message) from None

    async def _detach(self, command: RunningCommand) -> int:
        """Ends the stream, and discards the output, because a full pipe would block the command."""

        async def discard(*, stderr: bool) -> None:
            while await command.read(stderr=stderr):
                pass

        with suppress(*_STREAM_ERRORS):  # The client leaves as soon as it has the exit code.
            await self._finish(warren_pb2.ExecOutput(exit_code=0))
        readers = [asyncio.create_task(discard(stderr=each)) for each in (False, True)]
        try:
            return await command.wait()
        finally:
            for reader in readers:
                reader.cancel()

    async def _relay(self, command: RunningCommand) -> int:
        """Relays I/O until the command has exited and all of its output is sent.

        Returns the exit code. Leaving earlier terminates the command.
        """
        try:
            async with asyncio.TaskGroup() as group:
                helpers = [
                    group.create_task(self._handle_input(command)),
                    group.create_task(self._feed(command)),
                ]
                code = await self._copy_until_exit(command)
                for helper in helpers:
                    helper.cancel()
        except ExceptionGroup as errors:  # `except*` would keep the error wrapped in a group.
            raise errors.exceptions[0] from None
        return code

    async def _handle_input(self, command: RunningCommand) -> None:
        """Handles the input, signals and resize events that the user sends."""
        while True:
            message = await self._next()
            match message.WhichOneof("input"):
                case "data":
                    data = message.data
                    data = compression.decompress(data) if message.compressed else data
                    self._window -= len(data)
                    if self._window < 0:
                        raise InvalidInput(
                            "the client sent more input than the flow-control window allows"
                        )
                    self._input.put_nowait(data)
                case "end":
                    self._input.put_nowait(b"")
                case "signal":
                    number = signals.number(message.signal)
                    if number is None:
                        raise InvalidInput(
                            f"{message.signal!r} is not a valid signal", path="signal"
                        )
                    self._interrupted = True
                    command.signal(number)
                case "resize":
                    await command.resize(message.resize.columns, message.resize.rows)

    async def _feed(self, command: RunningCommand) -> None:
        """Writes input to the command as fast as the command reads it."""
        taken = 0
        while data := await self._input.get():
            await command.write(data)
            taken += len(data)
            if taken >= WINDOW // 4:
                await self._grant_window(taken)
                taken = 0
        await command.end_input()

    async def _grant_window(self, size: int) -> None:
        self._window += size
        await self._send(warren_pb2.ExecOutput(wanted=size))

    async def _copy_until_exit(self, command: RunningCommand) -> int:
        exit_ = asyncio.create_task(self._wait(command))
        copies = [
            asyncio.create_task(self._copy(command, exit_, stderr=stderr))
            for stderr in (False, True)
        ]
        try:
            await asyncio.gather(*copies)
            return await exit_
        finally:
            for part in (exit_, *copies):
                part.cancel()

    async def _wait(self, command: RunningCommand) -> int:
        """Returns the exit code. After a signal, also kills background jobs, which ignore
        SIGINT.
        """
        code = await command.wait()
        if self._interrupted:
            command.signal(SIGKILL)
        return code

    async def _copy(
        self, command: RunningCommand, exit_: asyncio.Task[int], *, stderr: bool
    ) -> None:
        """Copies stdout or stderr to the stream until EOF.

        After the command exits, reading is bounded. The pipe may still hold its output, but a
        background process may also write to it forever.
        """
        drained, compressor = 0, compression.Compressor(enabled=self._may_compress)
        while drained < _DRAIN_BYTES_MAX:
            reading = asyncio.create_task(command.read(stderr=stderr))
            try:
                await asyncio.wait((reading, exit_), return_when=asyncio.FIRST_COMPLETED)
                if not reading.done():
                    await asyncio.wait([reading], timeout=_DRAIN_TIMEOUT_SECONDS)
                data = reading.result() if reading.done() else b""
            finally:
                reading.cancel()
            if not data:
                if self._reports_end and not stderr:
                    await self._send(warren_pb2.ExecOutput(stdout=b""))
                return
            drained += len(data) if exit_.done() else 0
            member = compressor.compress(data)
            output = warren_pb2.ExecOutput(compressed=bool(member))
            setattr(output, "stderr" if stderr else "stdout", member or data)
            await self._send(output)

    async def _read(self) -> None:
        with suppress(grpc.aio.AioRpcError):
            async for message in self._call:
                self._messages.put_nowait(message)
        self._messages.put_nowait(None)

    async def _next(self) -> warren_pb2.ExecInput:
        message = await self._messages.get()
        if message is None:
            raise _StreamClosed
        return message

    async def _send(self, message: warren_pb2.ExecOutput) -> None:
        """Sends a message even if canceled, because a canceled write cancels the whole call."""
        await shielded(self._write(message))

    async def _write(self, message: warren_pb2.ExecOutput) -> None:
        async with self._write_lock:
            await self._call.write(message)
