"""Simulates the open tabs of many browsers, each with TLS connections of its own.

A tab follows the rules of `live.js`: it holds one event stream, and refetches one path at a time,
with a delay that grows with the response time and while changes keep coming.
Like a browser, it keeps its connections open.
"""

import asyncio
import ssl
import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field

MIN_REFETCH_DELAY, BUSY_REFETCH_DELAY, REFETCH_DELAY_FACTOR = 0.4, 2.0, 10

Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]


@dataclass(frozen=True, slots=True, kw_only=True)
class Visit:
    """The requests of one view, as recorded from Chromium."""

    address: str
    port: int
    tls: ssl.SSLContext
    cookie: str
    loaded: Sequence[str]
    """The paths that the view requests when it opens, apart from its event stream."""
    refetched: Sequence[str]
    latencies: list[float] = field(default_factory=list)
    """The seconds that each refetch of any tab took."""
    failures: list[str] = field(default_factory=list)
    """The paths whose new connection was closed without a response."""


class SimulatedTab:
    """One tab in a browser of its own."""

    def __init__(self, visit: Visit) -> None:
        self._visit = visit
        self._idle: list[Connection] = []
        self._changed = [asyncio.Event() for _ in visit.refetched]
        self._turn = asyncio.Lock()
        self.is_live = asyncio.Event()

    async def run(self) -> None:
        """Loads the view, and keeps it up to date until canceled."""
        try:
            await asyncio.gather(*(self._load(self._visit.loaded[n::6]) for n in range(6)))
            async with asyncio.TaskGroup() as group:
                group.create_task(self._follow())
                for path, changed in zip(self._visit.refetched, self._changed, strict=True):
                    group.create_task(self._refetch(path, changed))
        finally:
            for _, writer in self._idle:
                writer.transport.abort()

    async def _load(self, paths: Sequence[str]) -> None:
        for path in paths:
            await self._get(path)

    async def _follow(self) -> None:
        (reader, writer), _ = await self._request("/api/v1/events")
        self.is_live.set()
        try:
            while data := await reader.read(2**16):
                for changed in self._changed if b"event: change" in data else ():
                    changed.set()
        finally:
            writer.transport.abort()
        raise AssertionError("the manager ended an event stream")

    async def _refetch(self, path: str, changed: asyncio.Event) -> None:
        elapsed, delay = 0.0, MIN_REFETCH_DELAY
        while True:
            await changed.wait()
            await asyncio.sleep(max(delay, REFETCH_DELAY_FACTOR * elapsed))
            delay = min(1.5 * delay, BUSY_REFETCH_DELAY)
            async with self._turn:
                changed.clear()
                begun = time.monotonic()
                await self._get(path)
            elapsed = time.monotonic() - begun
            self._visit.latencies.append(elapsed)

    async def _get(self, path: str) -> None:
        try:
            connection, head = await self._request(path)
        except (asyncio.IncompleteReadError, ConnectionError):
            self._visit.failures.append(path)
            return
        length = head.lower().partition(b"content-length: ")[2].partition(b"\r\n")[0]
        try:
            await connection[0].readexactly(int(length))
        finally:
            self._idle.append(connection)

    async def _request(self, path: str) -> tuple[Connection, bytes]:
        """Returns the response's head. The manager may have closed any idle connection."""
        while self._idle:
            with suppress(asyncio.IncompleteReadError, ConnectionError):
                return await self._send(self._idle.pop(), path)
        visit = self._visit
        return await self._send(
            await asyncio.open_connection(visit.address, visit.port, ssl=visit.tls), path
        )

    async def _send(self, connection: Connection, path: str) -> tuple[Connection, bytes]:
        reader, writer = connection
        headers = f"host: {self._visit.address}\r\ncookie: {self._visit.cookie}\r\n"
        try:
            writer.write(f"GET {path} HTTP/1.1\r\n{headers}accept-encoding: gzip\r\n\r\n".encode())
            head = await reader.readuntil(b"\r\n\r\n")
        except BaseException:
            writer.transport.abort()
            raise
        assert head.startswith(b"HTTP/1.1 200"), f"{path}: {head.decode()}"
        return connection, head
