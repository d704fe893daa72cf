"""Runs a program outside the daemon's sandbox, in a transient systemd unit.

The unit runs `unit_runner.py`, which gets the command, its environment and its standard streams
from this process, over a private socket. Any user can read a unit's properties, so they contain
none of these. `systemd-run --wait` and `--pipe` are not an option: they need the D-Bus broker,
which a host may not have, and which SELinux does not allow to handle a service's pipes.

Without systemd, the runner is started directly, and has the caller's privileges.
"""

import asyncio
import json
import os
import shutil
import socket
import sys
import tempfile
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import ExitStack, asynccontextmanager, closing, suppress
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path

from warren.drivers.host import commands, descriptors, fallbacks
from warren.drivers.host.host_errors import as_driver_error
from warren.model.errors import DriverError, DriverTimeout
from warren.model.units import format_bytes, format_duration

EVERYWHERE = Path("/")
_OUTPUT_MAX = 64 * 1024
_ERRORS_MAX = 1024 * 1024
_START_SECONDS = 30
_GRACE_SECONDS = 10
_SYSTEMD = Path("/run/systemd/system")
_RUNNER = Path(__file__).resolve().with_name("unit_runner.py")
"""The path is resolved, because an upgrade switches the link to the agent before it restarts."""
_IN_BACKGROUND = ("/bin/sh", "-c", 'cd /; "$@" > /dev/null 2>&1 &', "sh")
"""Starts a command and exits at once, as systemd-run does."""
_INHERITED_VARIABLES = ("PATH", "OPENSSL_CONF")
"""The variables by which the worker's unit selects the portable runtime."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Program:
    """A command line, and the unit that it runs in."""

    command: Sequence[str]
    deadline: timedelta | None = None
    """How long `run` waits. systemd enforces it too, in case the caller exits."""
    environment: Mapping[str, str] = field(default_factory=lambda: _inherited(), repr=False)
    """The variables that the program gets in addition to those of any service."""
    sandbox: Sequence[str] = ()
    """The unit's properties. Without any, it has all privileges and the host's mount namespace."""
    outlives_caller: bool = False
    """True if the program continues when its caller is canceled or exits."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Exit:
    """The exit code and the output of a program. The code is negative for a signal."""

    code: int
    output: bytes
    errors: bytes

    @property
    def reason(self) -> str:
        """The first line of the error output, or else the exit code."""
        lines = self.errors.decode(errors="replace").splitlines()
        return next(iter(lines), f"it exited with code {self.code}")


class Process:
    """A started program."""

    def __init__(self, runner: socket.socket) -> None:
        self._runner = runner

    async def wait(self) -> int:
        """Returns the exit code. Call it once. Raises DriverError if the unit was stopped."""
        with suppress(ConnectionError):
            if code := await asyncio.get_running_loop().sock_recv(self._runner, 16):
                return int(code)
        raise DriverError("its unit was stopped")

    def kill(self) -> None:
        """Kills the program and its children."""
        with suppress(ConnectionError):
            self._runner.send(b"\n", socket.MSG_NOSIGNAL)


def confined(*capabilities: str) -> tuple[str, ...]:
    """Returns the sandbox of a program that has only these capabilities."""
    return (
        "NoNewPrivileges=yes",
        "SystemCallArchitectures=native",
        "SystemCallFilter=@system-service",
        "SystemCallErrorNumber=EPERM",
        f"CapabilityBoundingSet={' '.join(f'CAP_{each}' for each in capabilities)}",
    )


def for_volumes(writable: Path | None) -> tuple[str, ...]:
    """Returns the sandbox of a program that handles a volume's files, and writes in `writable`.

    The worker's own unit may not create what a volume can contain: set-user-ID and set-group-ID
    bits, file capabilities, trusted attributes and devices.
    """
    properties = [
        *confined("CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "MKNOD", "SETFCAP", "SYS_ADMIN"),
        "RestrictAddressFamilies=AF_UNIX AF_INET",
        "RestrictNamespaces=yes",
    ]
    if writable != EVERYWHERE:
        properties.append("ProtectSystem=strict")
    if writable not in (None, EVERYWHERE):
        escaped = str(writable).replace("\\", "\\\\").replace('"', '\\"')
        properties.append(f'ReadWritePaths="{escaped}"')
    return tuple(properties)


async def run(program: Program, stdin: bytes = b"", *, systemd: bool | None = None) -> Exit:
    """Runs the program to its end. Raises DriverTimeout or DriverError, without naming it."""
    ended = asyncio.Event()
    with ExitStack() as stack:
        with as_driver_error("create its streams"):
            output = stack.enter_context(closing(_Pipe(_OUTPUT_MAX, ended)))
            errors = stack.enter_context(closing(_Pipe(_ERRORS_MAX, ended)))
            # The input may be secret, so it stays in memory.
            source = stack.enter_context(os.fdopen(descriptors.open_memory("input"), "wb", 0))
            os.pwrite(source.fileno(), stdin, 0)
        streams = (source.fileno(), output.writer, errors.writer)
        async with started(program, streams, systemd=systemd) as process:
            exiting = asyncio.create_task(process.wait())
            exiting.add_done_callback(lambda _: ended.set())
            try:
                with suppress(TimeoutError):
                    seconds = program.deadline.total_seconds() if program.deadline else None
                    await asyncio.wait_for(ended.wait(), seconds)
                is_late = not ended.is_set()
                process.kill()
                await asyncio.wait([exiting], timeout=_GRACE_SECONDS)
            finally:
                exiting.cancel()
                await asyncio.gather(exiting, return_exceptions=True)
        if is_late and program.deadline:
            limit = format_duration(program.deadline)
            raise DriverTimeout(f"it did not finish within {limit}, and was killed")
        written = output.result("output"), errors.result("error output")
        return Exit(code=exiting.result(), output=written[0], errors=written[1])


@asynccontextmanager
async def started(
    program: Program, streams: Sequence[int], *, systemd: bool | None = None
) -> AsyncIterator[Process]:
    """Starts the program with its standard input, output and error. Raises DriverError.

    The end of the block kills the program, unless it outlives its caller.
    """
    name, *arguments = program.command
    path = shutil.which(name) if "/" not in name else name
    if path is None:
        raise DriverError(f"{name} is not installed on this node")
    request = {
        "command": [path, *arguments],
        "environment": dict(program.environment),
        "outlives_caller": program.outlives_caller,
    }
    with as_driver_error("start a unit"):
        runner = await _start_runner(program, systemd=systemd)
    with runner:
        with as_driver_error("start a unit"):
            socket.send_fds(runner, [b"\n"], streams)
            line = json.dumps(request).encode() + b"\n"
            await asyncio.get_running_loop().sock_sendall(runner, line)
        yield Process(runner)


def _inherited() -> Mapping[str, str]:
    return {name: os.environ[name] for name in _INHERITED_VARIABLES if name in os.environ}


def _has_systemd() -> bool:
    if _SYSTEMD.exists() and os.geteuid() == 0:
        return True
    fallbacks.report("programs run without a unit of their own", "this needs systemd and root")
    return False


async def _start_runner(program: Program, *, systemd: bool | None) -> socket.socket:
    """Starts the runner, and returns its connection."""
    systemd = _has_systemd() if systemd is None else systemd
    # A daemon's /tmp is private, but the unit can see its runtime directory.
    parent = os.environ.get("RUNTIME_DIRECTORY")
    with (
        tempfile.TemporaryDirectory(prefix="warren-run-", dir=parent) as directory,
        socket.socket(socket.AF_UNIX) as listener,
    ):
        unit, address = Path(directory).name, f"{directory}/socket"
        listener.bind(address)
        listener.listen()
        listener.setblocking(False)
        runner = (sys.executable, "-I", "-S", str(_RUNNER), address)
        command = _as_unit(unit, runner, program) if systemd else (*_IN_BACKGROUND, *runner)
        code, _, reason = await commands.run(command)
        if not code:
            with suppress(TimeoutError):
                async with asyncio.timeout(_START_SECONDS):
                    return (await asyncio.get_running_loop().sock_accept(listener))[0]
            reason = f"it did not respond within {_START_SECONDS} s"
        raise DriverError(f"cannot start a unit: {reason}; see `journalctl -u {unit}`")


def _as_unit(unit: str, runner: Sequence[str], program: Program) -> Sequence[str]:
    properties = [
        "Description=Program of a Warren node",
        "Type=exec",
        "KillSignal=SIGKILL",  # A child that ignored SIGTERM would delay the unit's end.
        *program.sandbox,
    ]
    if program.deadline:  # The caller's timer must fire first, because it names the cause.
        seconds = program.deadline.total_seconds() + _GRACE_SECONDS
        properties.append(f"RuntimeMaxSec={seconds:.0f}")
    return (
        *("systemd-run", "--quiet", "--collect", f"--unit={unit}"),
        *(f"--property={each}" for each in properties),
        "--",
        *(word.replace("$", "$$") for word in runner),  # systemd expands variables.
    )


class _Pipe:
    """Collects output without waiting for its end, which a child of the program could delay."""

    def __init__(self, limit: int, overflowed: asyncio.Event) -> None:
        self._limit = limit
        self._overflowed = overflowed
        self._data = bytearray()
        self._reader, self.writer = os.pipe()
        os.set_blocking(self._reader, False)
        asyncio.get_running_loop().add_reader(self._reader, self._read)

    def result(self, noun: str) -> bytes:
        """Returns what was written. Raises DriverError if it exceeds the limit."""
        self._read()
        if len(self._data) > self._limit:
            raise DriverError(f"its {noun} exceeds {format_bytes(self._limit)}")
        return bytes(self._data)

    def close(self) -> None:
        asyncio.get_running_loop().remove_reader(self._reader)
        os.close(self._reader)
        os.close(self.writer)

    def _read(self) -> None:
        with suppress(BlockingIOError):
            while len(self._data) <= self._limit:
                self._data += os.read(self._reader, _OUTPUT_MAX)  # `writer` is open, so no EOF.
            asyncio.get_running_loop().remove_reader(self._reader)
            self._overflowed.set()
