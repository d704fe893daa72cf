"""Serves `/metrics` and other text endpoints on root's Unix socket or inside the mesh.

Both daemons use it, and it is never public. It implements only the HTTP/1.1 that a scraper needs:
one GET per connection, limited in size and time. It needs no leader or quorum, so it keeps working
during an outage.
"""

import asyncio
import logging
import os
import socket
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from urllib.parse import parse_qs

from warren.model.errors import FailedPrecondition
from warren.telemetry import exposition

logger = logging.getLogger(__name__)

REQUEST_BYTES_MAX = 8192
REQUEST_SECONDS = 5.0
CONNECTIONS_MAX = 16
_IP_FREEBIND = 15


Page = Callable[[Mapping[str, Sequence[str]]], Awaitable[str]]
"""Renders a response from the parsed query string."""


class PageServer:
    """A minimal HTTP server for plain-text endpoints."""

    def __init__(self, pages: Mapping[str, Page], *, seconds: float = REQUEST_SECONDS) -> None:
        """Creates the server. `seconds` is the timeout for one request."""
        self._pages = pages
        self._seconds = seconds
        self._server: asyncio.Server | None = None
        self._path: Path | None = None
        self._connections = 0

    async def start_unix(self, path: Path) -> None:
        """Listens on a Unix socket that is created with access for root only."""
        path.parent.mkdir(mode=0o755, parents=True, exist_ok=True)
        before = os.umask(0o177)
        try:
            self._server = await asyncio.start_unix_server(
                self._serve, path, limit=REQUEST_BYTES_MAX
            )
        except OSError as error:
            reason = error.strerror or error
            raise FailedPrecondition(f"cannot listen on {path}: {reason}") from error
        finally:
            os.umask(before)
        self._path = path

    async def start_tcp(self, host: str, port: int) -> None:
        """Listens on an address that need not exist yet, because the mesh may come up later."""
        listener = socket.socket(socket.AF_INET, socket.SOCK_STREAM)
        try:
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            listener.setsockopt(socket.IPPROTO_IP, _IP_FREEBIND, 1)
            listener.bind((host, port))
            self._server = await asyncio.start_server(
                self._serve, sock=listener, limit=REQUEST_BYTES_MAX
            )
        except OSError as error:
            listener.close()
            raise FailedPrecondition(f"cannot serve metrics on {host}:{port}: {error}") from error

    async def stop(self) -> None:
        if self._server is not None:
            self._server.close()
        if self._path is not None:
            self._path.unlink(missing_ok=True)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._connections += 1
        try:
            if self._connections <= CONNECTIONS_MAX:
                async with asyncio.timeout(self._seconds):
                    writer.write(await self._respond(reader))
                    await writer.drain()
        except (TimeoutError, OSError, EOFError, ValueError, asyncio.LimitOverrunError):
            logger.debug("dropped a malformed or incomplete metrics request")
        finally:
            self._connections -= 1
            writer.close()
            with suppress(OSError):
                await writer.wait_closed()

    async def _respond(self, reader: asyncio.StreamReader) -> bytes:
        head = await reader.readuntil(b"\r\n\r\n")
        method, target, _ = head.split(b"\r\n", 1)[0].split(b" ", 2)
        path, _, query = target.decode("latin-1").partition("?")
        page = self._pages.get(path)
        if page is None:
            available = " and ".join(self._pages)
            return _response("404 Not Found", f"not found; available: {available}\n", "text/plain")
        if method != b"GET":
            return _response("405 Method Not Allowed", "only GET is supported\n", "text/plain")
        try:
            return _response("200 OK", await page(parse_qs(query)), exposition.CONTENT_TYPE)
        except Exception as error:
            logger.exception("GET %s failed", path)
            text = f"{type(error).__name__}: {error}\n"
            return _response("500 Internal Server Error", text, "text/plain")


class MetricsServer(PageServer):
    """A server with the single endpoint `/metrics`."""

    def __init__(self, text: Callable[[frozenset[str]], Awaitable[str]]) -> None:
        """Creates the server. `text` receives the details of a `?details=peers` query."""
        super().__init__({"/metrics": lambda query: text(frozenset(query.get("details", ())))})


def _response(status: str, body: str, kind: str) -> bytes:
    data = body.encode(errors="replace")
    head = (
        f"HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {len(data)}\r\n"
        "Connection: close\r\n\r\n"
    )
    return head.encode() + data
