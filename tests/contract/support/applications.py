"""Servers and clients that run in the test's process, with sockets in a network namespace."""

import asyncio
import itertools
import socket
from collections.abc import Callable, Mapping
from contextlib import AsyncExitStack, suppress
from pathlib import Path
from typing import Any

from tests.contract.support import namespaces, proxy_clients
from tests.contract.support.edge_network import Handler
from tests.contract.support.proxy_clients import Connection, Message

PORT = 8080
_RELAYS = itertools.count()


class Applications:
    """The applications in one namespace. They end with the stack."""

    def __init__(self, stack: AsyncExitStack, namespace: str, address: str) -> None:
        self.stack, self.namespace, self.address = stack, namespace, address

    def resolve(self, name: str) -> str:
        """Returns the address for a name or an address."""
        return name

    def socket(self) -> socket.socket:
        with namespaces.entered(self.namespace):
            return socket.socket()

    async def listen(self, port: int, handler: Handler, address: str = "") -> asyncio.Server:
        """Passes each connection to the handler, until the test ends or the server is closed."""
        listener = self.socket()
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind((address, port))
        return await self._serve(asyncio.start_server, handler, sock=listener)

    async def connect(self, to: str = "api", port: int = PORT, **options: Any) -> Connection:
        """Connects to a service's virtual IP, or to an address. `options` can select TLS."""
        address = self.resolve(to)
        client = self.socket()
        client.setblocking(False)
        try:
            await asyncio.get_running_loop().sock_connect(client, (address, port))
        except BaseException:
            client.close()
            raise
        reader, writer = await asyncio.open_connection(sock=client, limit=2**20, **options)
        self.stack.callback(_close, writer)
        return Connection(reader, writer)

    async def request(
        self,
        to: str = "api",
        path: str = "/",
        *,
        port: int = PORT,
        method: str = "GET",
        headers: Mapping[str, str] | None = None,
        body: bytes = b"",
    ) -> Message:
        """Sends one request on a new connection."""
        connection = await self.connect(to, port)
        try:
            return await connection.request(path, method=method, headers=headers, body=body)
        finally:
            connection.writer.close()

    async def grpc_target(self, to: str = "api", port: int = PORT) -> str:
        """Returns a target from which connections continue in this task.

        gRPC connects from its own threads. A gRPC server needs only `namespaces.entered`.
        """

        async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            onward = await self.connect(to, port)
            await asyncio.gather(_copy(reader, onward.writer), _copy(onward.reader, writer))

        name = f"{self.namespace}-{next(_RELAYS)}"
        await self._serve(asyncio.start_unix_server, relay, path=f"/tmp/{name}.sock")
        self.stack.callback(Path(f"/tmp/{name}.sock").unlink, missing_ok=True)
        return f"unix:/tmp/{name}.sock"

    async def _serve(self, start: Callable[..., Any], handler: Handler, **where: Any) -> Any:
        handlers, writers = set[asyncio.Task[Any]](), list[asyncio.StreamWriter]()

        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            current = asyncio.current_task()
            assert current is not None
            handlers.add(current)
            writers.append(writer)
            with suppress(OSError, asyncio.IncompleteReadError, asyncio.CancelledError):
                await handler(reader, writer)
            writer.close()
            handlers.discard(current)

        async def stop() -> None:
            server.close()
            for each in tuple(handlers):
                each.cancel()
                await asyncio.wait({each})
            for writer in writers:
                _close(writer)

        server = await start(serve, limit=2**20, **where)
        self.stack.push_async_callback(stop)
        return server


def _close(writer: asyncio.StreamWriter) -> None:
    """Closes a connection without waiting for its unsent data."""
    if writer.transport.get_write_buffer_size():
        writer.transport.abort()
    writer.close()


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with suppress(OSError):
        await proxy_clients.echo(reader, writer)
    writer.close()
