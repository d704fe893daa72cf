"""Detects that the leader's process has exited, seconds before its lease expires.

Every manager listens on its Raft port, and each follower holds an idle connection to the leader.
No data is exchanged. A wrong conclusion would only cause an election, because writes are fenced.
"""

import asyncio
from collections.abc import Callable
from contextlib import closing, suppress
from datetime import timedelta

from warren.model.backoff import Backoff
from warren.model.errors import Unavailable
from warren.retrying import RetryBackoff
from warren.store.log import LogStatus
from warren.store.raft.network_transport import listen

CONNECTIONS_MAX = 64
_BACKOFF = Backoff(first=timedelta(seconds=0.01), longest=timedelta(seconds=5))


class ExitDetector:
    """Runs in the event loop, and calls `on_exit` with the term of a leader that has exited."""

    def __init__(self, address: str, on_exit: Callable[[int], None]) -> None:
        self._address = address
        self._on_exit = on_exit
        self._accepted: list[asyncio.BaseTransport] = []
        self._watched: tuple[str | None, int] = (None, 0)
        self._task: asyncio.Task[None] | None = None

    async def start(self) -> None:
        """Starts listening. Raises Unavailable if the address is in use."""
        try:
            listener = listen(self._address)
        except OSError as error:
            raise Unavailable(f"cannot listen on {self._address}: {error.strerror}") from error
        self._server = await asyncio.get_running_loop().create_server(
            lambda: _IdleConnection(self._accepted), sock=listener
        )

    async def stop(self) -> None:
        """Closes the listener and all connections."""
        self._server.close()
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])
        for transport in self._accepted:
            transport.close()

    def follow(self, status: LogStatus) -> None:
        """Watches the leader that `status` names."""
        if (status.leader, status.term) == self._watched:
            return
        self._watched = status.leader, status.term
        if self._task is not None:
            self._task.cancel()
        if status.leader is not None and not status.is_leader:
            self._task = asyncio.create_task(self._watch(status.leader, status.term))

    async def _watch(self, leader: str, term: int) -> None:
        host, _, port = leader.rpartition(":")
        retrying, was_listening = RetryBackoff(_BACKOFF), False
        while True:
            try:
                reader, writer = await asyncio.open_connection(host, int(port))
            except OSError as error:
                # A firewall that always rejects the connection must not cause elections.
                if was_listening and isinstance(error, ConnectionRefusedError):
                    self._on_exit(term)
                    return
            else:
                if not was_listening:
                    retrying.succeeded()
                was_listening = True
                with closing(writer), suppress(OSError):
                    await reader.read(1)
            await retrying.wait()


class _IdleConnection(asyncio.Protocol):
    """Stays open until its peer closes it or sends data, or until it is the oldest of too many."""

    def __init__(self, accepted: list[asyncio.BaseTransport]) -> None:
        self._accepted = accepted

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = transport
        self._accepted.append(transport)
        for oldest in self._accepted[:-CONNECTIONS_MAX]:
            oldest.close()

    def data_received(self, _data: bytes) -> None:
        self._transport.close()  # The peer runs the Raft engine, and has to dial again.

    def connection_lost(self, _error: Exception | None) -> None:
        self._accepted.remove(self._transport)
