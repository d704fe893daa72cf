"""Talks to one task's HAProxy through its admin socket and its master's socket.

HAProxy's workers handle the task's traffic, so their responses are not trusted: each is limited in
time and size. The process IDs in them belong to the container, and are never used on the host.
"""

import asyncio
import os
import re
from collections.abc import Sequence, Set
from contextlib import suppress
from pathlib import Path

from warren.drivers.proxy import config
from warren.model.errors import DriverError, ProxyUnreachable
from warren.model.identities import TaskIdentity

_RESPONSE_TIMEOUT = 5.0
_RELOAD_TIMEOUT = 30.0
_POLL_INTERVAL = 0.02
_RESPONSE_BYTES_MAX = 32 * 2**20
_BATCH_SIZE = 100
_SUCCESS = re.compile(r"|(IP changed from|no need to change|nothing changed).*")
_VARIABLE = re.compile(r"value=<(\w*)>")
_MASTER = re.compile(r"^\d+\s+master\s+(\d+)(?:\s+\[failed: (\d+)\])?", re.MULTILINE)
_WORKER = re.compile(r"^(\d+)\s+worker\s", re.MULTILINE)
_ACL_ENTRY = re.compile(r"^0x[0-9a-f]+ ([a-z0-9*-]+)$", re.MULTILINE)


class ProxySockets:
    """The sockets in one proxy's directory. Methods raise ProxyUnreachable or DriverError."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory

    async def query(self, command: str, socket: str = config.ADMIN_SOCKET) -> str:
        """Sends a command, by default to the current worker, and returns the response."""
        try:
            async with asyncio.timeout(_RESPONSE_TIMEOUT):
                reader, writer = await self._connect(socket)
                try:
                    writer.write(f"{command}\n".encode())
                    writer.write_eof()
                    await reader.readexactly(_RESPONSE_BYTES_MAX)
                finally:
                    writer.close()
        except asyncio.IncompleteReadError as response:
            return response.partial.decode(errors="replace").strip()
        except TimeoutError as error:
            raise ProxyUnreachable("the proxy does not respond") from error
        except OSError as error:
            raise ProxyUnreachable(f"cannot reach the proxy: {error.strerror or error}") from error
        raise DriverError("the proxy's response is too long")

    async def digests(self) -> tuple[str, str]:
        """Returns the digests of the current worker's structure and certificate."""
        command = f"get var {config.STRUCTURE_VARIABLE}; get var {config.CERTIFICATE_VARIABLE}"
        match _VARIABLE.findall(await self.query(command)):
            case [structure, certificate]:
                return structure, certificate
        raise ProxyUnreachable("the proxy closed the connection")

    async def execute(self, commands: Sequence[str]) -> None:
        """Sends commands that respond only with errors or with confirmations."""
        for first in range(0, len(commands), _BATCH_SIZE):
            response = await self.query("; ".join(commands[first : first + _BATCH_SIZE]))
            for line in response.splitlines():
                if not _SUCCESS.fullmatch(line):
                    raise DriverError(f"the proxy rejected a change: {line[:200]}")

    async def replace_certificate(self, identity: TaskIdentity) -> None:
        """Uses the certificate for new connections in both directions."""
        name = config.CERTIFICATE
        response = await self.query(f"set ssl cert {name} <<\n{config.certificate_file(identity)}")
        if "Transaction" in response:
            response = await self.query(f"commit ssl cert {name}")
        if "Success!" not in response:
            await self.query(f"abort ssl cert {name}")
            reason = " ".join(response.split())[:200]
            raise DriverError(f"the proxy rejected the task's certificate: {reason}")
        digest = config.certificate_digest(identity)
        variable = f"set var {config.CERTIFICATE_VARIABLE} str({digest})"
        await self.execute(("experimental-mode on", variable))

    async def replace_callers(self, callers: Set[str]) -> None:
        """Sets the allowed callers, also in old workers, which still serve open connections."""
        show = f"show acl {config.CALLERS}"
        await self.execute(_caller_commands(await self.query(show), callers))
        for pid in _WORKER.findall((await self._processes()).partition("# old workers")[2]):
            # An old worker can exit at any moment, so the responses may be errors.
            shown = await self.query(f"@!{pid} {show}", config.MASTER_SOCKET)
            for command in _caller_commands(shown, callers):
                await self.query(f"@!{pid} {command}", config.MASTER_SOCKET)

    async def has_streams(self) -> bool:
        """Returns whether any worker forwards a request or a TCP connection."""
        for pid in _WORKER.findall(await self._processes()):
            if " proto=tcp" in await self.query(f"@!{pid} show sess", config.MASTER_SOCKET):
                return True
        return False

    async def limit_inbound(self, connections: int) -> None:
        """Sets the number of open inbound connections at which the worker stops accepting more."""
        await self.execute((f"set maxconn frontend {config.INBOUND} {connections}",))

    async def reload(self) -> None:
        """Starts a new worker from the files, and waits until the old one accepts no calls."""
        count, _ = _reloads(await self._processes())
        await self.query("reload", config.MASTER_SOCKET)
        # Before version 3.0, the master does not report the result.
        _, failures = _reloads(await self._processes(after_reload=count))
        if failures:
            raise DriverError("the proxy cannot load its new configuration; see its log")

    async def _processes(self, after_reload: int = -1) -> str:
        """Returns the master's process list. The master is briefly unavailable after a start."""
        try:
            async with asyncio.timeout(_RELOAD_TIMEOUT if after_reload >= 0 else _RESPONSE_TIMEOUT):
                while True:
                    with suppress(ProxyUnreachable):
                        found = await self.query("show proc", config.MASTER_SOCKET)
                        if _reloads(found)[0] != after_reload:
                            return found
                    await asyncio.sleep(_POLL_INTERVAL)
        except TimeoutError:
            raise ProxyUnreachable("the proxy's master process does not respond") from None

    async def _connect(self, socket: str) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        # With a long service name, the path exceeds the 108 bytes of a socket address.
        descriptor = os.open(self._directory / socket, os.O_PATH | os.O_NOFOLLOW)
        try:
            return await asyncio.open_unix_connection(f"/proc/self/fd/{descriptor}")
        finally:
            os.close(descriptor)


def _caller_commands(shown: str, callers: Set[str]) -> tuple[str, ...]:
    known = set(_ACL_ENTRY.findall(shown))
    return (
        *(f"add acl {config.CALLERS} {name}" for name in sorted(callers - known)),
        *(f"del acl {config.CALLERS} {name}" for name in sorted(known - callers)),
    )


def _reloads(processes: str) -> tuple[int, int]:
    """Returns the total number of reloads, and the number of consecutive recent failures."""
    found = _MASTER.search(processes)
    if found is None:
        raise ProxyUnreachable("the proxy's master process closed the connection")
    return int(found[1]), int(found[2] or 0)
