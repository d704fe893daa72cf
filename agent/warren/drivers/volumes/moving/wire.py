"""The TCP connection between the two nodes of a move, and the frames that it carries.

The source listens on its mesh address, so WireGuard encrypts the data and authenticates the peer's
address. Tasks and other programs on the target can share that address. Each side therefore also
proves that it has the move's token, which only the two workers and the leader know.
"""

import hmac
import json
import socket
import struct
import time
from enum import IntEnum
from typing import Any

from warren.model.errors import DriverError

BLOCK_BYTES = 1 << 20
"""The unit in which files are compared and sent."""
_LISTEN_ATTEMPTS = 3
_PROBE_SECONDS = 1.0
_ACCEPT_SECONDS = 60.0
_CONNECT_SECONDS = 15.0
_HANDSHAKE_SECONDS = 5.0
_SILENCE_MILLISECONDS = 30_000
"""The time after which the kernel gives up on a peer that acknowledges nothing."""
_HEADER = struct.Struct("!BQI")
_PAYLOAD_BYTES_MAX = 16 << 20


class Frame(IntEnum):
    """The kind of a frame. A pass describes the tree depth first, from ENTER to LEAVE."""

    SIZE = 1
    """The space that the copy needs. It is the first frame."""
    ENTER = 2
    LEAVE = 3
    REMOVE = 4
    FILE = 5
    """A regular file. Its changed blocks follow, and then CLOSE."""
    BLOCK = 6
    CLOSE = 7
    LINK = 8
    """Another name of an earlier entry."""
    SPECIAL = 9
    """A symbolic link, a pipe, a socket or a device."""
    COPIED = 10
    """The end of the passes during which the volume was in use."""
    VERIFY = 11
    """The end of the last pass."""
    CHECKSUM = 12


class ConnectionLost(DriverError):
    """Raised when the other side is gone. That side may know a better reason."""


class Connection:
    """Reads and writes frames, each of which has a kind, a number and a payload."""

    def __init__(self, connected: socket.socket) -> None:
        connected.settimeout(None)
        connected.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for option, value in (
            (socket.TCP_NODELAY, 1),
            (socket.TCP_KEEPIDLE, 5),
            (socket.TCP_KEEPINTVL, 5),
            (socket.TCP_USER_TIMEOUT, _SILENCE_MILLISECONDS),
        ):
            connected.setsockopt(socket.IPPROTO_TCP, option, value)
        self._socket = connected
        self._unsent = bytearray()
        self._reader = connected.makefile("rb", 1 << 16)

    def send(self, kind: Frame, **values: Any) -> None:
        """Queues a frame whose payload is JSON."""
        self._write(kind, 0, json.dumps(values).encode())

    def send_block(self, number: int, data: bytes) -> None:
        """Queues a block of the current file."""
        self._write(Frame.BLOCK, number, data)

    def flush(self, more: bytes = b"") -> None:
        """Sends the queued frames, followed by `more`."""
        try:
            self._socket.sendall(self._unsent)
            self._socket.sendall(more)
        except OSError as error:
            raise _lost(error) from error
        self._unsent.clear()

    def receive(self) -> tuple[Frame, int, bytes]:
        """Returns the kind, the number and the payload of the next frame."""
        kind, number, length = _HEADER.unpack(self._read(_HEADER.size))
        if length > _PAYLOAD_BYTES_MAX:
            raise DriverError(f"the source sent a frame of {length} bytes")
        return Frame(kind), number, self._read(length)

    def close(self) -> None:
        """Closes the connection without sending the queued frames."""
        self._reader.close()
        self._socket.close()

    def _write(self, kind: Frame, number: int, payload: bytes) -> None:
        self._unsent += _HEADER.pack(kind, number, len(payload))
        if len(self._unsent) + len(payload) < BLOCK_BYTES // 4:
            self._unsent += payload
        else:
            self.flush(payload)

    def _read(self, length: int) -> bytes:
        try:
            data: bytes = self._reader.read(length)
        except OSError as error:
            raise _lost(error) from error
        if len(data) < length:
            raise ConnectionLost("the source ended the transfer, or its agent was restarted")
        return data


def listen(address: str) -> socket.socket:
    """Returns a listener on a free port that no service publishes.

    A published port is a NAT rule, so the kernel considers it free, and only a connection tells.
    """
    for _ in range(_LISTEN_ATTEMPTS):
        listener = socket.create_server((address, 0))
        listener.settimeout(_PROBE_SECONDS)
        try:
            with socket.create_connection(listener.getsockname(), _PROBE_SECONDS):
                listener.accept()[0].close()
        except OSError:
            listener.close()
        else:
            return listener
    # A firewall may block only the host's own connections.
    return socket.create_server((address, 0))


def accept(listener: socket.socket, peer: str, token: str) -> Connection:
    """Returns the first connection that comes from `peer` and has the token."""
    request, response = _halves(token)
    deadline = time.monotonic() + _ACCEPT_SECONDS
    while (remaining := deadline - time.monotonic()) > 0:
        listener.settimeout(remaining)
        try:
            connected, (address, _) = listener.accept()
        except TimeoutError:
            break
        if address == peer and _sends(connected, request):
            connected.sendall(response)
            return Connection(connected)
        connected.close()
    raise ConnectionLost("the target did not connect")


def connect(address: str, peer: str, port: int, token: str) -> Connection:
    """Connects from `address` to the source, which must have the token."""
    request, response = _halves(token)
    try:
        connected = socket.create_connection((peer, port), _CONNECT_SECONDS, (address, 0))
        connected.sendall(request)
    except OSError as error:
        reason = error.strerror or error
        raise ConnectionLost(f"cannot connect to {peer}:{port} in the mesh: {reason}") from error
    if not _sends(connected, response):
        connected.close()
        raise ConnectionLost(f"{peer}:{port} did not accept the token of the move")
    return Connection(connected)


def _halves(token: str) -> tuple[bytes, bytes]:
    middle = len(token) // 2
    return token[:middle].encode(), token[middle:].encode()


def _sends(connected: socket.socket, expected: bytes) -> bool:
    connected.settimeout(_HANDSHAKE_SECONDS)
    try:
        return hmac.compare_digest(connected.recv(len(expected)), expected)
    except OSError:
        return False


def _lost(error: OSError) -> ConnectionLost:
    return ConnectionLost(f"the connection between the nodes was lost: {error.strerror or error}")
