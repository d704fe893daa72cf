"""Measures the file system that contains a path. It writes nothing, so it works on a full disk."""

import asyncio
import os

from warren.model.errors import DriverError
from warren.model.images import DiskSpace


async def measure(path: str) -> DiskSpace:
    """Returns the file system's size and usage. Raises DriverError if statvfs fails."""
    try:
        found = await asyncio.to_thread(os.statvfs, path)
    except OSError as error:
        raise DriverError(f"cannot get the disk usage of {path}: {error.strerror}") from error
    return DiskSpace(
        total=found.f_blocks * found.f_frsize,
        available=found.f_bavail * found.f_frsize,
        used=(found.f_blocks - found.f_bfree) * found.f_frsize,
        path=path,
        inodes_available=found.f_favail if found.f_files else None,
        read_only=bool(found.f_flag & os.ST_RDONLY),
    )
