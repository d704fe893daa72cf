"""Provides one file of a local volume at a path that no task can change.

    <volumes_dir>/.<name>.<id>.files/current/<file>    a hard link to the file

The runtime follows symbolic links in the source of a mount. A task that writes to the volume could
replace the file with one after any check, and so mount any path of the node.
"""

import os
import shutil
import stat
from contextlib import suppress
from pathlib import Path

from warren.drivers.host.host_errors import as_driver_error
from warren.model.errors import FailedPrecondition


def pin(volume: Path, name: str) -> Path:
    """Returns a hard link to the file. Raises FailedPrecondition if it is not a regular file."""
    links = _links(volume)
    new = links / "new"
    volume_name = volume.name.rpartition(".")[0]
    missing = FailedPrecondition(f"volume {volume_name} has no regular file named {name}")
    with as_driver_error(f"link {volume / name}"):
        links.mkdir(mode=0o700, exist_ok=True)
        (links / "current").mkdir(exist_ok=True)
        new.unlink(missing_ok=True)
        try:
            os.link(volume / name, new, follow_symlinks=False)
        except (FileNotFoundError, PermissionError):  # A directory cannot be linked.
            raise missing from None
        if not stat.S_ISREG(new.lstat().st_mode):
            raise missing
        return new.replace(links / "current" / name)


def discard(volume: Path) -> None:
    """Removes the links of a deleted volume."""
    with suppress(FileNotFoundError):
        shutil.rmtree(_links(volume))


def _links(volume: Path) -> Path:
    return volume.with_name(f".{volume.name}.files")
