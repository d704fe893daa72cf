"""Remembers which volumes have held data on this host, and recognizes an empty stand-in for one.

    <state_dir>/worker/volumes-used.json    the evidence for each volume, by its `directory`

The file is not with the volumes, because their disk may be what is missing. A volume's directory
also gets an extended attribute, so that a volume that its task has emptied can be told from a mount
point without its disk.
"""

import json
import logging
import os
from enum import IntEnum
from pathlib import Path

from warren.drivers.host import fallbacks
from warren.files import write_atomic

log = logging.getLogger(__name__)

FILE_NAME = "volumes-used.json"
_MARK = "user.warren.volume"


class Evidence(IntEnum):
    """What this host knows about a volume. The numbers are stored."""

    NONE = 0
    USED = 1
    FOUND = 2
    """The volume's files have been seen."""
    MARKED = 3
    """The volume's directory has got the attribute."""


class VolumeRecords:
    """The stored evidence. If the file cannot be written, it lasts until the agent exits."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self.is_new = not path.exists()
        """True until the first `save`."""
        try:
            stored = json.loads(path.read_text()).items()
            self._entries = {directory: Evidence(number) for directory, number in stored}
        except (OSError, ValueError, AttributeError) as error:
            if not self.is_new:
                fallbacks.report(f"the record of used volumes in {path} is ignored", error)
            self._entries = {}
        self._saved = dict(self._entries)

    def of(self, directory: str) -> Evidence:
        """Returns the evidence for a volume."""
        return self._entries.get(directory, Evidence.NONE)

    def put(self, directory: str, evidence: Evidence) -> None:
        """Sets the evidence for a volume. `save` stores it."""
        self._entries[directory] = evidence
        if not evidence:
            del self._entries[directory]

    def save(self) -> None:
        """Writes the file if it has changed."""
        if self._entries == self._saved and not self.is_new:
            return
        self.is_new = False
        try:
            self._path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_atomic(self._path, json.dumps(self._entries, sort_keys=True).encode())
        except OSError as error:
            log.warning("cannot write %s: %s", self._path, error)
        else:
            self._saved = dict(self._entries)

    def is_stand_in(self, directory: Path) -> bool:
        """Returns whether the directory is empty, and is not the one that the volume has had."""
        if self.of(directory.name) is not Evidence.MARKED or _is_marked(directory):
            return False
        with os.scandir(directory) as entries:
            return next(entries, None) is None


def mark(directory: Path) -> bool:
    """Marks a directory as a volume's own. Returns False if the file system does not allow it."""
    if not _is_marked(directory):
        with fallbacks.on_os_error("an empty volume cannot be told from a missing disk"):
            os.setxattr(directory, _MARK, b"")
    return _is_marked(directory)


def _is_marked(directory: Path) -> bool:
    try:
        return _MARK in os.listxattr(directory)
    except OSError:
        return False
