"""Runs one call of a driver program, with a deadline and a limit on its output.

The worker cannot mount, so systemd runs the program as a transient unit, in the host's mount
namespace. systemd also enforces the deadline if the worker exits, and kills the processes that the
program leaves behind. Without systemd, the program runs in a process group of its own.
"""

import asyncio
import os
import signal
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path

from warren.model.errors import DriverError, DriverTimeout
from warren.model.units import format_bytes, format_duration

OUTPUT_MAX = 64 * 1024
_ERRORS_MAX = 1024 * 1024
_SYSTEMD = Path("/run/systemd/system")


@dataclass(frozen=True, slots=True, kw_only=True)
class Invocation:
    """A command line with its input."""

    command: Sequence[str]
    deadline: timedelta
    input: bytes = b""
    environment: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class Exit:
    """The exit code and the output of a program."""

    code: int
    output: bytes
    errors: bytes


def has_systemd() -> bool:
    """Returns True if this process can start transient units."""
    return _SYSTEMD.exists() and os.geteuid() == 0


async def run(invocation: Invocation, *, systemd: bool) -> Exit:
    """Runs the program. Raises DriverTimeout or DriverError, without naming the program."""
    ended = asyncio.Event()
    with closing(_Pipe(OUTPUT_MAX, ended)) as output, closing(_Pipe(_ERRORS_MAX, ended)) as errors:
        process = await asyncio.create_subprocess_exec(
            *(_as_unit(invocation) if systemd else invocation.command),
            stdin=asyncio.subprocess.PIPE,
            stdout=output.writer,
            stderr=errors.writer,
            env={**os.environ, **invocation.environment},
            cwd="/",
            start_new_session=True,
        )
        exiting = asyncio.create_task(process.communicate(invocation.input))
        exiting.add_done_callback(lambda _: ended.set())
        try:
            async with asyncio.timeout(invocation.deadline.total_seconds()):
                await ended.wait()
        except TimeoutError:
            limit = format_duration(invocation.deadline)
            raise DriverTimeout(f"it did not finish within {limit}, and was killed") from None
        finally:
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(process.pid, signal.SIGKILL)
            await asyncio.wait([exiting], timeout=1)
        written = output.result("output"), errors.result("error output")
        assert process.returncode is not None, "only an overflow ends the wait before the exit"
        return Exit(code=process.returncode, output=written[0], errors=written[1])


def _as_unit(invocation: Invocation) -> Sequence[str]:
    return (
        *("systemd-run", "--quiet", "--wait", "--collect", "--pipe"),
        # The worker's own timer must fire first, because the exit code does not show a timeout.
        f"--property=RuntimeMaxSec={invocation.deadline.total_seconds() + 1:g}",
        "--property=KillSignal=SIGKILL",  # A child that ignored SIGTERM would fail the unit.
        *(f"--setenv={name}={value}" for name, value in invocation.environment.items()),
        "--",
        *(word.replace("$", "$$") for word in invocation.command),  # systemd expands variables.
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
                self._data += os.read(self._reader, OUTPUT_MAX)  # `writer` is open, so no EOF.
            asyncio.get_running_loop().remove_reader(self._reader)
            self._overflowed.set()
