"""Fills the directory of a local volume atomically, and gives copied files to their first user.

    <volumes_dir>/.<name>.<id>.copying    the content of a fill, until it is complete
    <volumes_dir>/.<name>.<id>.unowned    marks files that were copied before any task used them

The user of a task is often known only to its image, so a copy into an unused volume cannot choose
the right owner. The runtime calls `claim` before it starts a container that writes to the volume.
"""

import os
import shutil
from collections.abc import Iterator
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

from warren import files
from warren.drivers import commands
from warren.model.errors import DriverError

_SYNC = timedelta(minutes=10)


def is_empty(volume: Path) -> bool:
    """Whether the directory has no entry."""
    with os.scandir(volume) as entries:
        return next(entries, None) is None


def begin(volume: Path) -> Path:
    """Returns an empty staging directory with the owner and mode of the volume."""
    discard(volume)
    staging, status = _staging(volume), volume.stat()
    staging.mkdir(mode=0o700)
    os.chown(staging, status.st_uid, status.st_gid)
    staging.chmod(status.st_mode & 0o1777)
    return staging


async def flush(volume: Path) -> None:
    """Writes the staged files to the disk, so that a power loss cannot leave them truncated."""
    command = ("sync", "--file-system", str(_staging(volume)))
    code, _, complaint = await commands.run(command, timeout=_SYNC)
    if code:
        raise DriverError(f"cannot write {volume} to the disk: {complaint}")


def publish(volume: Path) -> None:
    """Replaces the volume's directory. The kernel refuses that unless it is empty."""
    _staging(volume).rename(volume)
    files.sync_directory(volume.parent)


def discard(volume: Path) -> None:
    """Removes the staging directory, if there is one."""
    with suppress(FileNotFoundError):
        shutil.rmtree(_staging(volume))


def mark_unowned(volume: Path, content: Path) -> None:
    """The mark holds the inode of `content`, so it does not apply to a restored volume."""
    files.write_whole(_mark(volume), str(content.stat().st_ino).encode())


def is_unowned(volume: Path) -> bool:
    """Whether the files still wait for their first user."""
    try:
        return _mark(volume).read_text() == str(volume.stat().st_ino)
    except OSError:  # Other mounts have no mark, and their parent may not be readable.
        return False


def claim(volume: Path, uid: int, gid: int) -> None:
    """Gives all files to the user. For root they stay as they are, as it can use them anyway."""
    if uid:
        for directory, name in _entries(volume):
            os.chown(name, uid, gid, dir_fd=directory, follow_symlinks=False)
    unmark(volume)


def unmark(volume: Path) -> None:
    """The files keep their owners from now on."""
    _mark(volume).unlink(missing_ok=True)


def _entries(volume: Path) -> Iterator[tuple[int, str]]:
    for _, directories, names, descriptor in os.fwalk(volume):
        for name in (".", *directories, *names):
            yield descriptor, name


def _staging(volume: Path) -> Path:
    return volume.with_name(f".{volume.name}.copying")


def _mark(volume: Path) -> Path:
    return volume.parent / f".{volume.name}.unowned"
