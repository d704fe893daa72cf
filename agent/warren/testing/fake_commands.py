"""Provides a `drivers.ports.Commands` for tests that runs commands locally, without a container.

It passes the contract tests of the real driver.
"""

import asyncio
import fcntl
import os
import signal as signals
import socket
import struct
import termios
from collections.abc import AsyncIterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path
from subprocess import DEVNULL

from warren.copying import accounts, roots
from warren.copying.roots import ContainerRoot
from warren.drivers.runtime import fifos, processes, socket_maker, task_sockets
from warren.drivers.runtime.protocols import CommandRequest
from warren.model.errors import DriverError, FailedPrecondition, WarrenError
from warren.model.instances import Instance


class FakeCommands:
    """Runs commands as child processes of the test."""

    def __init__(self) -> None:
        self.failure: WarrenError | None = None
        """The error that `run` raises, if set."""
        self.running: list[FakeCommand] = []
        self.root = Path("/")
        """The root directory of every container, used for copies and user lookups."""
        self.user = (os.getuid(), os.getgid())
        """The user and group that own files which are copied into a container."""
        self.deferred: tuple[str, ...] = ()
        """The command that every container has deferred, if any."""

    @asynccontextmanager
    async def run(self, instance: Instance, order: CommandRequest) -> AsyncIterator["FakeCommand"]:
        if self.failure is not None:
            raise self.failure
        order = replace(order, command=order.command or self.deferred)
        if not order.command:
            raise FailedPrecondition("the container is already running its command")
        command = FakeCommand(self._as_user(order) if order.user else order)
        try:
            await command.start()
        except OSError as error:
            command.close()
            message = f"cannot run {order.command[0]}: {error.strerror}"
            raise DriverError(message) from error
        self.running.append(command)
        try:
            yield command
        finally:
            self.running.remove(command)
            await command.end()

    def connect(
        self, instance: Instance, port: int
    ) -> AbstractAsyncContextManager[task_sockets.Connection]:
        """Connects to this process's loopback, because the instance's address is made up."""

        async def new_socket() -> socket.socket:
            return socket_maker.new_socket()

        return task_sockets.connected("", port, new_socket)

    @asynccontextmanager
    async def files(self, instance: Instance) -> AsyncIterator[ContainerRoot]:
        with roots.open_root(self.root) as root:
            yield ContainerRoot(root=root, uid=self.user[0], gid=self.user[1])

    async def remove_leftovers(self) -> None:
        """Does nothing, because there are never any leftovers."""

    async def close(self) -> None:
        """Does nothing, because no command outlives its context."""

    def _as_user(self, order: CommandRequest) -> CommandRequest:
        """Uses `setpriv`, because subprocess's `user` option forks, which crashes with gRPC."""
        with roots.open_root(self.root) as root:
            user = accounts.user(root, order.user)
        groups = ",".join(map(str, (user.gid, *user.groups)))
        identity = (f"--reuid={user.uid}", f"--regid={user.gid}", f"--groups={groups}")
        return replace(order, command=("setpriv", *identity, *order.command))


class FakeCommand:
    """A local process with pipes or a terminal."""

    def __init__(self, order: CommandRequest) -> None:
        self._order = order
        self._process: asyncio.subprocess.Process | None = None
        self._ours: dict[str, int] = {}
        self._theirs: dict[str, int] = {}

    async def start(self) -> None:
        self._open()
        self._process = await asyncio.create_subprocess_exec(
            *self._order.command,
            stdin=self._theirs.get("stdin", DEVNULL),
            stdout=self._theirs["stdout"],
            stderr=self._theirs["stderr"],
            start_new_session=True,
            cwd=self._order.working_dir or None,
            env=os.environ | dict(each.split("=", 1) for each in self._order.env),
        )
        for descriptor in set(self._theirs.values()):
            os.close(descriptor)
        self._theirs = {}

    async def read(self, *, stderr: bool = False) -> bytes:
        if stderr and self._order.terminal:
            return b""
        with suppress(OSError):  # EIO means that the terminal's last process has exited.
            return await fifos.read(self._ours["stderr" if stderr else "stdout"])
        return b""

    async def write(self, data: bytes) -> None:
        if "stdin" in self._ours:
            await fifos.write(self._ours["stdin"], data)

    async def end_input(self) -> None:
        if "stdin" in self._ours and not self._order.terminal:
            os.close(self._ours.pop("stdin"))

    async def resize(self, columns: int, rows: int) -> None:
        size = struct.pack("HHHH", rows, columns, 0, 0)
        fcntl.ioctl(self._ours["stdout"], termios.TIOCSWINSZ, size)

    def signal(self, number: int) -> None:
        assert self._process is not None
        ended = self._process.returncode is not None
        processes.signal_session(self._process.pid, number, ended=ended)

    async def wait(self) -> int:
        assert self._process is not None
        code = await self._process.wait()
        return code if code >= 0 else 128 - code

    async def end(self) -> None:
        assert self._process is not None
        if self._process.returncode is None:
            processes.signal_session(self._process.pid, signals.SIGKILL)
            await self._process.wait()
        self.close()

    def close(self) -> None:
        for descriptor in {*self._ours.values(), *self._theirs.values()}:
            os.close(descriptor)

    def _open(self) -> None:
        if self._order.terminal is not None:
            ours, theirs = os.openpty()
            self._ours = {"stdin": ours, "stdout": ours}
            self._theirs = {"stdin": theirs, "stdout": theirs, "stderr": theirs}
            columns, rows = self._order.terminal
            fcntl.ioctl(ours, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))
        else:
            for name in ("stdout", "stderr"):
                self._ours[name], self._theirs[name] = os.pipe()
            if self._order.input:
                self._theirs["stdin"], self._ours["stdin"] = os.pipe()
        for descriptor in set(self._ours.values()):
            os.set_blocking(descriptor, False)
