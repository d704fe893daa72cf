"""Talks to an HAProxy through its admin socket and its master's socket.

HAProxy's workers handle traffic, so their responses are limited in time and size. The process IDs
in them belong to HAProxy's PID namespace.

Before version 3.0, the master does not report the result of `reload`, and its socket is briefly
unavailable after each worker starts. Its process list is therefore polled.
"""

import asyncio
import os
import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from warren.model.errors import DriverError, ProxyUnreachable

ADMIN, MASTER = "admin.sock", "master.sock"
POLL_INTERVAL = 0.02
_RESPONSE_BYTES_MAX = 32 * 2**20
_BATCH_SIZE = 50
_SUCCESS = re.compile(
    r"|((IP|port) changed from|no need to change|nothing changed).*|Key not found\."
)
"""The lines that are not errors. A change that is repeated can delete an entry twice."""
_MASTER = re.compile(r"^\d+\s+master\s+(\d+)(?:\s+\[failed: (\d+)\])?", re.MULTILINE)
_WORKER = re.compile(r"^(\d+)\s+worker\s+(\d+)", re.MULTILINE)


class NotRunning(ProxyUnreachable):
    """Nothing listens on the socket. A process that is only slow raises the base class."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Processes:
    """The master's process list."""

    reloads: int
    failures: int
    """The number of the most recent reloads that have failed."""
    workers: tuple[int, ...]
    """The process IDs of all workers."""
    old_workers: tuple[int, ...]
    """The IDs of the workers that reloads have replaced, oldest first."""


class Sockets:
    """The sockets in one directory. Methods raise ProxyUnreachable or DriverError."""

    def __init__(
        self, directory: Path, *, response_timeout: float = 5.0, reload_timeout: float = 30.0
    ) -> None:
        self._directory = directory
        self._response_timeout = response_timeout
        self._reload_timeout = reload_timeout

    async def query(self, command: str, socket: str = ADMIN) -> str:
        """Sends a command, by default to the current worker, and returns the response."""
        try:
            async with asyncio.timeout(self._response_timeout):
                reader, writer = await self._connect(socket)
                try:
                    writer.write(f"{command}\n".encode())
                    writer.write_eof()  # The master closes its side only after this.
                    await reader.readexactly(_RESPONSE_BYTES_MAX)
                finally:
                    writer.close()
        except asyncio.IncompleteReadError as response:
            return response.partial.decode(errors="replace").strip()
        except TimeoutError as error:
            raise ProxyUnreachable("HAProxy does not respond") from error
        except OSError as error:
            raise NotRunning(f"cannot reach HAProxy: {error.strerror or error}") from error
        raise DriverError("HAProxy's response is too long")

    async def query_worker(self, pid: int, command: str) -> str:
        """Sends a command to any worker. An old one can exit at any moment, so the response may be
        an error.
        """
        return await self.query(f"@!{pid} {command}", MASTER)

    async def execute(self, commands: Sequence[str]) -> None:
        """Sends commands that respond only with errors or with confirmations."""
        for first in range(0, len(commands), _BATCH_SIZE):
            response = await self.query("; ".join(commands[first : first + _BATCH_SIZE]))
            for line in response.splitlines():
                if not _SUCCESS.fullmatch(line):
                    raise DriverError(f"HAProxy rejected a change: {line[:200]}")

    async def replace_certificate(self, name: str, pem: str) -> str:
        """Uses a certificate for new connections. Returns why HAProxy rejects it, or ""."""
        response = await self.query(f"set ssl cert {name} <<\n{pem}")
        if "Transaction" in response:
            response = await self.query(f"commit ssl cert {name}")
        if "Success!" in response:
            return ""
        # HAProxy allows one transaction at a time, so an open one would block other certificates.
        await self.query(f"abort ssl cert {name}")
        if not response:
            raise DriverError(f"HAProxy did not respond to the update of {name}")
        return " ".join(response.split())[:500]

    async def reload(self) -> bool:
        """Starts a new worker from the files. Returns False if the old one remains in use."""
        before = await self.processes()
        await self.query("reload", MASTER)
        return not (await self.processes(after=before)).failures

    async def processes(self, after: Processes | None = None) -> Processes:
        """Returns the process list. With `after`, waits until it shows another reload."""
        try:
            async with asyncio.timeout(self._reload_timeout):
                while True:
                    with suppress(ProxyUnreachable):
                        found = _parse_processes(await self.query("show proc", MASTER))
                        if after is None or found.reloads != after.reloads:
                            return found
                    await asyncio.sleep(POLL_INTERVAL)
        except TimeoutError:
            message = f"HAProxy's master process did not respond in {self._reload_timeout:.0f} s"
            raise ProxyUnreachable(message) from None

    async def _connect(self, socket: str) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        # With a long service name, the path exceeds the 108 bytes of a socket address.
        descriptor = os.open(self._directory / socket, os.O_PATH | os.O_NOFOLLOW)
        try:
            return await asyncio.open_unix_connection(f"/proc/self/fd/{descriptor}")
        finally:
            os.close(descriptor)


def _parse_processes(text: str) -> Processes:
    master = _MASTER.search(text)
    if master is None:
        raise ProxyUnreachable("HAProxy's master process closed the connection")
    old = _WORKER.findall(text.partition("# old workers")[2])
    old.sort(key=lambda pid_and_reloads: -int(pid_and_reloads[1]))
    return Processes(
        reloads=int(master[1]),
        failures=int(master[2] or 0),
        workers=tuple(int(pid) for pid, _ in _WORKER.findall(text)),
        old_workers=tuple(int(pid) for pid, _ in old),
    )
