"""Reads the ID and the age of the portable runtime from its runtime.json.

A refresh that finds no newer packages changes only that file and restarts nothing, so the file is
polled. A file that cannot be read is reported in the node's description, and stops nothing.
"""

import json
import logging
import re
from datetime import UTC, datetime
from pathlib import Path

from warren.drivers.host import polling
from warren.model.host_runtimes import HostRuntime, RuntimeName
from warren.worker.notify import LatestValue

log = logging.getLogger(__name__)

INTERVAL_SECONDS = 30.0
_ID = re.compile(r"[\w.-]{1,64}", re.ASCII)


class HostRuntimeMonitor:
    """Tracks this host's runtime. An empty `directory` means the system runtime."""

    def __init__(self, directory: str) -> None:
        self._path = Path(directory, "runtime.json") if directory else None
        self._last: HostRuntime | None = None
        self.updates = LatestValue[HostRuntime]()
        """The changes after the first `read`, whose result is sent in Hello."""

    async def run(self) -> None:
        """Polls the file until canceled. With the system runtime, it returns immediately."""
        while self._path is not None:
            self.read()
            await polling.wait_tick(INTERVAL_SECONDS)

    def read(self) -> HostRuntime:
        """Returns the current runtime, and queues it for the manager if it has changed."""
        found = _read(self._path) if self._path is not None else HostRuntime()
        if found != self._last:
            if found.message:
                log.warning("%s", found.message)
            if self._last is not None:
                self.updates.put(found)
            self._last = found
        return found


def _read(path: Path) -> HostRuntime:
    try:
        return _parse(path.read_bytes())
    except OSError as error:
        reason = error.strerror
    except (ValueError, TypeError, KeyError, OverflowError, RecursionError):
        reason = "it has no valid id and updated time"
    return HostRuntime(name=RuntimeName.PORTABLE, message=f"cannot read {path}: {reason}")


def _parse(content: bytes) -> HostRuntime:
    values = json.loads(content)
    updated = datetime.fromisoformat(values["updated"])
    if updated.tzinfo is None or not _ID.fullmatch(values["id"]):
        raise ValueError
    return HostRuntime(name=RuntimeName.PORTABLE, id=values["id"], updated=updated.astimezone(UTC))
