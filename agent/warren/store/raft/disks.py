"""Abstracts a member's log directory as the few operations that durability depends on.

The journal and snapshots are written against `Disk`. It is implemented here, and by
`tests/simulation/raft/disk.py`, which loses whatever was not synced. A full or read-only disk
raises `DiskUnwritable`. A failed sync means that the kernel may have dropped written data, so it
raises `FatalRaftError` and the member must stop.
"""

import errno
import fcntl
import os
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from pathlib import Path
from typing import Protocol

from warren.model.errors import Unavailable
from warren.store.raft import reserve
from warren.store.raft.raft_state import FatalRaftError


class DiskUnwritable(Exception):
    """The disk cannot be written at the moment. Synced data is intact."""


class DiskFile(Protocol):
    """A file that is open for appending."""

    def write(self, data: bytes) -> None:
        """Appends `data`, which is not durable until `sync`."""

    def sync(self) -> None:
        """Makes all written data durable."""

    def close(self) -> None:
        """Closes the file."""


class Disk(Protocol):
    """A directory without subdirectories."""

    def names(self) -> tuple[str, ...]:
        """Returns the sorted names of all files."""

    def read(self, name: str) -> bytes:
        """Returns the entire content of a file."""

    def read_at(self, name: str, offset: int, size: int) -> bytes:
        """Returns a range of a file, which is shorter at the end of the file."""

    def size(self, name: str) -> int:
        """Returns the size of a file in bytes."""

    def create(self, name: str) -> DiskFile:
        """Creates an empty file, replacing any file with that name."""

    def extend(self, name: str) -> DiskFile:
        """Opens an existing file for appending."""

    def truncate(self, name: str, size: int) -> None:
        """Truncates a file durably."""

    def rename(self, old: str, new: str) -> None:
        """Renames a file atomically. The rename is durable after `sync_directory`."""

    def remove(self, name: str) -> None:
        """Removes a file. The removal is durable after `sync_directory`."""

    def sync_directory(self) -> None:
        """Makes earlier creations, renames and removals durable."""


def require_free_space(disk: Disk) -> None:
    """Raises DiskUnwritable unless the disk accepts a small write. The log must be closed.

    Temporary files are removed first, because an unfinished snapshot may be what fills the disk.
    """
    for name in disk.names():
        if name.endswith(".tmp"):
            disk.remove(name)
    probe = disk.create(_PROBE)
    try:
        probe.write(bytes(_PROBE_BYTES))
        probe.sync()
    finally:
        probe.close()
        disk.remove(_PROBE)


def percentiles(seconds: deque[float]) -> tuple[timedelta, timedelta]:
    """Returns the median and the 99th percentile of some durations."""
    times = sorted(seconds) or [0.0]
    half, most = times[len(times) // 2], times[len(times) * 99 // 100]
    return timedelta(seconds=half), timedelta(seconds=most)


class RealDisk:
    """A host directory that this process keeps locked while it is open."""

    def __init__(self, directory: Path, spare: reserve.DiskReserve | None = None) -> None:
        """Raises Unavailable if another process uses the directory or it cannot be opened.

        `spare` provides the space for all files but snapshots when the disk is full.
        """
        self._directory = directory
        self._spare = spare
        self._syncs: deque[float] = deque(maxlen=1000)
        try:
            directory.mkdir(mode=0o700, parents=True, exist_ok=True)
            self._lock = os.open(directory / _LOCK, os.O_RDWR | os.O_CREAT, 0o600)
        except OSError as error:
            raise Unavailable(f"cannot open the log in {directory}: {error.strerror}") from error
        self._handle = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
        try:
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            self.close()
            message = f"another process is already using the log directory {directory}"
            raise Unavailable(message) from error

    def close(self) -> None:
        """Releases the lock and closes the directory."""
        os.close(self._lock)
        os.close(self._handle)

    def sync_times(self) -> tuple[timedelta, timedelta]:
        """Returns the median and 99th percentile of recent sync durations."""
        return percentiles(self._syncs)

    def names(self) -> tuple[str, ...]:
        return tuple(sorted({path.name for path in self._directory.iterdir()} - _NOT_OF_THE_LOG))

    def read(self, name: str) -> bytes:
        return (self._directory / name).read_bytes()

    def read_at(self, name: str, offset: int, size: int) -> bytes:
        with (self._directory / name).open("rb") as file:
            file.seek(offset)
            return file.read(size)

    def size(self, name: str) -> int:
        return (self._directory / name).stat().st_size

    def create(self, name: str) -> DiskFile:
        return self._open(name, os.O_CREAT | os.O_TRUNC)

    def extend(self, name: str) -> DiskFile:
        return self._open(name, os.O_APPEND)

    def truncate(self, name: str, size: int) -> None:
        try:
            handle = os.open(name, os.O_WRONLY, dir_fd=self._handle)
            try:
                os.ftruncate(handle, size)
                _sync(os.fsync, handle)
            finally:
                os.close(handle)
        except OSError as error:
            raise _unwritable(error) from error

    def rename(self, old: str, new: str) -> None:
        try:
            os.rename(old, new, src_dir_fd=self._handle, dst_dir_fd=self._handle)
        except OSError as error:
            raise _unwritable(error) from error

    def remove(self, name: str) -> None:
        try:
            with suppress(FileNotFoundError):
                os.unlink(name, dir_fd=self._handle)
        except OSError as error:
            raise _unwritable(error) from error

    def sync_directory(self) -> None:
        _sync(os.fsync, self._handle)

    def _open(self, name: str, flags: int) -> "_RealFile":
        try:
            handle = os.open(name, os.O_WRONLY | os.O_CLOEXEC | flags, 0o600, dir_fd=self._handle)
        except OSError as error:
            raise _unwritable(error) from error
        is_small = name.startswith(("journal-", _PROBE))
        return _RealFile(handle, self._syncs, self._spare if is_small else None)


class _RealFile:
    def __init__(
        self, handle: int, syncs: "deque[float]", spare: reserve.DiskReserve | None
    ) -> None:
        self._spare = spare
        self._handle = handle
        self._syncs = syncs

    def write(self, data: bytes) -> None:
        view = memoryview(data)
        if self._spare is not None:
            self._spare.fill()
        while view:
            try:
                view = view[os.write(self._handle, view) :]
            except OSError as error:
                is_full = error.errno in (errno.ENOSPC, errno.EDQUOT)
                if not (is_full and self._spare is not None and self._spare.release(len(view))):
                    raise _unwritable(error) from error

    def sync(self) -> None:
        began = time.perf_counter()
        _sync(os.fdatasync, self._handle)
        self._syncs.append(time.perf_counter() - began)

    def close(self) -> None:
        os.close(self._handle)


_LOCK = "lock"
_NOT_OF_THE_LOG = {_LOCK, reserve.NAME}
_PROBE, _PROBE_BYTES = "probe.tmp", 16 << 10
_RECOVERABLE_ERRNOS = {errno.ENOSPC, errno.EDQUOT, errno.EROFS, errno.EACCES, errno.EPERM}


def _unwritable(error: OSError) -> Exception:
    if error.errno in _RECOVERABLE_ERRNOS:
        return DiskUnwritable(f"cannot write the log: {error.strerror}")
    return FatalRaftError(f"disk error in the log directory: {error}")


def _sync(operation: Callable[[int], None], handle: int) -> None:
    try:
        operation(handle)
    except OSError as error:
        if error.errno in (errno.ENOSPC, errno.EDQUOT):
            raise _unwritable(error) from error
        raise FatalRaftError(f"cannot sync the log to disk: {error}") from error
