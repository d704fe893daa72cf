"""The `Commands` driver of the simulated workers: it records commands and scripts their output."""

import asyncio
import signal
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Literal

from warren.drivers.runtime.protocols import CommandRequest, ExecOutput, RunningCommand
from warren.model.instances import Instance
from warren.testing.fake_commands import FakeCommands


class ScriptedCommands(FakeCommands):
    """Runs commands that write `output`, followed by all of their input."""

    def __init__(self) -> None:
        super().__init__()
        self.output = ExecOutput(stdout=b"hello\n", stderr=b"", exit_code=0)
        self.run_locally = False
        """True if commands run as child processes of the test instead."""
        self.ends_on: Literal["input", "signal", "resize"] = "input"
        """The event that ends a command. One that waits for a signal or a resize first writes the
        line `ready`.
        """
        self.started: list[tuple[str, ...]] = []
        self.terminals: list[tuple[int, int]] = []
        """The columns and rows of each terminal, when it is opened and when it is resized."""
        self.signals: list[str] = []

    @asynccontextmanager
    async def run(self, instance: Instance, order: CommandRequest) -> AsyncIterator[RunningCommand]:
        self.started.append(order.command)
        if order.terminal is not None:
            self.terminals.append(order.terminal)
        if self.run_locally:
            async with super().run(instance, order) as command:
                yield command
        else:
            yield _ScriptedCommand(self, order)


class _ScriptedCommand:
    def __init__(self, script: ScriptedCommands, order: CommandRequest) -> None:
        self._script = script
        self._input = b""
        self._stdout: asyncio.Queue[bytes] = asyncio.Queue()
        self._stderr: asyncio.Queue[bytes] = asyncio.Queue()
        self._ended = asyncio.Event()
        if script.ends_on != "input":
            self._stdout.put_nowait(b"ready\n")
        elif order.terminal is not None or not order.input:
            self._end("input")

    async def read(self, *, stderr: bool = False) -> bytes:
        return await (self._stderr if stderr else self._stdout).get()

    async def write(self, data: bytes) -> None:
        self._input += data

    async def end_input(self) -> None:
        self._end("input")

    async def resize(self, columns: int, rows: int) -> None:
        self._script.terminals.append((columns, rows))
        self._end("resize")

    def signal(self, number: int) -> None:
        if not self._ended.is_set():
            self._script.signals.append(signal.Signals(number).name)
            self._end("signal")

    async def wait(self) -> int:
        await self._ended.wait()
        return self._script.output.exit_code

    def _end(self, cause: str) -> None:
        if cause != self._script.ends_on:
            return
        output = self._script.output
        for data in (output.stdout + self._input, b""):
            self._stdout.put_nowait(data)
        for data in (output.stderr, b""):
            self._stderr.put_nowait(data)
        self._ended.set()
