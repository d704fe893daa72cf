"""Limits the event loop time and memory that the gateway's connections can use in total."""

import asyncio
from collections import deque
from collections.abc import Callable

READ_BYTES = 16 * 2**10
ANONYMOUS_MAX = 500
"""The maximum number of connections on which no request has been authenticated yet."""


class ReadQueue:
    """Processes the input of one connection per iteration of the event loop, in order of arrival.

    Without it, one iteration would run the handshakes and parse the input of all connections.
    """

    def __init__(self) -> None:
        self._waiting: deque[Callable[[], None]] = deque()
        self.buffer = memoryview(bytearray(READ_BYTES))
        """The buffer that all connections read into. Each copies its input out at once."""

    def add(self, process: Callable[[], None]) -> None:
        """Queues a connection's input. The connection must not read until `process` is called."""
        if not self._waiting:
            asyncio.get_running_loop().call_soon(self._run_next)
        self._waiting.append(process)

    def _run_next(self) -> None:
        process = self._waiting.popleft()
        if self._waiting:
            asyncio.get_running_loop().call_soon(self._run_next)
        process()


class AnonymousConnections:
    """Limits unauthenticated connections by closing the oldest one of the busiest address.

    Rejecting the newest instead would let idle connections lock users out.
    """

    def __init__(self) -> None:
        self._by_address: dict[str, list[asyncio.Transport]] = {}
        self._count = 0

    def add(self, address: str, connection: asyncio.Transport) -> None:
        """Counts a new connection."""
        if self._count >= ANONYMOUS_MAX:
            busiest = max(self._by_address, key=lambda each: len(self._by_address[each]))
            oldest = self._by_address[busiest][0]
            self.discard(busiest, oldest)
            oldest.abort()
        self._by_address.setdefault(address, []).append(connection)
        self._count += 1

    def discard(self, address: str, connection: asyncio.Transport) -> None:
        """Stops counting a connection that was authenticated or closed."""
        connections = self._by_address.get(address, [])
        if connection in connections:
            connections.remove(connection)
            self._count -= 1
            if not connections:
                del self._by_address[address]

    def abort_all(self) -> None:
        """Closes all of the connections, including those that are still in the handshake."""
        for connections in self._by_address.values():
            for connection in connections:
                connection.abort()
