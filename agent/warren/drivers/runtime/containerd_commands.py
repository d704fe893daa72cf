"""Implements `Commands`: runs commands in containers through containerd's native API.

CRI cannot close a command's stdin, but containerd can: stdio uses named pipes, which its shim
copies to and from the command. The containers are those that CRI created, in CRI's namespace. runc
makes each command a session leader, so the session identifies all of its child processes.
"""

import asyncio
import json
import logging
import os
import secrets
import shutil
import signal as signals
from collections.abc import AsyncIterator
from contextlib import AbstractAsyncContextManager, ExitStack, asynccontextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

import grpc
from google.protobuf.any_pb2 import Any as AnyMessage
from google.protobuf.message import Message

from warren.copying import accounts, roots
from warren.copying.roots import ContainerRoot
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime import cri_errors, deferred_commands, fifos, processes, task_sockets
from warren.drivers.runtime.containerd_calls import invoke
from warren.drivers.runtime.protocols import CommandRequest
from warren.model.errors import DriverError, FailedPrecondition, Unsupported
from warren.model.instances import Instance
from warren.retrying import RetryBackoff
from warren.shielding import shielded

log = logging.getLogger(__name__)

T = TypeVar("T", bound=Message)

_CALL_TIMEOUT = 10.0
_START_TIMEOUT = 60.0
_DELETE_TIMEOUT = 30.0
_GRACE_SECONDS = 5.0
"""The time between SIGTERM and SIGKILL, in seconds."""
_PROCESS = "types.containerd.io/opencontainers/runtime-spec/1/Process"
_RUNNING = 2
"""The RUNNING value of containerd's process status enum."""
_CONTAINER = "container"
"""The name of the file, next to the pipes, that holds the command's container ID."""


class ContainerdCommands:
    """Runs commands for one worker. Anything in `directory` at startup is from an earlier one."""

    def __init__(self, endpoint: str, directory: Path) -> None:
        self._directory = directory
        self._tasks = _TasksClient(endpoint)
        self._sockets = task_sockets.SocketPool(self._tasks.open_network)
        self._id_prefix = f"warren-{secrets.token_hex(4)}-"
        self._closing = asyncio.Event()
        self._cleanups: set[asyncio.Task[None]] = set()

    @asynccontextmanager
    async def run(
        self, instance: Instance, order: CommandRequest
    ) -> AsyncIterator["ContainerdCommand"]:
        directory = self._directory / f"{self._id_prefix}{secrets.token_hex(4)}"
        command = ContainerdCommand(self._tasks, instance.container_id, directory, order)
        try:
            with cri_errors.translated(f"run {next(iter(order.command), 'the command')}"):
                await self._start(command, instance)
            yield command
        finally:
            end = asyncio.create_task(command.end(self._closing))
            self._cleanups.add(end)
            end.add_done_callback(self._cleanups.discard)

    def connect(
        self, instance: Instance, port: int
    ) -> AbstractAsyncContextManager[task_sockets.Connection]:
        new_socket = partial(self._sockets.take, instance.container_id)
        return task_sockets.connected(instance.address, port, new_socket)

    def files(self, instance: Instance) -> AbstractAsyncContextManager[ContainerRoot]:
        return self._tasks.files(instance.container_id)

    async def remove_leftovers(self) -> None:
        for directory in self._directory.glob("*"):
            if not directory.name.startswith(self._id_prefix):
                await self._remove_leftover(directory)

    async def close(self) -> None:
        self._closing.set()
        self._sockets.close()
        if self._cleanups:
            await asyncio.wait(self._cleanups)
        await self._tasks.close()

    @staticmethod
    async def _start(command: "ContainerdCommand", instance: Instance) -> None:
        try:
            await command.started()
        except grpc.aio.AioRpcError as error:
            if error.code() is grpc.StatusCode.UNIMPLEMENTED:
                message = "the container runtime on this node does not support commands with input"
                raise Unsupported(message) from error
            if cri_errors.is_not_running(error):
                raise DriverError(f"task {instance.task_id} is not running") from error
            raise

    async def _remove_leftover(self, directory: Path) -> None:
        try:
            request = own.ProcessRequest(
                container_id=(directory / _CONTAINER).read_text(), exec_id=directory.name
            )
            found = await self._tasks.call("Get", request, own.GetResponse)
            processes.signal_session(found.process.pid, signals.SIGKILL)
            await self._tasks.call("Wait", request, own.WaitResponse)
            await self._tasks.call("DeleteProcess", request, own.Nothing, _DELETE_TIMEOUT)
        except OSError:
            pass  # The command was never started.
        except grpc.aio.AioRpcError as error:
            if not cri_errors.is_not_found(error):
                log.warning("cannot terminate a leftover command: %s", error.details())
                return
        shutil.rmtree(directory, ignore_errors=True)


class ContainerdCommand:
    """A command in a container. It starts when the object is created."""

    def __init__(
        self, tasks: "_TasksClient", container_id: str, directory: Path, order: CommandRequest
    ) -> None:
        self._tasks = tasks
        self._container_id = container_id
        self._directory = directory
        self._order = order
        self._id = own.ProcessRequest(container_id=container_id, exec_id=directory.name)
        self._pid = 0
        self._pipes: dict[str, int] = {}
        self._exit: asyncio.Task[int] | None = None
        self._start = asyncio.create_task(self._launch())

    async def started(self) -> None:
        """Waits for the start, and raises its error if it fails.

        Canceling the wait does not cancel the start, because an aborted call would leave a
        half-created process in the runtime.
        """
        await shielded(self._start)

    async def read(self, *, stderr: bool = False) -> bytes:
        if stderr and self._order.terminal:
            return b""
        return await fifos.read(self._pipes["stderr" if stderr else "stdout"])

    async def write(self, data: bytes) -> None:
        if "stdin" in self._pipes:
            await fifos.write(self._pipes["stdin"], data)

    async def end_input(self) -> None:
        """Closes stdin, and also tells the shim, which holds the pipe open too."""
        if "stdin" in self._pipes:
            os.close(self._pipes.pop("stdin"))
            request = own.CloseIORequest(
                container_id=self._container_id, exec_id=self._directory.name, stdin=True
            )
            with suppress(grpc.aio.AioRpcError):  # The command has exited.
                await self._tasks.call("CloseIO", request, own.Nothing)

    async def resize(self, columns: int, rows: int) -> None:
        request = own.ResizePtyRequest(
            container_id=self._container_id,
            exec_id=self._directory.name,
            width=columns,
            height=rows,
        )
        with suppress(grpc.aio.AioRpcError):  # The command has exited.
            await self._tasks.call("ResizePty", request, own.Nothing)

    def signal(self, number: int) -> None:
        assert self._exit is not None
        processes.signal_session(self._pid, number, ended=self._exit.done())

    async def wait(self) -> int:
        assert self._exit is not None
        return await shielded(self._exit)

    async def end(self, kill_now: asyncio.Event) -> None:
        """Terminates the command, and removes its pipes and its record in containerd."""
        await asyncio.gather(self._start, return_exceptions=True)
        if self._exit is not None:
            await self._terminate(self._exit, kill_now)
        for pipe in self._pipes.values():
            os.close(pipe)
        with suppress(grpc.aio.AioRpcError):
            await self._tasks.call("DeleteProcess", self._id, own.Nothing, _DELETE_TIMEOUT)
        await asyncio.to_thread(shutil.rmtree, self._directory, ignore_errors=True)

    async def _launch(self) -> None:
        names = ["stdout", *(["stderr"] if self._order.terminal is None else [])]
        self._directory.mkdir(mode=0o700, parents=True)
        (self._directory / _CONTAINER).write_text(self._container_id)
        for name in (*names, *(["stdin"] if self._order.input else [])):
            os.mkfifo(self._directory / name, 0o600)
        self._pipes = {name: fifos.open_reader(self._directory / name) for name in names}
        request = own.ExecProcessRequest(
            container_id=self._container_id,
            exec_id=self._directory.name,
            stdin=str(self._directory / "stdin") if self._order.input else "",
            terminal=self._order.terminal is not None,
            spec=await self._process(),
            **{name: str(self._directory / name) for name in names},
        )
        await self._tasks.call("Exec", request, own.Nothing)
        response = await self._tasks.call("Start", self._id, own.StartResponse, _START_TIMEOUT)
        self._pid = response.pid
        self._exit = asyncio.create_task(self._wait_exit())
        if self._order.input:
            self._pipes["stdin"] = await fifos.open_writer(self._directory / "stdin")
        if self._order.terminal is not None:
            await self.resize(*self._order.terminal)

    async def _process(self) -> AnyMessage:
        """Returns the container's OCI process spec, adapted to run this command."""
        spec = await self._tasks.spec(self._container_id)
        process = spec["process"]
        if self._order.user:
            async with self._tasks.files(self._container_id) as files:
                user = await asyncio.to_thread(accounts.user, files.root, self._order.user)
            process = _as_user(process, user)
        process["args"] = list(self._order.command) or deferred_commands.command_in(spec)
        process["cwd"] = self._order.working_dir or process["cwd"]
        by_name = {e.partition("=")[0]: e for e in (*process.get("env", ()), *self._order.env)}
        process["env"] = list(by_name.values())
        process["terminal"] = self._order.terminal is not None
        if self._order.terminal is not None:  # The command may start before a later resize arrives.
            columns, rows = self._order.terminal
            process["consoleSize"] = {"width": columns, "height": rows}
        if self._order.terminal and "TERM" not in by_name:
            process["env"].append("TERM=xterm")
        return AnyMessage(type_url=_PROCESS, value=json.dumps(process).encode())

    async def _wait_exit(self) -> int:
        """Waits for the exit code. The command survives a runtime restart, and so does the wait."""
        retrying = RetryBackoff()
        while True:
            try:
                response = await self._tasks.call("Wait", self._id, own.WaitResponse, None)
            except grpc.aio.AioRpcError as error:
                if error.code() is not grpc.StatusCode.UNAVAILABLE:
                    raise
                await retrying.wait()
            else:
                return response.exit_status

    async def _terminate(self, exit_: asyncio.Task[int], kill_now: asyncio.Event) -> None:
        if not exit_.done():
            processes.signal_session(self._pid, signals.SIGTERM)
            closing = asyncio.create_task(kill_now.wait())
            await asyncio.wait(
                [exit_, closing], timeout=_GRACE_SECONDS, return_when="FIRST_COMPLETED"
            )
            closing.cancel()
            processes.signal_session(self._pid, signals.SIGKILL, ended=exit_.done())
            await asyncio.wait([exit_], timeout=_DELETE_TIMEOUT)
        exit_.cancel()
        await asyncio.gather(exit_, return_exceptions=True)


def _as_user(process: dict[str, Any], user: accounts.User) -> dict[str, Any]:
    """Sets the user but keeps the task's capabilities, which the kernel drops for non-root
    users.
    """
    identity = {"uid": user.uid, "gid": user.gid, "additionalGids": [user.gid, *user.groups]}
    changed = {**process, "user": {**process["user"], **identity}}
    if user.uid != process["user"]["uid"]:
        kept = [each for each in process.get("env", ()) if not each.startswith("HOME=")]
        changed["env"] = [*kept, f"HOME={user.home}"]
    return changed


class _TasksClient:
    """A minimal client for containerd's Tasks and Containers services."""

    def __init__(self, endpoint: str) -> None:
        self._endpoint = endpoint
        self._channel: grpc.aio.Channel | None = None

    async def spec(self, container_id: str) -> dict[str, Any]:
        """Returns the container's OCI spec."""
        request = own.GetContainerRequest(id=container_id)
        method = "containers.v1.Containers/Get"
        found = await self._call(method, request, own.GetContainerResponse, _CALL_TIMEOUT)
        spec: dict[str, Any] = json.loads(found.container.spec.value)
        return spec

    async def open_network(self, container_id: str) -> int:
        """Opens the network namespace of the container's first process."""
        with ExitStack() as stack, cri_errors.translated("open the container's network"):
            pid = await self._running_pid(container_id)
            namespace = os.open(f"/proc/{pid}/ns/net", os.O_RDONLY)
            stack.callback(os.close, namespace)
            # If the container has exited, a host process may have reused its PID.
            await self._running_pid(container_id)
            stack.pop_all()
        return namespace

    @asynccontextmanager
    async def files(self, container_id: str) -> AsyncIterator[ContainerRoot]:
        """Opens the root directory of the container's first process."""
        with ExitStack() as stack:
            with cri_errors.translated("open the container's file system"):
                user = (await self.spec(container_id))["process"]["user"]
                pid = await self._running_pid(container_id)
                with as_driver_error("open the container's file system"):
                    root = stack.enter_context(roots.open_root(f"/proc/{pid}/root"))
                # If the container has exited, a host process may have reused its PID.
                await self._running_pid(container_id)
            yield ContainerRoot(root=root, uid=user["uid"], gid=user["gid"])

    async def _running_pid(self, container_id: str) -> int:
        request = own.ProcessRequest(container_id=container_id)
        process = (await self.call("Get", request, own.GetResponse)).process
        if process.status != _RUNNING:
            raise FailedPrecondition("the task's container is not running")
        return process.pid

    async def call(
        self,
        method: str,
        request: Message,
        response: type[T],
        timeout: float | None = _CALL_TIMEOUT,
    ) -> T:
        """Calls a method of the Tasks service."""
        path = f"tasks.v1.Tasks/{method}"
        return await self._call(path, request, response, timeout)

    async def close(self) -> None:
        if self._channel is not None:
            await self._channel.close(grace=None)
            self._channel = None

    async def _call(
        self, path: str, request: Message, response: type[T], timeout: float | None
    ) -> T:
        if self._channel is None:
            self._channel = grpc.aio.insecure_channel(self._endpoint)
        return response.FromString(await invoke(self._channel, path, request, timeout))
