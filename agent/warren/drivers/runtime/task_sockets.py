"""Connects to a task's ports from inside its network namespace, as a command in the task would.

The caller chooses only the port. The addresses are the task's loopback addresses and its own, and
the namespace's packet filter applies. The worker may not enter a namespace, so `socket_maker.py`
creates the sockets in a transient unit. A socket stays in the namespace in which it was created.
"""

import asyncio
import os
import socket
import struct
import sys
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from datetime import timedelta
from pathlib import Path

from warren.drivers.host import transient_units
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.runtime import fifos, socket_maker
from warren.model.errors import DriverError, FailedPrecondition

_CONNECT_SECONDS = 10.0
_SPARE_SECONDS = 10.0
"""The time for which unused sockets are kept. They keep a stopped task's namespace alive."""
_MAKER = transient_units.Program(
    command=(sys.executable, "-I", "-S", str(Path(socket_maker.__file__).resolve())),
    deadline=timedelta(seconds=30),
    sandbox=(
        *transient_units.confined("SYS_ADMIN"),
        "RestrictNamespaces=net",
        "ProtectSystem=strict",
    ),
)


@asynccontextmanager
async def connected(
    own_address: str, port: int, new_socket: Callable[[], Awaitable[socket.socket]]
) -> AsyncIterator["Connection"]:
    """Implements `Commands.connect`, given a source of sockets in the task's namespace."""
    for address in filter(None, ("127.0.0.1", "::1", own_address)):
        with await new_socket() as made:
            if await _connect(made, address, port):
                connection = Connection(made)
                try:
                    yield connection
                finally:
                    connection.abort_if_open()
                return
    raise FailedPrecondition(f"connection refused: nothing listens on port {port} in the task")


async def _connect(made: socket.socket, address: str, port: int) -> bool:
    """Returns False if the connection is refused, or the task does not have the address."""
    if made.family is socket.AF_INET6 and ":" not in address:
        address = f"::ffff:{address}"
    made.setblocking(False)
    made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    try:
        async with asyncio.timeout(_CONNECT_SECONDS):
            await asyncio.get_running_loop().sock_connect(made, (address, port))
    except TimeoutError:
        raise DriverError(f"port {port} did not accept the connection in time") from None
    except OSError:
        return False
    # A socket whose own port happens to be the target connects to itself.
    with suppress(OSError):
        return bool(made.getsockname() != made.getpeername())
    return True


class Connection:
    """A TCP connection as a `RunningCommand`. It exits with 0 once both directions have ended."""

    def __init__(self, connected_socket: socket.socket) -> None:
        self._socket = connected_socket
        self._input_ended, self._output_ended = asyncio.Event(), asyncio.Event()
        self._reset: ConnectionResetError | None = None

    async def read(self, *, stderr: bool = False) -> bytes:
        if stderr:
            return b""
        with as_driver_error("read from the connection"):
            data = await asyncio.get_running_loop().sock_recv(self._socket, fifos.BLOCK)
            if not data and self._reset is not None:
                raise self._reset
        if not data:
            self._output_ended.set()
        return data

    async def write(self, data: bytes) -> None:
        """Discards the data if the server has closed the connection. Its reply may be unread."""
        try:
            await asyncio.get_running_loop().sock_sendall(self._socket, data)
        except OSError as error:
            if isinstance(error, ConnectionResetError):  # The kernel reports it only once.
                self._reset = error
            self._input_ended.set()

    async def end_input(self) -> None:
        with suppress(OSError):
            self._socket.shutdown(socket.SHUT_WR)
        self._input_ended.set()

    async def resize(self, columns: int, rows: int) -> None:
        """Does nothing, because a connection has no terminal."""

    def signal(self, number: int) -> None:
        """Does nothing, because a connection has no process."""

    async def wait(self) -> int:
        await self._output_ended.wait()
        await self._input_ended.wait()
        return 0

    def abort_if_open(self) -> None:
        """Makes `close` send a reset, so that interrupted input does not look complete."""
        if not self._input_ended.is_set():
            self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


class SocketPool:
    """Hands out sockets in containers' namespaces. One unit creates enough for many connections."""

    def __init__(self, open_namespace: Callable[[str], Awaitable[int]]) -> None:
        """`open_namespace` returns a file descriptor of a container's network namespace."""
        self._open_namespace = open_namespace
        self._spare: dict[str, list[socket.socket]] = {}
        self._lock = asyncio.Lock()

    async def take(self, container_id: str) -> socket.socket:
        """Returns an unconnected socket, which the caller must close."""
        async with self._lock:
            if not self._spare.get(container_id):
                made = self._spare[container_id] = await self._make(container_id)
                asyncio.get_running_loop().call_later(
                    _SPARE_SECONDS, self._discard, container_id, made
                )
            return self._spare[container_id].pop()

    def close(self) -> None:
        """Closes the unused sockets."""
        for container_id, sockets in list(self._spare.items()):
            self._discard(container_id, sockets)

    def _discard(self, container_id: str, sockets: list[socket.socket]) -> None:
        while sockets:
            sockets.pop().close()
        if self._spare.get(container_id) is sockets:
            del self._spare[container_id]

    async def _make(self, container_id: str) -> list[socket.socket]:
        with as_driver_error("enter the task's network"):
            ours, theirs = socket.socketpair()
            with ours, theirs, os.fdopen(await self._open_namespace(container_id)) as namespace:
                streams = (namespace.fileno(), theirs.fileno(), theirs.fileno())
                async with transient_units.started(_MAKER, streams) as process:
                    await process.wait()
                theirs.close()
                ours.setblocking(False)
                text, found, _, _ = socket.recv_fds(ours, 4096, socket_maker.COUNT)
        if not found:
            reason = text.decode(errors="replace").strip().rpartition("\n")[2]
            raise DriverError(f"cannot enter the task's network: {reason}")
        for descriptor in found:
            os.set_inheritable(descriptor, False)
        return [socket.socket(fileno=descriptor) for descriptor in found]
