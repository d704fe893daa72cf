"""Sends commands to HAProxy's runtime API (the admin socket) and to its master CLI."""

import asyncio
from collections.abc import Iterable, Sequence
from pathlib import Path

from warren.drivers.edge import tls, well_known
from warren.drivers.edge.changes import (
    Change,
    SetCertificate,
    SetHostState,
    SetServer,
    SetUsers,
)
from warren.drivers.edge.sites import server_name
from warren.model.errors import DriverError

_RESPONSE_TIMEOUT = 10.0
_BATCH_SIZE = 50


class NotRunning(DriverError):
    """HAProxy is not running, or its socket is unreachable."""


async def query(socket: Path, command: str) -> str:
    """Sends a command and returns the response. The master closes only after our half-close."""
    try:
        async with asyncio.timeout(_RESPONSE_TIMEOUT):
            reader, writer = await asyncio.open_unix_connection(socket)
            try:
                writer.write(f"{command}\n".encode())
                writer.write_eof()
                return (await reader.read()).decode(errors="replace").strip()
            finally:
                writer.close()
    except TimeoutError as error:
        raise DriverError(f"HAProxy did not respond on {socket}") from error
    except OSError as error:
        raise NotRunning(f"cannot reach HAProxy at {socket}: {error.strerror or error}") from error


async def execute(socket: Path, commands: Sequence[str]) -> None:
    """Sends commands in batches, and raises DriverError if a response reports an error."""
    for first in range(0, len(commands), _BATCH_SIZE):
        response = await query(socket, "; ".join(commands[first : first + _BATCH_SIZE]))
        errors = [line for line in response.splitlines() if line and not _is_success(line)]
        if errors:
            raise DriverError(f"HAProxy rejected a runtime change: {errors[0]}")


def commands(changes: Iterable[Change], states: dict[str, str]) -> tuple[str, ...]:
    """Returns the runtime API commands for all changes except certificates.

    `states` holds each site's desired value in `states.map`, so several state changes to one site
    become one command.
    """
    found: dict[str, None] = {}
    for change in changes:
        match change:
            case SetServer():
                found.update(dict.fromkeys(_server(change)))
            case SetUsers():
                before = change.before.sums if change.before is not None else frozenset()
                for added in sorted(change.users.sums - before):
                    found[f"add map users.map {change.secret}:{added} 1"] = None
                for removed in sorted(before - change.users.sums):
                    found[f"del map users.map {change.secret}:{removed}"] = None
            case SetHostState():
                value = well_known.value(change.state)
                found[f"set map {well_known.HOSTS} {change.host} {value}"] = None
            case SetCertificate():
                continue
            case _:
                found[f"set map states.map {change.site} {states[change.site]}"] = None
    return tuple(found)


async def replace_certificate(socket: Path, change: SetCertificate) -> str:
    """Serves the certificate to new connections. Returns HAProxy's error, or an empty string."""
    name = tls.certificate_name(change.secret)
    response = await query(socket, f"set ssl cert {name} <<\n{change.certificate.pem}")
    if "Transaction" in response:
        response = await query(socket, f"commit ssl cert {name}")
    if "Success!" in response:
        return ""
    # HAProxy allows one transaction at a time, so an open one would block all other certificates.
    await query(socket, f"abort ssl cert {name}")
    if not response:
        raise DriverError(f"HAProxy did not respond to the update of secret {change.secret}")
    return " ".join(response.split())


def _server(change: SetServer) -> Iterable[str]:
    name, server, before = f"{change.pool}/{server_name(change.slot)}", change.server, change.before
    if server is None:
        yield f"set server {name} state maint"
        return
    moves = before is None or (before.address, before.port) != (server.address, server.port)
    if moves:
        if before is not None:
            yield f"set server {name} state maint"
        yield f"set server {name} addr {server.address} port {server.port}"
    yield f"set server {name} weight {server.weight}"
    if moves:
        yield f"set server {name} state ready"


def _is_success(line: str) -> bool:
    """Returns True for responses that are not errors, such as `IP changed from …`.

    `Key not found.` is harmless too: replaying changes to a new process can delete a user twice.
    """
    if line == "Key not found.":
        return True
    return "change" in line and any(word in line for word in (" from ", "no need", "nothing"))
