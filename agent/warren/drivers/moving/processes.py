"""Starts the process that sends or receives a volume, and follows its status.

A separate process keeps reading, hashing and syncing away from the worker's event loop. It runs as
a transient systemd unit (`drivers/transient_units.py`). The sender's unit can write nowhere, and
the receiver's only in the directory for volumes.
"""

import asyncio
import json
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path

from warren.drivers import transient_units
from warren.drivers.host_errors import as_driver_error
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

    def __init__(
        self, request: TransferRequest, changed: Callable[[], None], *, systemd: bool | None = None
    ) -> None:
        """`changed` is called whenever `status` has changed."""
        self._request = request
        self._changed = changed
        self._systemd = systemd
        self._input: asyncio.StreamWriter | None = None
        self.status = TransferStatus()

    async def run(self) -> None:
        """Runs the process until this call is canceled. Raises DriverError if it exits earlier."""
        with as_driver_error("start the transfer"):
            process = await asyncio.create_subprocess_exec(
                *self._command(),
                stdin=asyncio.subprocess.PIPE,
                stdout=asyncio.subprocess.PIPE,
                stderr=asyncio.subprocess.STDOUT,
            )
        assert process.stdin is not None
        assert process.stdout is not None
        try:
            self._input = process.stdin
            process.stdin.write(json.dumps(asdict(self._request)).encode() + b"\n")
            last_message = await self._follow(process.stdout)
            code = await process.wait()
            raise DriverError(f"the transfer process exited with code {code}{last_message}")
        finally:
            process.stdin.close()
            with suppress(TimeoutError):
                await asyncio.wait_for(process.wait(), _EXIT_SECONDS)

    def finish(self) -> None:
        """Tells a sender that nothing can write to the volume anymore."""
        assert self._input is not None, "the sender has reported its port"
        self._input.write(b"\n")

    async def _follow(self, output: asyncio.StreamReader) -> str:
        """Applies the status lines. Returns the last other line, such as an error of systemd."""
        last_message = ""
        async for line in output:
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

    def _command(self) -> Sequence[str]:
        program = (sys.executable, "-m", "warren.drivers.moving")
        writable = Path(self._request.directory).parent if self._request.port else None
        return transient_units.command(program, writable, systemd=self._systemd)
