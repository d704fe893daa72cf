"""Provides what a node check needs from the host: a program for its task, a port and a client.

The task has no image of its own, so it needs no registry. Like a proxy, it uses the sandbox's image
with the host's programs.
"""

import json
import os
import socket
from collections.abc import Iterable, Iterator
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

from warren.drivers.checks import check_program
from warren.drivers.host import threads
from warren.drivers.host.protocols import Mount
from warren.drivers.proxy import proxy_programs
from warren.model.errors import DriverError

_CONFIGURATION = "etc"
_PROGRAMS = ("usr/bin", "usr/sbin", "opt/warren")
"""The directories in which an installation or upgrade replaces entries."""


class CheckHost:
    """The host of a node check. `runtime_dir` is the link to the portable runtime, if any."""

    def __init__(self, runtime_dir: str, root: Path = Path("/")) -> None:
        self._runtime_dir = runtime_dir
        self._root = root

    def command(self, function: str, *arguments: object) -> tuple[str, ...]:
        """Returns the command that calls a function of `check_program.py` in the task."""
        python = f"{self._runtime_dir or '/usr'}/bin/python3"
        source = Path(check_program.__file__).read_text(encoding="utf-8")
        return python, "-I", "-S", "-c", source, function, json.dumps(arguments)

    def mounts(self) -> tuple[Mount, ...]:
        """Returns the mounts that the command needs."""
        return proxy_programs.host_directories(self._runtime_dir, self._root)

    def unused_port(self, ports: Iterable[int]) -> int:
        """Returns the first port on which no process listens."""
        for port in ports:
            with suppress(OSError), socket.socket() as trial:
                trial.bind(("", port))
                return port
        raise DriverError("there is no unused port to publish")

    async def connect(self, check_id: str, endpoint: str, timeout: timedelta) -> str:
        """Returns why the check's task does not respond at `ADDRESS:PORT`, or "" if it does."""
        address, _, port = endpoint.rpartition(":")
        arguments = (check_id, address, int(port), timeout.total_seconds())
        return await threads.run_detached(check_program.connect, *arguments)

    async def fingerprint(self) -> int:
        """Returns a number that changes with the host's configuration and programs."""
        return await threads.run_detached(lambda: hash(frozenset(self._change_times())))

    def _change_times(self) -> Iterator[tuple[Path, int]]:
        # Directories below /etc are left out, because temporary files change them.
        tree = os.walk(self._root / _CONFIGURATION)
        files = (Path(parent, name) for parent, _, names in tree for name in names)
        for path in (*files, *(self._root / each for each in _PROGRAMS)):
            with suppress(OSError):
                yield path, path.lstat().st_ctime_ns
