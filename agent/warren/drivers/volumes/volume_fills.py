"""Fills a local volume's directory atomically, and gives copied files to their first user.

    <volumes_dir>/.<name>.<id>.copying    the staged content, until it is complete
    <volumes_dir>/.<name>.<id>.unowned    marks files that were copied before any task used them

Often only the image knows a task's user, so a copy into an unused volume cannot choose the right
owner. The runtime calls `claim` before it starts a container that writes to the volume.
"""

import os
import shutil
from collections.abc import Iterator
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

from warren import files
from warren.drivers.host import commands
from warren.drivers.volumes import volume_records
from warren.model.errors import DriverError

_SYNC_TIMEOUT = timedelta(minutes=10)


def is_empty(volume: Path) -> bool:
    """Returns True if the directory has no entries."""
    with os.scandir(volume) as entries:
        return next(entries, None) is None


def begin(volume: Path) -> Path:
    """Returns an empty staging directory with the owner and mode of the volume."""
    discard(volume)
    staging, status = _staging(volume), volume.stat()
    staging.mkdir(mode=0o700)
    os.chown(staging, status.st_uid, status.st_gid)
    staging.chmod(status.st_mode & 0o1777)
    volume_records.mark(staging)
    return staging


async def flush(volume: Path) -> None:
    """Syncs the staged files to disk, so that a power loss cannot leave them truncated."""
    command = ("sync", "--file-system", str(_staging(volume)))
    code, _, stderr = await commands.run(command, timeout=_SYNC_TIMEOUT)
    if code:
        raise DriverError(f"cannot sync {volume} to disk: {stderr}")


def publish(volume: Path) -> None:
    """Replaces the volume's directory with the staged one. This fails unless it is empty."""
    _staging(volume).rename(volume)
    files.sync_directory(volume.parent)


def discard(volume: Path) -> None:
    """Removes the staging directory, if there is one."""
    with suppress(FileNotFoundError):
        shutil.rmtree(_staging(volume))


def mark_unowned(volume: Path, content: Path) -> None:
    """Writes the marker. It holds the inode of `content`, so it won't match a restored volume."""
    files.write_atomic(_marker(volume), str(content.stat().st_ino).encode())


def is_unowned(volume: Path) -> bool:
    """Returns True if no task has claimed the files yet."""
    try:
        return _marker(volume).read_text() == str(volume.stat().st_ino)
    except OSError:  # Other mounts have no marker, and their parent may not be readable.
        return False


def claim(volume: Path, uid: int, gid: int) -> None:
    """Changes the owner of all files. For root, which can use them anyway, they are unchanged."""
    if uid:
        for directory, name in _entries(volume):
            os.chown(name, uid, gid, dir_fd=directory, follow_symlinks=False)
    unmark(volume)


def unmark(volume: Path) -> None:
    """Removes the marker, so that the files keep their current owners."""
    _marker(volume).unlink(missing_ok=True)


def _entries(volume: Path) -> Iterator[tuple[int, str]]:
    for _, directories, names, descriptor in os.fwalk(volume):
        for name in (".", *directories, *names):
            yield descriptor, name


def _staging(volume: Path) -> Path:
    return volume.with_name(f".{volume.name}.copying")


def _marker(volume: Path) -> Path:
    return volume.parent / f".{volume.name}.unowned"
