"""A non-blocking TLS client socket on the simulator's event loop."""

import select
import socket
import ssl
from collections.abc import Callable

from warren.api import channels

from tests.bench.scale.event_loop import Callback, EventLoop

_RECORD_BYTES = 16384
"""The maximum size of a TLS record. A read of this size leaves nothing in OpenSSL's buffer."""


class TlsSocket:
    """Connects to a manager. Data that is sent before the handshake has finished is buffered."""

    def __init__(
        self,
        loop: EventLoop,
        context: ssl.SSLContext,
        *,
        on_data: Callable[[bytes], None],
        on_progress: Callback,
        on_closed: Callback,
    ) -> None:
        """Creates the socket. `on_progress` is called after each step of the handshake."""
        self._loop = loop
        self._on_data, self._on_progress, self._on_closed = on_data, on_progress, on_closed
        self._context = context
        self._socket = socket.socket()
        self._descriptor = self._socket.fileno()
        self._output = bytearray()
        self._is_established = self._is_blocked = self._is_detached = False
        self.is_queued = False
        """True while the handshake waits for the simulator rather than for the manager."""

    def connect(self, source: str, target: str) -> None:
        """Starts to connect from the address `source` to `target`, which is `address:port`."""
        host, _, port = target.partition(":")
        self._socket.setblocking(False)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._socket.bind((source, 0))
        self._socket.connect_ex((host, int(port)))
        self._loop.watch(self._descriptor, select.EPOLLOUT, self._handle_connected)

    def send(self, data: bytes) -> None:
        if self._is_detached:
            return
        self._output += data
        if self._is_established and not self._is_blocked:
            self._flush()

    def detach(self) -> None:
        """Stops reading and writing without telling the peer, as if the network had failed."""
        if not self._is_detached:
            self._loop.unwatch(self._descriptor)
        self._is_detached, self.is_queued = True, False

    def close(self) -> None:
        self.detach()
        self._socket.close()

    def _handle_connected(self) -> None:
        if self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            self._on_closed()
        else:
            self._queue_handshake()

    def _queue_handshake(self) -> None:
        self._loop.unwatch(self._descriptor)
        self.is_queued = True
        self._loop.call_in_background(self._continue_handshake)

    def _continue_handshake(self) -> None:
        if self._is_detached:
            return
        self.is_queued = False
        self._on_progress()
        try:
            if not isinstance(self._socket, ssl.SSLSocket):
                self._socket = self._context.wrap_socket(
                    self._socket,
                    server_hostname=channels.SERVER_NAME,
                    do_handshake_on_connect=False,
                )
            self._socket.do_handshake()
        except ssl.SSLWantReadError:
            self._loop.watch(self._descriptor, select.EPOLLIN, self._queue_handshake)
        except OSError:
            self._on_closed()
        else:
            self._is_established = True
            self._loop.watch(self._descriptor, select.EPOLLIN, self._handle_event)
            self._flush()

    def _handle_event(self) -> None:
        if self._is_blocked:
            self._flush()
        while not self._is_detached:
            try:
                data = self._socket.recv(_RECORD_BYTES)
            except ssl.SSLWantReadError:
                return
            except OSError:
                data = b""
            if not data:
                self._on_closed()
                return
            self._on_data(data)
            if len(data) < _RECORD_BYTES // 4:  # More is unlikely, and epoll would report it.
                return

    def _flush(self) -> None:
        try:
            while self._output:
                del self._output[: self._socket.send(self._output[:_RECORD_BYTES])]
        except ssl.SSLWantWriteError:
            pass
        except OSError:
            self._output.clear()  # The next read reports the broken connection.
        if self._is_blocked != bool(self._output):
            self._is_blocked = bool(self._output)
            events = select.EPOLLIN | (select.EPOLLOUT if self._is_blocked else 0)
            self._loop.watch(self._descriptor, events, self._handle_event)
