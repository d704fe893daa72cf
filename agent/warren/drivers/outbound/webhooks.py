"""Implements `WebhookSender`: one HTTP POST with one deadline, on the event loop.

A server that hangs occupies only a socket, which the deadline closes. The two steps that need a
thread, resolving a name and loading the host's CAs, have threads of their own. Concurrent calls
share a lookup, so a name server that hangs occupies one thread for each name.

Redirects are not followed, proxies are not used, and a failure is not retried. A TLS connection is
kept for the next request, because its handshake costs more CPU time than a write. No text from the
server appears in a problem, because problems are stored and posted as events.
"""

import asyncio
import os
import socket
import ssl
import time
from collections.abc import Callable, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from datetime import timedelta
from functools import lru_cache
from ipaddress import ip_address
from typing import NamedTuple

import h11

from warren import tls
from warren.model.units import format_duration
from warren.model.webhooks import RESPONSE_BYTES_MAX, WebhookResponse, WebhookTarget
from warren.shielding import shielded

_CHUNK = 16 * 2**10
_EVENTS_MAX = 2000
"""Bounds the time that a response of one-byte chunks can hold the event loop."""
_CA_REFRESH_SECONDS = 60
_IDLE_SECONDS = 10
"""The time for which a connection is kept. Firewalls silently drop those that idle for long."""
_THREADS = ThreadPoolExecutor(max_workers=32, thread_name_prefix="webhook")

TOO_LARGE = f"the response is larger than {RESPONSE_BYTES_MAX // 2**10} KiB"


class _ExchangeError(Exception):
    """Raised with the reason why an exchange failed."""


class _NoResponseError(_ExchangeError):
    """Raised if the server closed the connection before it sent anything."""


class _StatusError(Exception):
    """Raised with the status of a response, if that is not 200."""


class _Connection(NamedTuple):
    reader: asyncio.StreamReader
    writer: asyncio.StreamWriter

    def close(self) -> None:
        """Aborts the connection, because an orderly TLS shutdown would wait for the server."""
        self.writer.transport.abort()


def _resolve(host: str) -> list[str]:
    found = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM, flags=socket.AI_ADDRCONFIG)
    return [str(address[0]) for *_, address in found]


class HttpWebhookSender:
    """Sends requests to any webhook. `resolve` blocks, and returns the addresses of a name."""

    def __init__(self, resolve: Callable[[str], list[str]] = _resolve) -> None:
        self._resolve = resolve
        self._lookups: dict[str, Future[list[str] | OSError]] = {}
        self._host_cas: tuple[float, Future[ssl.SSLContext]] | None = None
        self._idle: dict[WebhookTarget, tuple[_Connection, asyncio.TimerHandle]] = {}

    async def post(self, target: WebhookTarget, body: bytes, timeout: timedelta) -> WebhookResponse:
        headers = {"user-agent": "warren-admission", "content-type": "application/json"}
        return await self.send("POST", target, headers, body, timeout)

    async def send(
        self,
        method: str,
        target: WebhookTarget,
        headers: Mapping[str, str],
        body: bytes,
        timeout: timedelta,
    ) -> WebhookResponse:
        """Works like `post`, for any request whose response is JSON."""
        head = _head(method, target, headers, len(body))
        seconds, resolved = timeout.total_seconds(), True
        try:
            async with asyncio.timeout(seconds):
                if (idle := self._take_idle(target)) is not None:
                    # A server may close an idle connection at any time, which is not a failure.
                    with suppress(_NoResponseError):
                        return await self._exchange(idle, target, head, body)
                resolved = False
                addresses, resolved = await self._addresses(target.host), True
                context = await self._context(target)
                stream = await asyncio.open_connection(
                    sock=await _connect(addresses, target.port, seconds),
                    ssl=context,
                    server_hostname=target.server_name or None,
                )
                return await self._exchange(_Connection(*stream), target, head, body)
        except TimeoutError:
            problem = timed_out(timeout, resolved=resolved)
        except _StatusError as error:
            (status,) = error.args
            return WebhookResponse(problem=f"{target.address}: {bad_status(status)}", status=status)
        except _ExchangeError as error:
            problem = str(error)
        except h11.RemoteProtocolError:
            problem = "the response is incomplete or is not valid HTTP"
        except OSError as error:
            problem = _describe(error)
        return WebhookResponse(problem=f"{target.address}: {problem}")

    def close(self) -> None:
        for target in list(self._idle):
            self._close_idle(target)

    async def _exchange(
        self, connection: _Connection, target: WebhookTarget, head: h11.Request, body: bytes
    ) -> WebhookResponse:
        """Sends the request and reads the response. Then closes the connection, or keeps it."""
        http = h11.Connection(our_role=h11.CLIENT)
        try:
            events = (head, h11.Data(data=body), h11.EndOfMessage())
            connection.writer.write(b"".join(http.send(event) or b"" for event in events))
            response = WebhookResponse(body=await _read_body(connection.reader, http))
        except BaseException:
            connection.close()
            raise
        if target.server_name and http.their_state is h11.DONE and not http.trailing_data[0]:
            self._close_idle(target)
            expiry = asyncio.get_running_loop().call_later(_IDLE_SECONDS, self._close_idle, target)
            self._idle[target] = connection, expiry
        else:
            connection.close()
        return response

    def _take_idle(self, target: WebhookTarget) -> _Connection | None:
        if target in self._idle and self._idle[target][0].writer.is_closing():
            self._close_idle(target)
        if target not in self._idle:
            return None
        connection, expiry = self._idle.pop(target)
        expiry.cancel()
        return connection

    def _close_idle(self, target: WebhookTarget) -> None:
        if target in self._idle:
            connection, expiry = self._idle.pop(target)
            expiry.cancel()
            connection.close()

    async def _addresses(self, host: str) -> list[str]:
        with suppress(ValueError):
            return [str(ip_address(host))]
        self._lookups = {name: each for name, each in self._lookups.items() if not each.done()}
        if host not in self._lookups:
            self._lookups[host] = _THREADS.submit(self._look_up, host)
        found = await shielded(asyncio.wrap_future(self._lookups[host]))
        if isinstance(found, OSError):
            raise _ExchangeError(f"the name cannot be resolved ({found.strerror})")
        return found

    def _look_up(self, host: str) -> list[str] | OSError:
        """Returns the error instead of raising it, because every caller may have timed out."""
        try:
            return self._resolve(host)
        except OSError as error:
            return error

    async def _context(self, target: WebhookTarget) -> ssl.SSLContext | None:
        if not target.server_name:
            return None
        if target.ca_certificates:
            return _private_context(target.ca_certificates)
        if self._host_cas is None or time.monotonic() - self._host_cas[0] > _CA_REFRESH_SECONDS:
            self._host_cas = time.monotonic(), _THREADS.submit(tls.client_context, system_cas=True)
        return await shielded(asyncio.wrap_future(self._host_cas[1]))


def timed_out(timeout: timedelta, *, resolved: bool = True) -> str:
    """Returns the problem of an exchange that has reached its deadline."""
    what = "no complete response" if resolved else "the name was not resolved"
    return f"{what} within {format_duration(timeout)}"


def bad_status(status: int) -> str:
    """Returns the problem of a response whose status is not 200."""
    hint = "; redirects are not followed" if 300 <= status < 400 else ""
    return f"the response has the status {status} instead of 200{hint}"


@lru_cache(maxsize=64)
def _private_context(ca_certificates: str) -> ssl.SSLContext:
    context = tls.client_context(system_cas=False)
    try:
        context.load_verify_locations(cadata=ca_certificates)
    except ssl.SSLError as error:
        raise _ExchangeError("ca_config contains an invalid certificate") from error
    return context


async def _connect(addresses: list[str], port: int, seconds: float) -> socket.socket:
    """Connects to the first address that accepts. A silent one gets only its share of the time."""
    for address in addresses[:-1]:
        with suppress(OSError):
            async with asyncio.timeout(seconds / len(addresses)):
                return await _connect_to(address, port)
    return await _connect_to(addresses[-1], port)


async def _connect_to(address: str, port: int) -> socket.socket:
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    connection = socket.socket(family, socket.SOCK_STREAM, socket.IPPROTO_TCP)
    try:
        connection.setblocking(False)
        await asyncio.get_running_loop().sock_connect(connection, (address, port))
    except BaseException:
        connection.close()
        raise
    return connection


def _head(method: str, target: WebhookTarget, own: Mapping[str, str], length: int) -> h11.Request:
    is_service = target.server_name not in ("", target.host)
    host = f"{target.server_name}:{target.port}" if is_service else target.address
    headers = {
        "host": host.removesuffix(":443") if target.server_name else host,
        **own,
        "accept": "application/json",
        **({"content-length": str(length)} if method == "POST" else {}),
    }
    return h11.Request(method=method, target=target.path, headers=list(headers.items()))


async def _read_body(reader: asyncio.StreamReader, http: h11.Connection) -> bytes:
    body, received = bytearray(), 0
    for _ in range(_EVENTS_MAX):
        event = http.next_event()
        if event is h11.NEED_DATA:
            data = b""
            with suppress(ConnectionError):
                data = await reader.read(_CHUNK)
            if not data and not received:
                raise _NoResponseError("the connection was closed without a response")
            received += len(data)
            http.receive_data(data)
        elif isinstance(event, h11.Response) and event.status_code != 200:
            raise _StatusError(event.status_code)
        elif isinstance(event, h11.Data):
            body += event.data
        elif isinstance(event, h11.EndOfMessage):
            return bytes(body)
        elif event is h11.PAUSED:
            raise h11.RemoteProtocolError("the server switched protocols")
        # The second limit covers headers, chunk sizes and endless 1xx responses.
        if len(body) > RESPONSE_BYTES_MAX or received > 2 * RESPONSE_BYTES_MAX:
            raise _ExchangeError(TOO_LARGE)
    raise _ExchangeError("the response has too many chunks")


def _describe(error: OSError) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"the certificate is not trusted ({error.verify_message.rstrip('.')})"
    if isinstance(error, ssl.SSLError):
        reason = (error.reason or "unknown error").lower().replace("_", " ")
        return f"TLS failed ({reason}); check that the server uses HTTPS"
    return os.strerror(error.errno).lower() if error.errno else "the connection was closed"
