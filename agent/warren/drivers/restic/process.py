"""Calls a blocking function of this package in a process of its own, with a low priority.

The process gets the pickled call on its standard input, which keeps the credentials out of the
process list. It answers in JSON, because it handles files that tasks have written.
"""

import asyncio
import json
import os
import pickle
import socket
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import asdict
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import Any

from warren.drivers.host import transient_units
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.restic.repository import RepositoryLocked
from warren.model.backups import BackupReport, Snapshot
from warren.model.errors import DriverError, FailedPrecondition, WarrenError

_LINE_MAX = 64 << 20


def report(percent: int, message: str) -> None:
    """Sends the progress to the caller. Pass it to a `Repository` that the process uses."""
    print(json.dumps({"percent": percent, "message": message}), flush=True)


async def call(
    function: Callable[..., Any],
    *arguments: Any,
    sandbox: Sequence[str] | None = None,
    progress: Callable[[BackupReport], None] = lambda _: None,
    **options: Any,
) -> tuple[Snapshot, ...]:
    """Returns the snapshots that the function returns, if any. Raises WarrenError.

    With a `sandbox`, the process has a systemd unit. Otherwise it shares the caller's.
    """
    program = transient_units.Program(
        command=(sys.executable, "-m", __name__), sandbox=sandbox or ()
    )
    with as_driver_error("start restic"):
        ours, theirs = socket.socketpair()
    systemd = False if sandbox is None else None
    with ours, theirs:
        async with transient_units.started(program, [theirs.fileno()] * 3, systemd=systemd) as unit:
            theirs.close()
            reader, writer = await asyncio.open_unix_connection(sock=ours, limit=_LINE_MAX)
            try:
                writer.write(pickle.dumps(partial(function, *arguments, **options)))
                return await _result(reader, progress)
            finally:
                writer.close()
                unit.kill()
                with suppress(TimeoutError, DriverError):  # The caller may unmount the volume next.
                    await asyncio.wait_for(unit.wait(), 10)


async def _result(
    reader: asyncio.StreamReader, progress: Callable[[BackupReport], None]
) -> tuple[Snapshot, ...]:
    last = ""
    with suppress(ConnectionError):
        while line := await reader.readline():
            values = json.loads(line) if line.startswith(b"{") else {}
            if "error" in values:
                kind = RepositoryLocked if values["locked"] else FailedPrecondition
                raise kind(values["error"])
            if "snapshots" in values:
                return tuple(map(_snapshot, values["snapshots"]))
            if values:
                progress(BackupReport(**values))
            else:
                last = f": {line.decode(errors='replace').strip()}"
    raise DriverError(f"the process for restic has ended without a result{last}")


def _snapshot(values: dict[str, Any]) -> Snapshot:
    values |= {"created_at": datetime.fromisoformat(values["created_at"])}
    values |= {"tags": tuple(values["tags"])}
    return Snapshot(**values)


def _main() -> None:
    os.nice(max(0, 10 - os.nice(0)))
    with suppress(OSError):
        Path("/proc/self/oom_score_adj").write_text("500")
    try:
        result = pickle.load(sys.stdin.buffer)() or ()
        snapshots = (result,) if isinstance(result, Snapshot) else result
        answer: dict[str, Any] = {"snapshots": [asdict(each) for each in snapshots]}
    except (WarrenError, OSError) as error:
        answer = {"error": str(error), "locked": isinstance(error, RepositoryLocked)}
    print(json.dumps(answer, default=str), flush=True)


if __name__ == "__main__":
    _main()
