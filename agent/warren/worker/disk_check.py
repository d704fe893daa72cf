"""Checks the file systems that every task needs: those for images, logs and the agent's state.

The file system for volumes is deliberately excluded, because a task that could clean up a full
volume must be able to start.
"""

import logging
from collections.abc import Sequence
from pathlib import Path

from warren.core.cluster import conditions
from warren.drivers.host import disks, polling
from warren.drivers.runtime.protocols import ImageStore
from warren.model.errors import WarrenError
from warren.worker.conditions import Check

log = logging.getLogger(__name__)

INTERVAL_SECONDS = 5.0


class DiskCheck:
    """The check that determines the `disk` condition."""

    def __init__(
        self, directories: Sequence[Path], images: ImageStore | None, checked: Check
    ) -> None:
        self._directories = directories
        self._images = images
        self._checked = checked
        self._problems: dict[Path | None, str] = {}
        """The last result by directory. The key None stands for the image store."""

    async def run(self) -> None:
        """Checks the disks periodically until canceled."""
        while True:
            try:
                await self.check()
            except Exception:
                log.exception("disk check failed")
            await polling.wait_tick(INTERVAL_SECONDS)

    async def check(self) -> None:
        """Measures every file system once."""
        self._problems[None] = await self._images_problem()
        for directory in self._directories:
            self._problems[directory] = await self._directory_problem(directory)
        self._checked(next(filter(None, self._problems.values()), ""))

    async def _images_problem(self) -> str:
        """Checks the image disk. Only the runtime writes to it, so a read-only view is fine."""
        before = self._problems.get(None, "")
        if self._images is None:
            return ""
        try:
            disk = await self._images.disk()
        except WarrenError:
            return before  # An unresponsive runtime has its own condition.
        return conditions.disk_problem(disk, was_full=bool(before))

    async def _directory_problem(self, directory: Path) -> str:
        try:
            disk = await disks.measure(str(directory))
        except WarrenError as error:
            # The log directory is created with the first task.
            return "" if isinstance(error.__cause__, FileNotFoundError) else str(error)
        if disk.read_only:
            return f"the file system of {directory} is read-only"
        return conditions.disk_problem(disk, was_full=bool(self._problems.get(directory)))
