"""Implements the Raft transport with sockets, TLS and the Raft thread's poller.

`transport.py` makes the decisions. Nothing here blocks, and an error on one connection never
affects another connection or the listener.
"""

import errno
import logging
import random
import socket

from warren.store.raft.connections import (
    ConnectionClosed,
    ConnectionStage,
    PeerConnection,
    new_socket,
    prepare,
)
from warren.store.raft.members import Member
from warren.store.raft.node import RaftNode
from warren.store.raft.reactor import ERROR, READ, WRITE, Reactor
from warren.store.raft.tls import TlsContexts, TlsFiles, peer_manager_id
from warren.store.raft.transport import Contact, Transport

logger = logging.getLogger(__name__)

UNKNOWN_MAX = 64
"""The limit on connections that have not sent Hello. Further incoming ones are closed."""
_IP_FREEBIND = 15


class NetworkTransport(Transport[PeerConnection]):
    """The transport over TCP and TLS."""

    def __init__(
        self,
        node: RaftNode,
        shell: Reactor,
        files: TlsFiles,
        contacts: tuple[Contact, ...],
        address: str,
    ) -> None:
        """Listens on `address`, or raises OSError."""
        self._poller = shell.poller
        self._contexts = TlsContexts(files)
        self._cluster_id = node.hello().cluster_id
        self._open: dict[int, PeerConnection] = {}
        """The open connections by file descriptor."""
        self._accept_at = 0.0
        self._listener = listen(address)
        self._watch_listener()
        super().__init__(node, contacts, shell.clock, random.random)

    def tick(self, now: float) -> None:
        super().tick(now)
        if self._accept_at and now >= self._accept_at:
            self._accept_at = 0.0
            self._watch_listener()

    def close(self) -> None:
        self._poller.unsubscribe(self._listener.fileno())
        self._listener.close()
        super().close()

    def _dial(self, contact: Contact | Member) -> None:
        sock = new_socket()
        host, _, port = contact.address.rpartition(":")
        connection = PeerConnection(sock, dialed=contact.node_id, now=self._clock())
        self._add(connection)
        # The poller reports any later error.
        self._guard(connection, lambda: _begin(sock, host, int(port)))

    def _watch_listener(self) -> None:
        self._poller.subscribe(self._listener.fileno(), self._accept, READ)

    def _accept(self, _descriptor: int, _events: int) -> None:
        """Accepts a connection. An error, such as too many open files, only pauses listening."""
        try:
            sock, _ = self._listener.accept()
        except BlockingIOError:
            return
        except OSError as error:
            logger.warning("cannot accept a Raft connection: %s", error)
            self._poller.unsubscribe(self._listener.fileno())
            self._accept_at = self._clock() + 0.5
            return
        unknown = sum(c.stage is not ConnectionStage.UP for c in self._all)
        if unknown >= UNKNOWN_MAX:
            sock.close()
            return
        prepare(sock)
        connection = PeerConnection(sock, dialed="", now=self._clock())
        self._add(connection)
        self._guard(connection, lambda: connection.secure(self._contexts.accepting()))

    def _watch(self, connection: PeerConnection) -> None:
        if connection.stage is ConnectionStage.CLOSED:
            return
        self._open[connection.descriptor] = connection
        events = READ | ERROR | (WRITE if connection.wants_write else 0)
        self._poller.subscribe(connection.descriptor, self._ready, events)

    def _unwatch(self, connection: PeerConnection) -> None:
        self._poller.unsubscribe(connection.descriptor)
        self._open.pop(connection.descriptor, None)

    def _ready(self, descriptor: int, _events: int) -> None:
        """Handles a poller event for a connection."""
        connection = self._open.get(descriptor)
        if connection is None:
            return
        writing = connection.wants_write
        self._guard(connection, lambda: self._advance(connection))
        if connection.wants_write != writing or writing:
            self._watch(connection)

    def _advance(self, connection: PeerConnection) -> None:
        if connection.stage is ConnectionStage.DIALING:
            connection.finish_dialing(self._clock())
            connection.secure(self._contexts.dialing())
        if connection.stage is ConnectionStage.SECURING:
            secured = connection.handshake()
            if secured is None:
                self._watch(connection)
                return
            self._send_hello(connection, peer_manager_id(secured, self._cluster_id))
        if connection.wants_write:
            connection.flush(self._clock())
        connection.receive(self._clock(), lambda frame: self._handle_frame(connection, frame))


def _begin(sock: socket.socket, host: str, port: int) -> None:
    error = sock.connect_ex((host, port))
    if error not in (0, errno.EINPROGRESS):
        raise ConnectionClosed(errno.errorcode.get(error, str(error)))


def listen(address: str) -> socket.socket:
    """Returns a non-blocking socket that listens on a mesh address."""
    host, _, port = address.rpartition(":")
    sock = socket.socket(socket.AF_INET, socket.SOCK_STREAM)
    sock.setblocking(False)
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    # The mesh may bring the address up after this daemon has started.
    sock.setsockopt(socket.SOL_IP, _IP_FREEBIND, 1)
    try:
        sock.bind((host, int(port)))
        sock.listen(64)
    except OSError:
        sock.close()
        raise
    return sock
