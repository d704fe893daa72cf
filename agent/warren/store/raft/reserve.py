"""Sets disk space aside for the journal, so that a manager on a full disk can still commit.

Freeing the disk usually takes a commit, such as the removal of a service, and a single manager has
no other member to make it. The file is given up in small steps, right before each write, because
the program that has filled the disk takes whatever stays free. Only the Raft thread uses it.
"""

import logging
import os
import shutil
from contextlib import suppress
from pathlib import Path

logger = logging.getLogger(__name__)

NAME = "reserve"
RESERVE_BYTES = 8 << 20
_FREE_BYTES_MIN = 4 * RESERVE_BYTES
"""The free space from which the reserve is filled, so that it never fills a disk itself."""
_PAGE_BYTES = 4096


class DiskReserve:
    """A file without content in the log's directory."""

    def __init__(self, directory: Path) -> None:
        self._path = directory / NAME
        self._size = 0
        with suppress(OSError):
            self._size = self._path.stat().st_size

    @property
    def is_in_use(self) -> bool:
        """True while the journal depends on what is left of the reserve."""
        return 0 < self._size < RESERVE_BYTES

    def fill(self) -> None:
        """Restores the full size if the disk has room. A failure leaves it to the next call."""
        if self._size >= RESERVE_BYTES:
            return
        with suppress(OSError):
            if shutil.disk_usage(self._path.parent).free >= _FREE_BYTES_MIN:
                handle = os.open(self._path, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o600)
                try:
                    os.posix_fallocate(handle, 0, RESERVE_BYTES)
                finally:
                    os.close(handle)
                self._size = RESERVE_BYTES

    def release(self, size: int) -> bool:
        """Frees the space for a write of this size. Returns False if nothing is left."""
        if not self._size:
            return False
        left = max(0, self._size - (size // _PAGE_BYTES + 1) * _PAGE_BYTES)
        try:
            os.truncate(self._path, left)
        except OSError:
            return False
        if not self.is_in_use:
            logger.warning("the disk of the log is full: the journal is using its reserve")
        self._size = left
        return True
