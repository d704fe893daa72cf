"""Connects a browser's terminal to an exec stream.

The output is one streamed response, and the input arrives in numbered requests. The exec stream
lasts exactly as long as that response, and the node ends the command when the stream closes. Output
is read only as fast as the client takes it. The router authorizes, forwards and logs the stream as
it does for `warren exec`.
"""

import asyncio
import base64
import secrets
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from contextlib import aclosing, suppress
from datetime import datetime, timedelta
from functools import partial
from typing import Any, NoReturn

from starlette.requests import Request
from starlette.responses import Response
from starlette.types import Receive, Scope, Send

from warren.api import methods, status, warren_pb2
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.gateway import bodies, error_responses, logins, streams, terminal_requests
from warren.manager.gateway.authentication import Authenticator
from warren.manager.gateway.terminal_requests import TerminalInput, TerminalStart
from warren.manager.rpc.router import Router
from warren.model.errors import (
    Conflict,
    DeadlineExceeded,
    DriverError,
    FailedPrecondition,
    NotFound,
    OutcomeUnknown,
    Unauthenticated,
    Unavailable,
    WarrenError,
)
from warren.model.units import format_duration

TERMINALS_MAX = 64
TERMINALS_PER_USER_MAX = 16
IDLE_TIMEOUT = timedelta(minutes=30)
"""The time without input and output after which a terminal ends."""
UNATTENDED_TIMEOUT = logins.LIFETIME
"""The time without input after which a terminal ends, even if its command still writes."""
INPUT_WAIT = 5.0
"""The seconds that input waits for a command that is behind with reading."""
_QUEUED_MAX = 64
"""The number of input messages that can wait for the exec stream."""
_CHECK_INTERVAL = 5.0
_LAST_LINE_TIMEOUT = 5.0
_EXEC = methods.control("ExecStream")


class Terminals:
    """Serves the terminals of one gateway."""

    def __init__(
        self, context: ManagerContext, router: Router, authenticator: Authenticator
    ) -> None:
        self._context = context
        self._router = router
        self._authenticator = authenticator
        self._open: dict[str, _Terminal] = {}

    async def open(self, request: Request) -> Response:
        """Returns the response that runs the command and streams its output."""
        caller = await self._authorized(request)
        body = await bodies.read(request, terminal_requests.BODY)
        start = terminal_requests.parse_start(request.path_params["task"], body)
        is_browser = logins.COOKIE in request.cookies and "authorization" not in request.headers
        terminal = _Terminal(caller, start, self._context.now, is_browser=is_browser)
        return _LineResponse(partial(self._run, terminal))

    async def write(self, request: Request) -> Response:
        """Passes input to a terminal that was opened with the same credential."""
        caller = await self._authorized(request)
        terminal = self._open.get(request.path_params["terminal"])
        if terminal is None or not terminal.belongs_to(caller):
            raise NotFound("this terminal has ended, or was opened on another manager")
        body = await bodies.read(request, terminal_requests.BODY)
        typed = terminal_requests.parse_input(body)
        await terminal.acknowledge(typed.received)
        if typed.sequence:
            await terminal.write(typed)
        return Response(status_code=204)

    def sign_out(self, caller: ApiCaller) -> None:
        """Ends the credential's terminals in all browsers, since a cookie has no lasting ID."""
        for terminal in self._open.values():
            if terminal.is_browser and terminal.belongs_to(caller):
                terminal.signed_out.set()

    async def _authorized(self, request: Request) -> ApiCaller:
        caller = await self._authenticator.of(request)
        await self._router.authorize(_EXEC, caller)
        return caller

    async def _run(self, terminal: "_Terminal", lines: "_Lines") -> None:
        """Runs the command until it exits, the client leaves, or the terminal must end."""
        self._require_capacity(terminal.caller)
        # An older leader would ignore the user of a plain ExecStream.
        method = methods.control("ExecStreamAsUser") if terminal.start.message.user else _EXEC
        outputs = self._router.handle_duplex(method, terminal.inputs(), terminal.caller)
        self._open[terminal.id] = terminal
        try:
            # The relay may be waiting for its client, and would not see the stream's error.
            async with self._router.open_calls.supervising(method, terminal.caller):
                await _first_of(
                    terminal.relay(outputs, lines),
                    terminal.wait_abandoned(),
                    lines.wait_disconnected(),
                )
        finally:
            del self._open[terminal.id]

    def _require_capacity(self, caller: ApiCaller) -> None:
        own = sum(each.caller.name == caller.name for each in self._open.values())
        if own >= TERMINALS_PER_USER_MAX:
            raise Unavailable(f"{caller.name} has {own} open terminals on this manager; close one")
        if len(self._open) >= TERMINALS_MAX:
            raise Unavailable(f"this manager has {TERMINALS_MAX} open terminals; use another one")


class _Terminal:
    """The input and output of one command."""

    def __init__(
        self,
        caller: ApiCaller,
        start: TerminalStart,
        now: Callable[[], datetime],
        *,
        is_browser: bool,
    ) -> None:
        self.id = secrets.token_hex(16)
        self.caller = caller
        self.start = start
        self.is_browser = is_browser
        self.signed_out = asyncio.Event()
        self._now = now
        self._input_at = self._output_at = now()
        self._queued: asyncio.Queue[warren_pb2.ExecInput] = asyncio.Queue()
        self._sequence = 0
        self._window = 0
        """The bytes of input that the node still accepts."""
        self._sent = self._received = 0
        self._progress = asyncio.Condition()

    def belongs_to(self, caller: ApiCaller) -> bool:
        return (caller.name, caller.access) == (self.caller.name, self.caller.access)

    async def wait_abandoned(self) -> NoReturn:
        """Raises an error once the terminal is idle or its user has signed out."""
        while True:
            idle_at = max(self._input_at, self._output_at) + IDLE_TIMEOUT
            unattended_at, now = self._input_at + UNATTENDED_TIMEOUT, self._now()
            if now >= idle_at:
                raise DeadlineExceeded(f"the terminal was idle for {format_duration(IDLE_TIMEOUT)}")
            if now >= unattended_at:
                limit = format_duration(UNATTENDED_TIMEOUT)
                raise DeadlineExceeded(f"nothing was typed for {limit}")
            with suppress(TimeoutError):
                async with asyncio.timeout(_CHECK_INTERVAL):
                    await self.signed_out.wait()
                    raise Unauthenticated("you signed out")

    async def acknowledge(self, received: int) -> None:
        self._received = max(self._received, received)
        await self._notify()

    async def write(self, typed: TerminalInput) -> None:
        """Queues input once, even if its request is repeated."""

        def has_room() -> bool:
            return len(typed.data) <= self._window and self._queued.qsize() < _QUEUED_MAX

        try:
            async with asyncio.timeout(INPUT_WAIT), self._progress:
                await self._progress.wait_for(
                    lambda: typed.sequence != self._sequence + 1 or has_room()
                )
        except TimeoutError:
            raise FailedPrecondition("the command does not read its input") from None
        if typed.sequence <= self._sequence:
            return
        if typed.sequence > self._sequence + 1:
            raise Conflict(f"input {typed.sequence} arrived before input {self._sequence + 1}")
        self._sequence, self._input_at = typed.sequence, self._now()
        self._window -= len(typed.data)
        if typed.size is not None:
            self._queued.put_nowait(warren_pb2.ExecInput(resize=typed.size))
        if typed.data:
            self._queued.put_nowait(warren_pb2.ExecInput(data=typed.data))

    async def inputs(self) -> AsyncIterator[bytes]:
        yield warren_pb2.ExecInput(start=self.start.message).SerializeToString()
        while True:
            yield (await self._queued.get()).SerializeToString()
            await self._notify()

    async def relay(self, outputs: AsyncGenerator[bytes, None], lines: "_Lines") -> None:
        """Sends the command's output and its exit code. Raises WarrenError if it fails."""
        async with aclosing(outputs):
            async for data in outputs:
                output = warren_pb2.ExecOutput.FromString(data)
                match output.WhichOneof("output"):
                    case "started":
                        await lines.send({"terminal": self.id, "task": output.started})
                    case "wanted":
                        self._window += output.wanted
                        await self._notify()
                    case "stdout":
                        await self._send_output(output.stdout, lines)
                    case "exit_code":
                        await lines.send({"exit_code": output.exit_code})
                        return
                    case "failure":
                        raise _error_of(output.failure)
        raise OutcomeUnknown("the connection was lost while the command was running")

    async def _send_output(self, data: bytes, lines: "_Lines") -> None:
        """Waits for acknowledgments, because socket buffers would hold megabytes of output, all of
        which a user must watch after pressing Ctrl-C.
        """
        async with self._progress:
            await self._progress.wait_for(lambda: self._sent - self._received < self.start.window)
        self._sent, self._output_at = self._sent + len(data), self._now()
        await lines.send({"output": base64.b64encode(data).decode()})

    async def _notify(self) -> None:
        async with self._progress:
            self._progress.notify_all()


class _Lines:
    """Writes a response of JSON lines. The first line starts it."""

    def __init__(self, receive: Receive, send: Send) -> None:
        self._receive = receive
        self._send = send
        self.is_started = False

    async def send(self, line: dict[str, Any]) -> None:
        """Sends a line, and waits while the client is behind."""
        if not self.is_started:
            self.is_started = True
            headers = [(b"content-type", streams.LINES.encode()), (b"x-accel-buffering", b"no")]
            await self._send({"type": "http.response.start", "status": 200, "headers": headers})
        await self._write(error_responses.encode_json(line) + b"\n")

    async def wait_disconnected(self) -> None:
        """Waits until the client leaves, and sends keepalives meanwhile."""
        while True:
            try:
                async with asyncio.timeout(streams.KEEPALIVE_INTERVAL):
                    if (await self._receive())["type"] == "http.disconnect":
                        return
            except TimeoutError:
                if self.is_started:
                    await self._write(b"\n")

    async def finish(self, last: dict[str, Any] | None) -> None:
        """Ends the response, unless the client has stopped reading."""
        with suppress(TimeoutError):
            async with asyncio.timeout(_LAST_LINE_TIMEOUT):
                if last is not None:
                    await self.send(last)
                if self.is_started:
                    await self._write(b"", more=False)

    async def _write(self, data: bytes, *, more: bool = True) -> None:
        await self._send({"type": "http.response.body", "body": data, "more_body": more})


class _LineResponse(Response):
    """A response that `run` writes. An error before the first line gets its own HTTP status."""

    def __init__(self, run: Callable[[_Lines], Awaitable[None]]) -> None:
        super().__init__()
        self._run = run

    async def __call__(self, _scope: Scope, receive: Receive, send: Send) -> None:
        lines, last = _Lines(receive, send), None
        try:
            await self._run(lines)
        except WarrenError as error:
            if not lines.is_started:
                raise
            last = error_responses.error_body(error)
        await lines.finish(last)


def _error_of(failure: warren_pb2.ExecFailure) -> WarrenError:
    """Returns the node's error. A program that is missing is not an error of the server."""
    error = status.error_named(failure.error, failure.message)
    return FailedPrecondition(failure.message) if type(error) is DriverError else error


async def _first_of(*parts: Awaitable[None]) -> None:
    """Runs the parts until one of them returns or raises, and cancels the others."""
    tasks = [asyncio.ensure_future(part) for part in parts]
    try:
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
    next(task for task in tasks if task in done).result()
