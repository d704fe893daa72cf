"""Checks that the runtime can create a sandbox, by creating one that no task has configured.

A sandbox takes a tenth of a second of CPU time and fills the runtime's log. A success therefore
stays valid until a creation fails, something that sandboxes depend on changes, or it expires.
"""

import json
import os
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import suppress

import grpc

from warren.drivers.runtime import cri_errors

VALID_SECONDS = 600.0
"""The age at which a success expires. This finds the failures that no input shows."""


class SandboxCheck:
    """The check of one `Containerd`, which supplies the functions."""

    def __init__(
        self,
        *,
        probe: Callable[[], Awaitable[str]],
        status: Callable[[], Awaitable[Mapping[str, str]]],
        image_digest: Callable[[str], Awaitable[str]],
    ) -> None:
        """`probe` creates and removes a sandbox, and returns the name of its image."""
        self._probe = probe
        self._status = status
        self._image_digest = image_digest
        self._image = ""
        self._inputs: object = None
        """The result of `_read_inputs` after the last success."""
        self._expires_at = 0.0

    def expire(self) -> None:
        """Makes the next run create a sandbox."""
        self._expires_at = 0.0

    async def run(self) -> None:
        """Raises an error with the cause if no sandbox can be created."""
        if time.monotonic() < self._expires_at and await self._read_inputs() == self._inputs:
            return
        self.expire()
        with cri_errors.translated("create a sandbox"):
            try:
                self._image = await self._probe()
            except grpc.aio.AioRpcError as error:
                # A node that is full must stay eligible for the successors of its own tasks.
                if not cri_errors.is_out_of_addresses(error):
                    raise
        self._inputs = await self._read_inputs()
        self._expires_at = time.monotonic() + VALID_SECONDS

    async def _read_inputs(self) -> object:
        """Returns the runtime's configuration, programs and CNI files, and its image's digest."""
        status = dict(await self._status())
        cni = json.loads(status.get("cniconfig", "{}"))
        directories = filter(None, (*(cni.get("PluginDirs") or ()), cni.get("PluginConfDir")))
        digest = await self._image_digest(self._image) if self._image else ""
        return status, set(_change_times(directories)), digest


def _change_times(cni_directories: Iterable[str]) -> Iterator[tuple[str, int]]:
    # A package that replaces or removes the OCI runtime or the shim changes their directory.
    paths = os.get_exec_path()
    for directory in cni_directories:
        with suppress(OSError), os.scandir(directory) as entries:
            paths += (entry.path for entry in entries)
    for path in paths:
        with suppress(OSError):
            yield path, os.stat(path).st_ctime_ns  # noqa: PTH116 - paths would triple the cost
