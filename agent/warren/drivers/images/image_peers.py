"""Implements `ImagePeers`: TLS connections between nodes, inside the mesh.

A reader needs both a node's mesh address and a certificate of the cluster. The address alone would
admit tasks in the host's network. The reader does not verify the server, because WireGuard
authenticates its address and every blob is verified by its digest. `image_http.py` implements the
protocol, and is loaded only when a blob is transferred.
"""

import asyncio
import logging
import socket
import ssl
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing
from pathlib import Path

from warren.drivers.runtime.protocols import ContentStore
from warren.model.errors import DriverError, ImageUnavailable, WarrenError
from warren.model.reserved_ports import IMAGE_PORT
from warren.retrying import RetryBackoff

log = logging.getLogger(__name__)

PORT = IMAGE_PORT
_CONNECT_TIMEOUT = 5.0
_TRANSFERS_MAX = 16
"""The number of blobs that a node sends at a time. Further readers are told to try again."""
_CONNECTIONS_MAX = 128
_BUFFER_BYTES = 2**18
_IP_FREEBIND = 15


class MeshImagePeers:
    """Serves this node's blobs and fetches those of others. Use one per process."""

    def __init__(
        self,
        store: ContentStore | None,
        *,
        ca: Path,
        certificate: Path,
        key: Path,
        port: int = PORT,
        stall_timeout: float = 20.0,
    ) -> None:
        """A transfer fails if it moves less than 256 KiB in `stall_timeout` seconds.

        Without a `store`, it can only fetch.
        """
        self._store = store
        self._ca, self._certificate, self._key = ca, certificate, key
        self._port = port
        self._stall_timeout = stall_timeout
        self._accepting: asyncio.Task[None] | None = None
        self._connections: set[asyncio.Task[None]] = set()
        self._transfers = asyncio.Semaphore(_TRANSFERS_MAX)

    async def serve(self, address: str, admits: Callable[[str], bool]) -> None:
        if self._accepting is not None:
            return
        listener = socket.socket(socket.AF_INET, socket.SOCK_STREAM)
        try:
            listener.setblocking(False)
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            listener.setsockopt(socket.IPPROTO_IP, _IP_FREEBIND, 1)  # The mesh may come up later.
            listener.bind((address, self._port))
            listener.listen()
        except OSError as error:
            listener.close()
            message = f"cannot serve images on {address}:{self._port}: {error.strerror}"
            raise DriverError(message) from error
        self._accepting = asyncio.create_task(self._accept(listener, admits))
        self._accepting.add_done_callback(lambda _: listener.close())

    async def stop(self) -> None:
        tasks = [*self._connections, *filter(None, [self._accepting])]
        self._accepting = None
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def fetch(
        self, address: str, digest: str, *, manifest: bool = False
    ) -> AsyncGenerator[bytes, None]:
        from warren.drivers.images import image_http

        try:
            async with asyncio.timeout(_CONNECT_TIMEOUT):
                reader, writer = await asyncio.open_connection(
                    address, self._port, ssl=self._context(server=False), limit=_BUFFER_BYTES
                )
            try:
                connection = image_http.Connection(reader, writer, self._stall_timeout)
                async with aclosing(connection.get(address, digest, manifest=manifest)) as chunks:
                    async for chunk in chunks:
                        yield chunk
            finally:
                writer.transport.abort()
        except TimeoutError as error:
            raise ImageUnavailable("does not respond") from error
        except (ssl.SSLError, ConnectionError) as error:
            is_refused = isinstance(error, ConnectionRefusedError)
            reason = "refused the connection" if is_refused else "closed the connection"
            raise ImageUnavailable(reason) from error
        except OSError as error:
            raise ImageUnavailable("is unreachable") from error

    async def _accept(self, listener: socket.socket, admits: Callable[[str], bool]) -> None:
        retrying = RetryBackoff()
        while True:
            try:
                client, (address, _) = await asyncio.get_running_loop().sock_accept(listener)
            except OSError as error:
                log.warning("cannot accept a connection for images: %s", error.strerror)
                await retrying.wait()
                continue
            retrying.succeeded()
            if not admits(address) or len(self._connections) >= _CONNECTIONS_MAX:
                client.close()
                continue
            task = asyncio.create_task(self._respond(client, address))
            self._connections.add(task)
            task.add_done_callback(self._connections.discard)

    async def _respond(self, client: socket.socket, address: str) -> None:
        assert self._store is not None
        from warren.drivers.images import image_http

        loop, reader = asyncio.get_running_loop(), asyncio.StreamReader()
        try:
            with client:
                context = self._context(server=True)
                transport, protocol = await loop.connect_accepted_socket(
                    lambda: asyncio.StreamReaderProtocol(reader),
                    client.dup(),  # The transport closes its own socket.
                    ssl=context,
                    ssl_handshake_timeout=_CONNECT_TIMEOUT,
                )
            try:
                writer = asyncio.StreamWriter(transport, protocol, reader, loop)
                connection = image_http.Connection(reader, writer, self._stall_timeout)
                await connection.respond(self._store, self._transfers)
            finally:
                transport.abort()
        except (OSError, WarrenError) as error:
            log.debug("cannot send a blob to %s: %r", address, error)

    def _context(self, *, server: bool) -> ssl.SSLContext:
        """Returns a context from the current files, which renewals and CA rotations replace."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if server else ssl.PROTOCOL_TLS_CLIENT)
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        context.load_cert_chain(self._certificate, self._key)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_REQUIRED if server else ssl.CERT_NONE
        if server:
            context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
            context.load_verify_locations(self._ca)
        return context
