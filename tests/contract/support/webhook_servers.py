"""Runs webhooks on loopback that respond with any bytes, at any pace."""

import asyncio
import re
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

Behavior = Callable[[asyncio.StreamWriter], Awaitable[None]]
"""What a server does after it has read a request."""


@dataclass(slots=True)
class Server:
    """A running server."""

    port: int = 0
    connections: int = 0
    requests: list[tuple[str, bytes]] = field(default_factory=list)
    """The head and the body of every request."""


def response(body: bytes, status: int = 200, headers: str = "") -> bytes:
    """Returns a complete HTTP response."""
    return f"HTTP/1.1 {status} -\r\n{headers}content-length: {len(body)}\r\n\r\n".encode() + body


def sends(data: bytes, *, after: float = 0) -> Behavior:
    """Returns the behavior that sends the bytes at once, after this many seconds."""

    async def behave(writer: asyncio.StreamWriter) -> None:
        await asyncio.sleep(after)
        writer.write(data)
        await writer.drain()

    return behave


def drips(data: bytes, interval: float) -> Behavior:
    """Returns the behavior that sends one byte at a time."""

    async def behave(writer: asyncio.StreamWriter) -> None:
        for byte in data:
            await sends(bytes([byte]), after=interval)(writer)

    return behave


async def hangs(_writer: asyncio.StreamWriter) -> None:
    """Never responds."""
    await asyncio.Event().wait()


@asynccontextmanager
async def serving(
    behavior: Behavior, certificate: Path | None = None, *, keep_alive: int = 0
) -> AsyncIterator[Server]:
    """Serves on 127.0.0.1, with TLS if given a directory that `self_signed.write` has filled.

    A connection is closed after `keep_alive` further requests.
    """
    found, tasks = Server(), set()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        found.connections += 1
        try:
            with suppress(OSError, asyncio.IncompleteReadError):
                for _ in range(keep_alive + 1):
                    head = (await reader.readuntil(b"\r\n\r\n")).decode("latin-1")
                    length = int(re.findall(r"content-length: (\d+)", head)[0])
                    found.requests.append((head, await reader.readexactly(length)))
                    await behavior(writer)
                writer.close()
                await writer.wait_closed()
        finally:
            writer.transport.abort()

    context = None
    if certificate is not None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate / "certificate.pem", certificate / "key.pem")
    server = await asyncio.start_server(
        lambda *stream: tasks.add(asyncio.create_task(serve(*stream))), "127.0.0.1", 0, ssl=context
    )
    found.port = server.sockets[0].getsockname()[1]
    try:
        yield found
    finally:
        server.close()
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        await asyncio.sleep(0)
