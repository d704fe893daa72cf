"""The gateway's listening socket, which runs uvicorn's protocol on the manager's event loop.

`uvicorn.Server` is not used, because it would take over the manager's signal handlers, and it wakes
ten times per second.
"""

import asyncio
import socket
from contextlib import suppress
from http import HTTPStatus
from typing import Any, cast

import h11
import uvicorn
from OpenSSL import SSL
from starlette.exceptions import HTTPException
from starlette.types import ASGIApp
from uvicorn.protocols.http.h11_impl import H11Protocol
from uvicorn.server import ServerState

from warren.manager.gateway import error_responses, guard
from warren.manager.gateway.connections import AnonymousConnections, ReadQueue
from warren.manager.gateway.tls import TlsConnection
from warren.model.errors import Unavailable

BACKLOG = 128
CONNECTIONS_MAX = 1000
"""The maximum number of concurrent connections. Further ones get a 503 response."""
HEAD_TIMEOUT = 10.0
"""The seconds that a client has to send the request line and headers."""
STOP_GRACE = 0.5


class _Protocol(H11Protocol):
    """Passes the client's TLS details to the application, as `request.state`."""

    _head_timer: asyncio.TimerHandle | None = None
    """The timer for the rest of the request's headers."""

    def connection_made(self, transport: TlsConnection) -> None:  # type: ignore[override]
        super().connection_made(transport)
        self._wait_head()
        self.app_state = {
            "certificate": transport.certificate,
            "has_untrusted_certificate": transport.has_untrusted_certificate,
            "mark_authenticated": transport.mark_authenticated,
        }

    def data_received(self, data: bytes) -> None:
        """Times out incomplete headers, for which uvicorn would wait forever."""
        super().data_received(data)
        if self._is_responding():
            self._stop_waiting()
        else:
            self._wait_head()

    def connection_lost(self, exc: Exception | None) -> None:
        self._stop_waiting()
        super().connection_lost(exc)

    def timeout_keep_alive_handler(self) -> None:
        super().timeout_keep_alive_handler()
        cast("TlsConnection", self.transport).close_idle()

    def send_400_response(self, msg: str) -> None:  # noqa: ARG002 - uvicorn's signature
        """Rejects input that h11 cannot parse, with a JSON body like all other errors."""
        if self.cycle is not None:
            self.cycle.disconnected = True
        if self.conn.our_state in (h11.IDLE, h11.SEND_RESPONSE):
            error = _parse_error(self.conn.trailing_data[0])
            body = error_responses.encode_json(error_responses.http_error_body(error))
            head = h11.Response(
                status_code=error.status_code,
                reason=HTTPStatus(error.status_code).phrase,
                headers=[
                    ("content-type", "application/json"),
                    ("content-length", str(len(body))),
                    ("connection", "close"),
                ],
            )
            self.transport.write((self.conn.send(head) or b"") + body)
        self.transport.close()

    def _is_responding(self) -> bool:
        return self.cycle is not None and not self.cycle.response_complete

    def _wait_head(self) -> None:
        if self._head_timer is None:
            self._head_timer = self.loop.call_later(HEAD_TIMEOUT, self._on_head_timeout)

    def _stop_waiting(self) -> None:
        if self._head_timer is not None:
            self._head_timer.cancel()
            self._head_timer = None

    def _on_head_timeout(self) -> None:
        self._head_timer = None
        if not self._is_responding():
            self.transport.abort()


def _parse_error(unparsed: bytes) -> HTTPException:
    if len(unparsed) <= guard.HEAD_BYTES_MAX:
        return HTTPException(400, "the request is not valid HTTP/1.1")
    if b"\n" not in unparsed:
        return HTTPException(414, guard.URL_TOO_LONG)
    return HTTPException(431, guard.HEAD_TOO_LARGE)


class HttpsListener:
    """Accepts the gateway's HTTPS connections between `open` and `close`."""

    def __init__(self, application: ASGIApp, tls: SSL.Context) -> None:
        self.tls = tls
        """The TLS context for new connections. The gateway replaces it to renew the certificate."""
        self._config = uvicorn.Config(
            application,
            http=_Protocol,
            ws="none",
            lifespan="off",
            log_config=None,
            log_level="error",  # Unknown clients must not be able to flood the journal.
            access_log=False,
            server_header=False,
            proxy_headers=False,
            limit_concurrency=CONNECTIONS_MAX,
            h11_max_incomplete_event_size=guard.HEAD_BYTES_MAX,
        )
        self._config.load()
        self._state = ServerState()
        self._reads = ReadQueue()
        self._anonymous = AnonymousConnections()
        self._server: asyncio.Server | None = None

    @property
    def port(self) -> int:
        """The port that the socket is bound to."""
        assert self._server is not None
        port: int = self._server.sockets[0].getsockname()[1]
        return port

    async def open(self, address: str, port: int) -> None:
        """Starts listening. Raises Unavailable if the address cannot be bound."""
        try:
            listening = socket.create_server((address, port), backlog=BACKLOG)
        except OSError as error:
            raise Unavailable(f"cannot listen on {address}:{port}: {error.strerror}") from error
        # Connections inherit this. Otherwise, a body waits 40 ms for the ACK of its headers.
        listening.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._server = await asyncio.get_running_loop().create_server(
            self._connection, sock=listening, backlog=BACKLOG
        )

    async def close(self) -> None:
        """Stops listening. Responses get 0.5 s to finish; streams are cut and resume elsewhere."""
        if self._server is not None:
            self._server.close()
        connections: set[Any] = set(self._state.connections)
        for connection in connections:
            with suppress(h11.LocalProtocolError):  # The connection is already closing.
                connection.shutdown()
        if self._state.tasks:
            await asyncio.wait(tuple(self._state.tasks), timeout=STOP_GRACE)
        for connection in connections & self._state.connections:
            connection.transport.abort()
        self._anonymous.abort_all()

    def _connection(self) -> TlsConnection:
        return TlsConnection(self.tls, self._protocol, self._reads, self._anonymous)

    def _protocol(self) -> asyncio.Protocol:
        return _Protocol(config=self._config, server_state=self._state, app_state={})
