"""Queries and stops the HAProxy processes of an ingress node."""

import asyncio
import os
import re
import signal
from contextlib import suppress
from pathlib import Path

from warren.drivers.edge.reloads import OldProcess
from warren.drivers.haproxy.sockets import POLL_INTERVAL, NotRunning, Sockets

UNIT = "warren-edge.service"
START_TIMEOUT = 60.0
"""The timeout for a start or reload. It allows for thousands of certificates on a busy host."""
_RESPONSE_TIMEOUT = 10.0
_PROCESS = re.compile(r"^Pid: (\d+)$", re.MULTILINE)
_PAGE_BYTES = os.sysconf("SC_PAGE_SIZE")


def host_memory_bytes() -> int:
    """Returns the size of this host's memory."""
    return os.sysconf("SC_PHYS_PAGES") * _PAGE_BYTES


def stop(process: OldProcess) -> None:
    """Terminates an old process and its connections."""
    with suppress(ProcessLookupError):
        os.kill(process.pid, signal.SIGTERM)


class HAProxyProcesses(Sockets):
    """The master and worker processes of one HAProxy instance."""

    def __init__(self, run_dir: Path) -> None:
        super().__init__(run_dir, response_timeout=_RESPONSE_TIMEOUT, reload_timeout=START_TIMEOUT)

    async def find(self) -> int:
        """Returns the PID of the worker that accepts new connections, or 0 if there is none."""
        try:
            found = _PROCESS.search(await self.query("show info"))
        except NotRunning:
            return 0
        return int(found[1]) if found else 0

    async def wait_ready(self) -> int:
        """Waits until a worker accepts connections, and returns its PID."""
        try:
            async with asyncio.timeout(START_TIMEOUT):
                while not (process := await self.find()):  # noqa: ASYNC110 - no event
                    await asyncio.sleep(POLL_INTERVAL)
        except TimeoutError:
            raise NotRunning(f"HAProxy did not start; see journalctl -u {UNIT}") from None
        return process

    async def old(self) -> tuple[OldProcess, ...]:
        """Returns the workers that earlier reloads left running, oldest first."""
        found = (await self.processes()).old_workers
        return tuple(OldProcess(pid=pid, memory_bytes=_memory_bytes(pid)) for pid in found)


def _memory_bytes(pid: int) -> int:
    """Returns the resident memory without shared libraries, or 0 if the process has exited."""
    try:
        _, resident, shared, *_ = Path(f"/proc/{pid}/statm").read_text().split()
    except OSError:
        return 0
    return (int(resident) - int(shared)) * _PAGE_BYTES
