"""Implements `Prober`: HTTP, TCP and exec health checks against a task.

Each check uses its own connection on the event loop, without a thread, so hundreds of checks can
hang without delaying others. This module is stateless and only returns results;
`core/tasks/health.py` decides how to act on them.

Redirects are not followed, because a check tests this task and not the redirect's target. The
response status determines the result. A small part of the body is read for the error message, and
so that a well-behaved task does not see a connection reset.
"""

import asyncio
import os
import socket
from collections.abc import Iterator
from contextlib import contextmanager

import h11

from warren.drivers.checks import probe_messages as texts
from warren.drivers.checks.protocols import ProbeResult
from warren.drivers.runtime.protocols import Runtime
from warren.model.errors import DeadlineExceeded, RuntimeUnavailable, WarrenError
from warren.model.instances import Instance
from warren.model.services import ExecCheck, HealthCheck, HttpCheck

_BODY_MAX = 16 * 2**10
_BODY_TIMEOUT = 0.1
_CHUNK = 16 * 2**10
_READABLE = (b"text/plain", b"application/json", b"application/problem+json")
_HEADERS = (("user-agent", "warren-health"), ("accept", "*/*"), ("connection", "close"))


class HealthProber:
    """Runs health checks. Each worker has one instance. Exec checks require a runtime."""

    def __init__(self, runtime: Runtime | None) -> None:
        self._runtime = runtime

    async def probe(self, check: HealthCheck, instance: Instance, port: int) -> ProbeResult:
        port = check.port or port
        try:
            async with asyncio.timeout(check.timeout.total_seconds()):
                failure = await self._check(check, instance, port)
        except (TimeoutError, DeadlineExceeded):
            failure = texts.timed_out(check)
        except RuntimeUnavailable as error:
            return ProbeResult(healthy=False, output=texts.single_line(str(error)), known=False)
        except WarrenError as error:
            failure = str(error)
        except OSError as error:
            failure = os.strerror(error.errno).lower() if error.errno else str(error)
        except h11.RemoteProtocolError:
            failure = "the response is not valid HTTP"
        except h11.LocalProtocolError as error:
            failure = f"cannot send the request: {error}"
        if not failure:
            return ProbeResult(healthy=True)
        what = texts.subject(check, instance.address, port)
        return ProbeResult(healthy=False, output=texts.single_line(f"{what}: {failure}"))

    async def close(self) -> None:
        """Does nothing, because no connection stays open between checks."""

    async def _check(self, check: HealthCheck, instance: Instance, port: int) -> str:
        """Runs the check and returns the failure, or an empty string on success."""
        if check.exec is not None:
            return await self._run(check, check.exec, instance)
        with _tcp_socket() as connection:
            loop = asyncio.get_running_loop()
            await loop.sock_connect(connection, (instance.address, port))
            if check.http is None:
                return ""
            return await _get(connection, check.http, f"{instance.address}:{port}")

    async def _run(self, check: HealthCheck, command: ExecCheck, instance: Instance) -> str:
        """Runs an exec check. The runtime kills the command on timeout or cancellation."""
        assert self._runtime is not None, "exec checks require a runtime"
        output = await self._runtime.execute(instance, command.command, check.timeout)
        if output.exit_code == 0:
            return ""
        return texts.exit_code(output.exit_code, output.stdout, output.stderr)


@contextmanager
def _tcp_socket() -> Iterator[socket.socket]:
    with socket.socket(socket.AF_INET, socket.SOCK_STREAM) as connection:
        connection.setblocking(False)
        yield connection


async def _get(connection: socket.socket, check: HttpCheck, host: str) -> str:
    loop = asyncio.get_running_loop()
    http = h11.Connection(our_role=h11.CLIENT, max_incomplete_event_size=_BODY_MAX)
    await loop.sock_sendall(connection, _request(http, check, host))
    response = await _head(connection, http)
    if response is None:
        return "the connection was closed without a response"
    body = await _body(connection, http)
    if check.accepts(response.status_code):
        return ""
    return texts.status(response.status_code, texts.first_line(body) if _is_text(response) else "")


def _request(http: h11.Connection, check: HttpCheck, host: str) -> bytes:
    given = {name.lower(): value for name, value in check.headers.items()}
    headers = {"host": host, **dict(_HEADERS), **given}
    encoded = [(name.encode(), value.encode()) for name, value in headers.items()]
    request = h11.Request(method="GET", target=check.path.encode(), headers=encoded)
    end = http.send(request), http.send(h11.EndOfMessage())
    return b"".join(part or b"" for part in end)


async def _head(connection: socket.socket, http: h11.Connection) -> h11.Response | None:
    """Returns the response head, skipping 1xx responses, or None if the task closed first."""
    loop = asyncio.get_running_loop()
    while True:
        event = http.next_event()
        if isinstance(event, h11.Response):
            return event
        if event is h11.NEED_DATA:
            data = await loop.sock_recv(connection, _CHUNK)
            if not data:
                return None
            http.receive_data(data)


async def _body(connection: socket.socket, http: h11.Connection) -> bytes:
    """Reads what arrives promptly of the body, and ignores errors, as only the status counts."""
    loop = asyncio.get_running_loop()
    body = b""
    try:
        async with asyncio.timeout(_BODY_TIMEOUT):
            while len(body) < _BODY_MAX:
                event = http.next_event()
                if event is h11.NEED_DATA:
                    http.receive_data(await loop.sock_recv(connection, _CHUNK))
                elif isinstance(event, h11.Data):
                    body += event.data
                else:
                    break
    except (TimeoutError, OSError, h11.RemoteProtocolError):
        return body
    return body


def _is_text(response: h11.Response) -> bool:
    """Returns True for plain text and JSON. HTML pages are not useful in a one-line message."""
    kinds = [value for name, value in response.headers if name == b"content-type"]
    return not kinds or kinds[0].partition(b";")[0].strip().lower() in _READABLE
