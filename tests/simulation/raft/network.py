"""Simulates TCP and TLS connections. Two hosts can have several, each with its own delays.

A connection has two ends. A connection attempt is answered by a process, or by the kernel if no
process is running. After the handshake, data arrives in order and without loss while the connection
lasts. When a process exits or is killed, its connections close after the data that it sent has
arrived. A host that loses power notifies no peer. The hosts decide what to do with connections;
members use the real `Transport`, in `transport.py`.
"""

import math
import random
from collections.abc import Callable
from functools import partial
from typing import Protocol

from warren.store.raft import messages
from warren.store.raft.connections import PIECE_BYTES, ConnectionStage
from warren.store.raft.messages import Message, Ping

from tests.simulation.raft.ways import Channel, Links, Schedule


class End:
    """An end of a connection. Implements `transport.Connected`."""

    def __init__(self, network: "Network", node_id: str, peer: str, *, dialed: str) -> None:
        self.node_id, self.dialed = node_id, dialed
        self.peer = ""
        self.stage = ConnectionStage.DIALING if dialed else ConnectionStage.SECURING
        self.began_at = self.heard_at = self.sent_at = network.now()
        self.unfinished = b""
        self.other: End | None = None
        self.channel = Channel((node_id, peer))
        self._network = network
        self._queue: list[bytes] = []

    @property
    def wants_write(self) -> bool:
        return bool(self._queue)

    def send_frame(self, frame: bytes) -> None:
        self._queue.append(frame)

    def flush(self, now: float) -> None:
        queue, self._queue = self._queue, []
        for frame in queue:
            self._network.post(self, frame)
            self.sent_at = now

    def close(self) -> None:
        if self.stage is not ConnectionStage.CLOSED:
            self.stage = ConnectionStage.CLOSED
            self._network.hang_up(self)


class Host(Protocol):
    """A running process, as seen by the network."""

    node_id: str
    paused_until: float

    def call(self, peer: str) -> None:
        """Dials a peer now."""

    def is_connected(self, peer: str) -> bool:
        """Returns true if the process believes that it is connected to `peer`."""

    def accept(self, end: End) -> None:
        """Handles an incoming connection."""

    def greet(self, end: End, peer: str) -> None:
        """Handles a completed TLS handshake with `peer`."""

    def take(self, end: End, frame: bytes) -> None:
        """Handles a received frame."""

    def lose(self, end: End, reason: str) -> None:
        """Handles a closed connection."""


class Network(Links):
    """Tracks all connections between hosts."""

    def __init__(self, rand: random.Random, now: Callable[[], float], at: Schedule) -> None:
        super().__init__(rand, now, at, self._wakes_at)
        self.now = now
        self.hosts: dict[str, Host] = {}
        """The running processes."""
        self.gone: set[str] = set()
        """The hosts without power."""
        self.on_message: Callable[[str, str, Message], None] | None = None
        """A hook that is called with each message that arrives."""
        self.messages = 0
        """The number of messages that members sent, excluding pings. The members count them."""
        self._ends: dict[str, dict[End, None]] = {}
        """The open connection ends of each process."""

    def start(self, host: Host) -> None:
        """Registers a started process."""
        self.hosts[host.node_id] = host
        self.gone.discard(host.node_id)

    def leave(self, node_id: str, *, silently: bool = False) -> None:
        """Removes a process. Its kernel notifies the peers, unless the whole host is down."""
        self.hosts.pop(node_id, None)
        if silently:
            self.gone.add(node_id)
        for end in self._ends.pop(node_id, {}):
            end.stage = ConnectionStage.CLOSED
            if not silently:
                self._tell_end(end, "the peer closed the connection")

    def is_connected(self, a: str, b: str) -> bool:
        """Returns true if `a` believes that it is connected to `b`."""
        return a in self.hosts and self.hosts[a].is_connected(b)

    def connect(self, a: str, b: str) -> None:
        """Makes `a` dial `b` now."""
        if a in self.hosts:
            self.hosts[a].call(b)

    def break_pair(self, a: str, b: str) -> None:
        """Closes all connections between two hosts, and drops the data in flight."""
        for node_id, peer in ((a, b), (b, a)):
            for end in tuple(self._ends.get(node_id, ())):
                if end.channel.way == (node_id, peer):
                    end.channel.arrivals.clear()
                    self.hosts[node_id].lose(end, "the connection was broken")

    def newest(self, a: str, b: str) -> End:
        """Returns the end at `a` of its latest connection with `b`, established or not."""
        return [end for end in self._ends[a] if end.channel.way == (a, b)][-1]

    def dial(self, node_id: str, peer: str) -> End:
        """Dials a host. The result arrives later."""
        end = End(self, node_id, peer, dialed=peer)
        self._open(end)
        self.carry(end.channel, lambda: self._ring(end))
        return end

    def post(self, end: End, frame: bytes) -> None:
        """Sends a frame on an established connection."""
        departs = self._wakes_at(end.node_id)
        if departs > self.now():
            self._at(departs, lambda: self._depart(end, frame))
        else:
            self._depart(end, frame)

    def hang_up(self, end: End) -> None:
        """Closes a process's end of a connection."""
        self._ends.get(end.node_id, {}).pop(end, None)
        self._tell_end(end, "the peer closed the connection")

    def _ring(self, calling: End) -> None:
        """Delivers a connection attempt to a host."""
        node_id, peer = calling.channel.way
        if peer in self.gone:
            return
        back = Channel((peer, node_id))
        host = self.hosts.get(peer)
        if host is None:
            self.carry(back, lambda: self._lose(calling, "ECONNREFUSED"))
            return
        if calling.stage is ConnectionStage.CLOSED:
            return
        called = End(self, peer, node_id, dialed="")
        called.other, calling.other = calling, called
        self._open(called)
        host.accept(called)
        self.carry(called.channel, lambda: self._shake(calling, 1))

    def _shake(self, end: End, step: int) -> None:
        """Delivers a handshake step. The dialing side learns the peer's identity first."""
        other = end.other
        if end.stage is ConnectionStage.CLOSED or other is None:
            return
        if step == 1:
            end.stage, end.began_at = ConnectionStage.SECURING, self.now()
        if step in (1, 2):
            self.carry(end.channel, lambda: self._shake(other, step + 1))
            return
        if step == 3:
            self.carry(end.channel, lambda: self._shake(other, 4))
        end.stage = ConnectionStage.GREETING
        self.hosts[end.node_id].greet(end, end.channel.way[1])

    def _depart(self, end: End, frame: bytes) -> None:
        """Sends a tick's frame after the tick's sync, if the process is still running."""
        other = end.other
        if end.stage is ConnectionStage.CLOSED or other is None:
            return
        left = len(frame)
        while left > PIECE_BYTES and self.bandwidth < math.inf:
            self.carry(end.channel, partial(self._arrive_partly, other, frame), PIECE_BYTES)
            left -= PIECE_BYTES
        self.carry(end.channel, lambda: self._arrive(other, frame), left)

    def _arrive_partly(self, end: End, frame: bytes) -> None:
        end.heard_at, end.unfinished = self.now(), frame[:PIECE_BYTES]

    def _arrive(self, end: End, frame: bytes) -> None:
        if end.stage is ConnectionStage.CLOSED:
            if end.node_id not in self.gone:
                self._tell_end(end, "the peer reset the connection")
            return
        host = self.hosts[end.node_id]
        if self.on_message is not None:
            message = messages.decode(frame)
            if message is not None and not isinstance(message, Ping):
                self.on_message(end.channel.way[1], end.node_id, message)
        end.heard_at, end.unfinished = self.now(), b""
        host.take(end, frame)

    def _tell_end(self, end: End, reason: str) -> None:
        other = end.other
        if other is not None and other.stage is not ConnectionStage.CLOSED:
            self.carry(end.channel, lambda: self._lose(other, reason))

    def _lose(self, end: End, reason: str) -> None:
        if end.stage is not ConnectionStage.CLOSED:
            self.hosts[end.node_id].lose(end, reason)

    def _open(self, end: End) -> None:
        self._ends.setdefault(end.node_id, {})[end] = None

    def _wakes_at(self, node_id: str) -> float:
        host = self.hosts.get(node_id)
        return 0.0 if host is None else host.paused_until
