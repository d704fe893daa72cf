"""Starts the process that sends or receives a volume, and follows its status.

A separate process keeps reading, hashing and syncing away from the worker's event loop. It runs as
a transient systemd unit (`drivers/host/transient_units.py`). The sender's unit can write nowhere,
and the receiver's only in the directory for volumes.
"""

import asyncio
import json
import socket
import sys
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path

from warren.drivers.host import transient_units
from warren.drivers.host.host_errors import as_driver_error
from warren.model.errors import DriverError
from warren.model.volume_moves import TransferEndpoint, TransferStage, TransferStatus

_EXIT_SECONDS = 10.0


@dataclass(frozen=True, slots=True, kw_only=True)
class TransferRequest:
    """The task of a transfer process."""

    directory: str
    """The volume's directory. A receiver writes to the incoming copy for it."""
    address: str
    peer_address: str
    token: str = field(repr=False)
    port: int = 0
    """The port that a receiver connects to, or 0 for a sender."""


class TransferProcess:
    """One run of a transfer process."""

    def __init__(self, request: TransferRequest, changed: Callable[[], None]) -> None:
        """`changed` is called whenever `status` has changed."""
        self._request = request
        self._changed = changed
        self._input: asyncio.StreamWriter | None = None
        self.status = TransferStatus()

    async def run(self) -> None:
        """Runs the process until this call is canceled. Raises DriverError if it exits earlier."""
        writable = Path(self._request.directory).parent if self._request.port else None
        program = transient_units.Program(
            command=(sys.executable, "-m", "warren.drivers.volumes.moving"),
            sandbox=transient_units.for_volumes(writable),
        )
        with as_driver_error("start the transfer"):
            ours, theirs = socket.socketpair()
        with ours, theirs:
            streams = [theirs.fileno()] * 3
            async with transient_units.started(program, streams) as process:
                theirs.close()
                code, last_message = await self._supervise(process, ours)
        raise DriverError(f"the transfer process exited with code {code}{last_message}")

    def finish(self) -> None:
        """Tells a sender that nothing can write to the volume anymore."""
        assert self._input is not None, "the sender has reported its port"
        self._input.write(b"\n")

    async def _supervise(
        self, process: transient_units.Process, streams: socket.socket
    ) -> tuple[int, str]:
        """Returns the exit code and the last message. The process writes nothing afterward."""
        output, self._input = await asyncio.open_unix_connection(sock=streams)
        try:
            self._input.write(json.dumps(asdict(self._request)).encode() + b"\n")
            last_message = await self._follow(output)
        except BaseException:
            process.kill()
            with suppress(TimeoutError, DriverError):
                await asyncio.wait_for(process.wait(), _EXIT_SECONDS)
            raise
        finally:
            self._input.close()
        return await process.wait(), last_message

    async def _follow(self, output: asyncio.StreamReader) -> str:
        """Applies the status lines. Returns the last other line, such as a Python error."""
        last_message = ""
        while line := await _next_line(output):
            if not line.startswith(b"{"):
                last_message = f": {line.decode(errors='replace').strip()}"
                continue
            values = json.loads(line)
            if "error" in values:
                raise DriverError(values["error"])
            if "port" in values:
                values = {"endpoint": TransferEndpoint(token=self._request.token, **values)}
            if "stage" in values:
                values["stage"] = TransferStage(values["stage"])
            self.status = replace(self.status, **values)
            self._changed()
        return last_message


async def _next_line(output: asyncio.StreamReader) -> bytes:
    with suppress(ConnectionError):  # The process has exited without reading its input.
        return await output.readline()
    return b""
