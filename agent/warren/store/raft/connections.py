"""Implements one non-blocking TLS connection that carries length-prefixed frames.

A frame's length is checked before the frame is buffered. The limit is small until the peer has
authenticated and sent Hello, and is the maximum frame size after that. The transport owns the
connections and makes all decisions. A connection only reports what arrived and that it closed.
"""

import errno
import socket
import ssl
import struct
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from enum import Enum

from warren.tls import wrap_connected

FRAME_BYTES_MAX = 8 << 20
HELLO_BYTES_MAX = 4 << 10
QUEUE_BYTES_MAX = 64 << 20
PIECE_BYTES = 4 << 10
"""The write size. TLS requires that a blocked write is retried with the same bytes. The peer can
read only whole TLS records, so over a slow link a larger one would look like silence.
"""
_LENGTH = struct.Struct("<I")
_PREFIX_BYTES = 16
_READ_BYTES = 16 << 10
"""The most that one TLS read returns. A larger buffer would be mapped and zeroed on every read."""
_TCP_USER_TIMEOUT_MS = 2000
_DUMMY_CONTEXT = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)


class ConnectionStage(Enum):
    """The state of a connection."""

    DIALING = "dialing"
    SECURING = "securing"
    GREETING = "greeting"
    """TLS is established, and the peer's Hello is pending."""
    UP = "up"
    CLOSED = "closed"


class ConnectionClosed(Exception):
    """The connection cannot continue. The message gives the reason."""


class PeerConnection:
    """A socket and its buffers."""

    def __init__(self, sock: socket.socket, *, dialed: str, now: float) -> None:
        """`dialed` is the node ID that was dialed, or "" for an accepted connection."""
        self.dialed = dialed
        self.peer = ""
        self.stage = ConnectionStage.DIALING if dialed else ConnectionStage.SECURING
        self.began_at = self.heard_at = self.sent_at = now
        self.descriptor = sock.fileno()
        self.sock: socket.socket | ssl.SSLSocket = sock
        self._secure: ssl.SSLSocket | None = None
        self._received = bytearray()
        self._queue: deque[bytes | memoryview] = deque()
        self._queued = 0
        self._piece = b""
        self._handshake_writes = False

    @property
    def wants_write(self) -> bool:
        """True if the socket should be polled for writability."""
        if self.stage is ConnectionStage.DIALING:
            return True
        if self.stage is ConnectionStage.SECURING:
            return self._handshake_writes
        return bool(self._queue or self._piece)

    @property
    def unfinished(self) -> bytes:
        """The first bytes of a frame that has arrived only in part, or none."""
        return bytes(self._received[_LENGTH.size : _LENGTH.size + _PREFIX_BYTES])

    def secure(self, context: ssl.SSLContext) -> None:
        """Starts TLS on the connected socket."""
        self._secure = wrap_connected(
            context, self.sock, server_side=not self.dialed, do_handshake_on_connect=False
        )
        self.sock = self._secure
        self.stage = ConnectionStage.SECURING

    def finish_dialing(self, now: float) -> None:
        """Completes the TCP connect. Raises ConnectionClosed if it failed."""
        error = self.sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
        if error:
            raise ConnectionClosed(errno.errorcode.get(error, str(error)))
        self.began_at = now

    def handshake(self) -> ssl.SSLSocket | None:
        """Continues the TLS handshake, and returns the socket once it is complete."""
        assert self._secure is not None
        self._handshake_writes = False
        try:
            self._secure.do_handshake()
        except ssl.SSLWantReadError:
            return None
        except ssl.SSLWantWriteError:
            self._handshake_writes = True
            return None
        except (ssl.SSLError, OSError) as error:
            raise ConnectionClosed(_describe(error)) from error
        self.stage = ConnectionStage.GREETING
        return self._secure

    def send_frame(self, frame: bytes) -> None:
        """Queues a frame. Raises ConnectionClosed if the peer has stopped reading."""
        self._queue.append(_LENGTH.pack(len(frame)) + frame)
        self._queued += len(frame) + _LENGTH.size
        if self._queued > QUEUE_BYTES_MAX:
            raise ConnectionClosed("the peer is not reading, and the send queue is full")

    def flush(self, now: float) -> None:
        """Writes as much as the socket accepts."""
        assert self._secure is not None
        while self._piece or self._queue:
            if not self._piece:
                self._piece = self._next_piece()
            try:
                self._secure.send(self._piece)
            except (ssl.SSLWantWriteError, ssl.SSLWantReadError):
                return
            except (ssl.SSLError, OSError) as error:
                raise ConnectionClosed(_describe(error)) from error
            self._queued -= len(self._piece)
            self._piece = b""
            self.sent_at = now

    def receive(self, now: float, deliver: Callable[[bytes], None]) -> None:
        """Reads all available data and passes each complete frame to the callback."""
        assert self._secure is not None
        while self.stage is not ConnectionStage.CLOSED:
            try:
                data = self._secure.recv(_READ_BYTES)
            except (ssl.SSLWantReadError, ssl.SSLWantWriteError):
                return
            except (ssl.SSLError, OSError) as error:
                raise ConnectionClosed(_describe(error)) from error
            if not data:
                raise ConnectionClosed("the peer closed the connection")
            self.heard_at = now
            self._received += data
            self._deliver_frames(deliver)

    def close(self) -> None:
        """Closes the connection and discards its buffers."""
        self.stage = ConnectionStage.CLOSED
        self._received.clear()
        self._queue.clear()
        self._piece = b""
        self.sock.close()
        _clear_ssl_errors()

    def _deliver_frames(self, deliver: Callable[[bytes], None]) -> None:
        start, data = 0, self._received
        while self.stage is not ConnectionStage.CLOSED and len(data) - start >= _LENGTH.size:
            (size,) = _LENGTH.unpack_from(data, start)
            limit = FRAME_BYTES_MAX if self.stage is ConnectionStage.UP else HELLO_BYTES_MAX
            if size > limit:
                raise ConnectionClosed(f"the peer announced an oversized frame of {size} bytes")
            end = start + _LENGTH.size + size
            if end > len(data):
                break
            frame = bytes(data[start + _LENGTH.size : end])
            start = end
            deliver(frame)
        if self.stage is not ConnectionStage.CLOSED:
            del data[:start]

    def _next_piece(self) -> bytes:
        parts, room = [], PIECE_BYTES
        while self._queue and room:
            part = self._queue.popleft()
            if len(part) > room:
                self._queue.appendleft(memoryview(part)[room:])
            parts.append(part[:room])
            room -= len(parts[-1])
        return b"".join(parts)


def new_socket() -> socket.socket:
    """Returns a TCP socket with the options for Raft connections."""
    sock = socket.socket(socket.AF_INET, socket.SOCK_STREAM)
    prepare(sock)
    return sock


def prepare(sock: socket.socket) -> None:
    """Makes the socket non-blocking, disables Nagle's algorithm and detects dead peers."""
    sock.setblocking(False)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, _TCP_USER_TIMEOUT_MS)


def _clear_ssl_errors() -> None:
    """Keeps one connection's error from being reported for another.

    OpenSSL has one error queue per thread, which Python 3.13 does not clear when a peer resets the
    connection. The next read from another peer then fails with the same error, so members lose
    their connections to each other when they lose the leader. The first step of any handshake
    clears the queue.
    """
    with suppress(ssl.SSLError, OSError):
        _DUMMY_CONTEXT.wrap_bio(ssl.MemoryBIO(), ssl.MemoryBIO(), server_side=True).do_handshake()


def _describe(error: Exception) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"the peer's certificate was rejected: {error.verify_message}"
    if isinstance(error, ssl.SSLError):
        return f"TLS failed: {error.reason or error}"
    return str(error)
