"""Manages the directory that receives a volume.

    <volumes_dir>/.<name>.<id>.incoming    the new copy, until the volume has that ID

A task never uses an incoming copy, and a failed move deletes nothing else. The copy is renamed only
when the leader refers to the volume by the new ID, which proves that the move was committed.
"""

import os
import shutil
from contextlib import suppress
from pathlib import Path

from warren import files
from warren.model.errors import DriverError
from warren.model.units import format_bytes_short

_RESERVE_PERCENT = 10
_RESERVE_BYTES_MAX = 512 << 20
_RESERVE_INODES = 2000
"""What a move leaves free. It is what a node needs to recover from the `disk` condition."""


def incoming(volume: Path) -> Path:
    """Returns the directory that receives the data for a volume's directory."""
    return volume.with_name(f".{volume.name}.incoming")


def adopt(volume: Path) -> None:
    """Renames the incoming copy, if there is one, to the volume's directory."""
    with suppress(FileNotFoundError):
        incoming(volume).rename(volume)
        files.sync_directory(volume.parent)


def discard(volume: Path) -> None:
    """Deletes the incoming copy, if there is one."""
    if incoming(volume).exists():
        shutil.rmtree(incoming(volume))


def available_bytes(directory: Path) -> int:
    """Returns the space that a new copy may take on the directory's file system."""
    found = os.statvfs(directory)
    reserve = min(found.f_blocks * found.f_frsize * _RESERVE_PERCENT // 100, _RESERVE_BYTES_MAX)
    return max(0, found.f_bavail * found.f_frsize - reserve)


def require_space(directory: Path, size: int, entries: int) -> None:
    """Raises DriverError unless there is room for more bytes and entries."""
    available, found = available_bytes(directory), os.statvfs(directory)
    if not available:
        raise DriverError("its disk is full")
    if size > available:
        has, needs = format_bytes_short(available), format_bytes_short(size)
        raise DriverError(f"its disk has room for {has}, but the volume needs {needs}")
    if found.f_files and entries > found.f_favail - _RESERVE_INODES:
        raise DriverError(f"its disk has only {found.f_favail} free inodes")
