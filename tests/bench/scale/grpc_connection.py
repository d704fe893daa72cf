"""A gRPC client with just enough HTTP/2 for a worker's session.

A connection has one call at a time. It follows the server's flow control and answers pings, but
does not decode header blocks, because HPACK would cost more than everything else together. Its
own receive window is 2 GiB and is never replenished, which is far more than a run sends to a node.
"""

import re
import ssl
import struct
from typing import Protocol

from warren.api import channels, status

from tests.bench.scale.event_loop import EventLoop
from tests.bench.scale.tls_socket import TlsSocket

_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
_DATA, _HEADERS, _RST_STREAM, _SETTINGS, _PING, _GOAWAY, _WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
_END_STREAM, _ACK, _END_HEADERS = 1, 1, 4
_ENABLE_PUSH, _INITIAL_WINDOW_SIZE, _MAX_FRAME_SIZE = 2, 4, 5
_FRAME_HEADER = struct.Struct(">IBI")
"""The payload length (24 bits) with the type (8 bits), the flags, and the stream ID."""
_MESSAGE_HEADER = struct.Struct(">BI")
"""The compression flag and the length of a gRPC message."""
_SETTING = struct.Struct(">HI")
_DEFAULT_WINDOW, _LARGEST_WINDOW = 65535, 2**31 - 1
_SENT_FRAME_BYTES, _RECEIVED_FRAME_BYTES = 16384, 4 * 2**20
_LEADER_TRAILER = re.compile(re.escape(status.LEADER_KEY.encode()) + rb"(.)", re.DOTALL)
"""gRPC sends custom metadata as uncompressed literals: the name, a length and the value."""


class Listener(Protocol):
    """Receives the events of a connection's current call."""

    def handle_handshake_progress(self) -> None: ...

    def handle_accepted(self) -> None:
        """Handles the server's initial metadata."""

    def handle_message(self, message: bytes) -> None: ...

    def handle_closed(self, leader: str = "") -> None:
        """Handles the end of the call. `leader` is the address that the server redirected to."""


class GrpcConnection:
    """A connection to one manager."""

    def __init__(self, loop: EventLoop, context: ssl.SSLContext, listener: Listener) -> None:
        self._listener = listener
        self.socket = TlsSocket(
            loop,
            context,
            on_data=self._receive,
            on_progress=listener.handle_handshake_progress,
            on_closed=listener.handle_closed,
        )
        self._is_closed = False
        self._stream = -1
        self._frames, self._messages, self._unsent = bytearray(), bytearray(), bytearray()
        self._connection_window = self._stream_window = self._initial_window = _DEFAULT_WINDOW
        settings = (
            (_ENABLE_PUSH, 0),
            (_INITIAL_WINDOW_SIZE, _LARGEST_WINDOW),
            (_MAX_FRAME_SIZE, _RECEIVED_FRAME_BYTES),
        )
        self.socket.send(
            _PREFACE
            + _frame(_SETTINGS, 0, 0, b"".join(_SETTING.pack(*each) for each in settings))
            + _window_update(0, _LARGEST_WINDOW - _DEFAULT_WINDOW)
        )

    def call(self, method: str, request: bytes, *, is_unary: bool) -> None:
        """Starts a call with its first message. The rest of the previous call is ignored."""
        self._stream += 2
        self._stream_window = self._initial_window
        self._unsent += _MESSAGE_HEADER.pack(0, len(request)) + request
        headers = _frame(_HEADERS, _END_HEADERS, self._stream, _header_block(method))
        end = _frame(_DATA, _END_STREAM, self._stream, b"") if is_unary else b""
        self.socket.send(headers + self._take_data_frames() + end)

    def send(self, message: bytes) -> None:
        self._unsent += _MESSAGE_HEADER.pack(0, len(message)) + message
        self.socket.send(self._take_data_frames())

    def close(self) -> None:
        self._is_closed = True
        self.socket.close()

    def _take_data_frames(self) -> bytes:
        """Returns as much of the unsent data as the server's windows allow."""
        frames = []
        while self._unsent:
            windows = (self._connection_window, self._stream_window)
            size = min(len(self._unsent), _SENT_FRAME_BYTES, *windows)
            if size <= 0:
                break
            frames.append(_frame(_DATA, 0, self._stream, bytes(self._unsent[:size])))
            del self._unsent[:size]
            self._connection_window -= size
            self._stream_window -= size
        return b"".join(frames)

    def _receive(self, data: bytes) -> None:
        frames = self._frames
        frames += data
        while len(frames) >= _FRAME_HEADER.size and not self._is_closed:
            length_and_type, flags, stream = _FRAME_HEADER.unpack_from(frames)
            end = _FRAME_HEADER.size + (length_and_type >> 8)
            if len(frames) < end:
                return
            payload = bytes(frames[_FRAME_HEADER.size : end])
            del frames[:end]
            if stream == 0:
                self._handle_connection_frame(length_and_type & 0xFF, flags, payload)
            elif stream == self._stream:
                self._handle_stream_frame(length_and_type & 0xFF, flags, payload)

    def _handle_connection_frame(self, kind: int, flags: int, payload: bytes) -> None:
        if kind == _PING and not flags & _ACK:
            self.socket.send(_frame(_PING, _ACK, 0, payload))
        elif kind == _SETTINGS and not flags & _ACK:
            settings = dict(_SETTING.iter_unpack(payload))
            window = settings.get(_INITIAL_WINDOW_SIZE, self._initial_window)
            self._stream_window += window - self._initial_window
            self._initial_window = window
            self.socket.send(_frame(_SETTINGS, _ACK, 0, b"") + self._take_data_frames())
        elif kind == _WINDOW_UPDATE:
            self._connection_window += int.from_bytes(payload)
            self.socket.send(self._take_data_frames())
        elif kind == _GOAWAY:
            self._listener.handle_closed()

    def _handle_stream_frame(self, kind: int, flags: int, payload: bytes) -> None:
        if kind == _DATA:
            self._handle_data(payload)
        elif kind == _HEADERS and flags & _END_STREAM:
            self._listener.handle_closed(_leader_in(payload))
        elif kind == _HEADERS:
            self._listener.handle_accepted()
        elif kind == _WINDOW_UPDATE:
            self._stream_window += int.from_bytes(payload)
            self.socket.send(self._take_data_frames())
        elif kind == _RST_STREAM:
            self._listener.handle_closed()

    def _handle_data(self, payload: bytes) -> None:
        messages = self._messages
        messages += payload
        while len(messages) >= _MESSAGE_HEADER.size and not self._is_closed:
            end = _MESSAGE_HEADER.size + _MESSAGE_HEADER.unpack_from(messages)[1]
            if len(messages) < end:
                return
            message = bytes(messages[_MESSAGE_HEADER.size : end])
            del messages[:end]
            self._listener.handle_message(message)


def _frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return _FRAME_HEADER.pack(len(payload) << 8 | kind, flags, stream) + payload


def _window_update(stream: int, size: int) -> bytes:
    return _frame(_WINDOW_UPDATE, 0, stream, size.to_bytes(4))


def _header_block(method: str) -> bytes:
    """Encodes a call's headers as HPACK literals, which need no table."""
    headers = {
        ":method": "POST",
        ":scheme": "https",
        ":path": f"/warren.v1.{method}",
        ":authority": channels.SERVER_NAME,
        "content-type": "application/grpc",
        "te": "trailers",
    }
    literals = (f"\0{len(name):c}{name}{len(value):c}{value}" for name, value in headers.items())
    return "".join(literals).encode()


def _leader_in(trailers: bytes) -> str:
    found = _LEADER_TRAILER.search(trailers)
    return trailers[found.end() : found.end() + found[1][0]].decode() if found else ""
