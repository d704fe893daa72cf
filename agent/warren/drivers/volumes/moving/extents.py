"""Finds the disk space that a file has allocated, and allocates the same ranges in its copy.

Databases preallocate their logs so that a full disk cannot stop them. Such space reads as a hole,
and may lie beyond the end of the file, so copying the content does not preserve it.
"""

import ctypes
import errno
import fcntl
import os
import struct
from collections.abc import Iterator, Sequence

Extent = tuple[int, int]
"""The offset and the length of an allocated range, in bytes."""

_EXTENTS_MAX = 100_000
"""The number of ranges that are preserved for one file, which keeps its frame small."""
_FS_IOC_FIEMAP = 0xC020660B
_FIEMAP = struct.Struct("=QQ4xII4x")
"""The start, the length, the number of extents found, and the number that there is room for."""
_FIEMAP_EXTENT = struct.Struct("=Q8xQ32x")
_FIEMAP_BATCH = 32
_FALLOC_FL_KEEP_SIZE = 1
_UNSUPPORTED = (errno.EOPNOTSUPP, errno.ENOTTY)
_LIBC = ctypes.CDLL(None, use_errno=True)


def allocated_bytes(status: os.stat_result) -> int:
    """Returns the space that a file takes on its disk."""
    return status.st_blocks * 512


def of_file(file: int) -> list[Extent]:
    """Returns the largest allocated ranges, or none if the file system does not report them."""
    found: list[Extent] = []
    for offset, length in _mapped(file):
        if found and sum(found[-1]) == offset:
            found[-1] = found[-1][0], found[-1][1] + length
        else:
            found.append((offset, length))
    return sorted(found, key=lambda each: -each[1])[:_EXTENTS_MAX]


def allocate(file: int, extents: Sequence[Extent]) -> None:
    """Allocates the ranges, if the file system can. The content and the size do not change."""
    for offset, length in extents:
        span = ctypes.c_int64(offset), ctypes.c_int64(length)
        if _LIBC.fallocate64(file, _FALLOC_FL_KEEP_SIZE, *span):
            if (code := ctypes.get_errno()) in _UNSUPPORTED:
                return
            raise OSError(code, os.strerror(code))


def _mapped(file: int) -> Iterator[Extent]:
    start, count = 0, _FIEMAP_BATCH
    while count == _FIEMAP_BATCH:
        buffer = bytearray(_FIEMAP.size + _FIEMAP_BATCH * _FIEMAP_EXTENT.size)
        _FIEMAP.pack_into(buffer, 0, start, 2**63 - 1 - start, 0, _FIEMAP_BATCH)
        try:
            fcntl.ioctl(file, _FS_IOC_FIEMAP, buffer)
        except OSError as error:
            if error.errno in _UNSUPPORTED:
                return
            raise
        count = _FIEMAP.unpack_from(buffer)[2]
        for offset, length in list(_FIEMAP_EXTENT.iter_unpack(buffer[_FIEMAP.size :]))[:count]:
            start = offset + length
            yield offset, length
