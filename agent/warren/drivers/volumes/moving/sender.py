"""Reads a volume in passes, and sends what the target does not have yet.

The sender remembers the digest of every block that it has sent, so a later pass sends only the
blocks that differ. It does not read a file again if the file's change time proves that it is the
same. Programs cannot set that time, unlike the modification time.
"""

import errno
import hashlib
import io
import os
import stat
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from warren.drivers.volumes import volume_fills
from warren.drivers.volumes.moving import extents, trees
from warren.drivers.volumes.moving.wire import BLOCK_BYTES, Connection, Frame
from warren.model.errors import DriverError

DEPTH_MAX = 200
"""The maximum depth of directories, each of which needs a descriptor and a few stack frames."""
_LIVE_PASSES_MAX = 3
_SHORT_PASS_SECONDS = 2.0
_SETTLED_NS = 2 * 10**9
"""The age from which a change time is trusted. Two writes in quick succession can share one."""
_CHANGED_MEANWHILE = (errno.ENOENT, errno.ENOTDIR, errno.ELOOP, errno.EINVAL, errno.ENODATA)
"""The errors for an entry that a task removes or replaces while it is being read."""


@dataclass(slots=True, kw_only=True)
class _Sent:
    """An entry as the target has it."""

    kind: Frame
    inode: int
    version: tuple[int, int] | None = None
    """The size and the change time, or None if the entry may change without changing them."""
    blocks: trees.Blocks = field(default_factory=dict)
    children: dict[str, "_Sent"] = field(default_factory=dict)


class Sender:
    """Sends one volume through one connection."""

    def __init__(
        self, directory: Path, connection: Connection, now_ns: Callable[[], int] = time.time_ns
    ) -> None:
        self._directory = directory
        self._connection = connection
        self._now_ns = now_ns
        self._top: dict[str, _Sent] = {}
        self._device = 0
        self._is_final = False
        self._settled_before = 0
        self._first_names: dict[int, tuple[str, ...]] = {}
        """The first path in this pass of each inode that has several."""
        self._blocks: dict[int, trees.Blocks] = {}
        """The digests of each file in this pass, by inode."""

    def send_live(self) -> None:
        """Sends the volume while tasks use it, and repeats that while a pass takes long."""
        size, entries = _measure(self._directory)
        self._connection.send(Frame.SIZE, size=size, entries=entries)
        self._connection.flush()
        for _ in range(_LIVE_PASSES_MAX):
            started_at = time.monotonic()
            self._settled_before = self._now_ns() - _SETTLED_NS
            # A write to a mapped page sets the change time only if the page was clean.
            trees.sync(self._directory)
            self._send_pass()
            if time.monotonic() - started_at < _SHORT_PASS_SECONDS:
                break
        self._connection.send(Frame.COPIED)
        self._connection.flush()

    def send_final(self) -> None:
        """Sends the remaining changes and the checksum. Nothing may write to the volume."""
        self._is_final = True
        self._send_pass()
        self._connection.send(Frame.VERIFY, is_unowned=volume_fills.is_unowned(self._directory))
        self._connection.flush()
        checksum = trees.checksum(self._directory, self._blocks)
        self._connection.send(Frame.CHECKSUM, checksum=checksum)
        self._connection.flush()

    def _send_pass(self) -> None:
        self._first_names, self._blocks = {}, {}
        with trees.opened(self._directory, os.O_DIRECTORY) as root:
            self._device = os.fstat(root).st_dev
            self._send_entry(root, (".",), self._top)

    def _send_entry(self, parent: int, path: tuple[str, ...], sent: dict[str, _Sent]) -> None:
        """Sends an entry. One that changes meanwhile is left to the next pass."""
        try:
            status = os.stat(path[-1], dir_fd=parent, follow_symlinks=False)
            if stat.S_ISDIR(status.st_mode):
                self._send_directory(parent, path, sent)
            elif status.st_nlink > 1 and status.st_ino in self._first_names:
                self._connection.send(
                    Frame.LINK, name=path[-1], to=self._first_names[status.st_ino]
                )
                sent[path[-1]] = _Sent(kind=Frame.LINK, inode=status.st_ino)
            else:
                self._send_leaf(parent, path[-1], status, sent)
                if status.st_nlink > 1:
                    self._first_names[status.st_ino] = path
        except OSError as error:
            if self._is_final or error.errno not in _CHANGED_MEANWHILE:
                raise DriverError(f"cannot read {_shown(path)}: {error.strerror}") from error

    def _send_directory(self, parent: int, path: tuple[str, ...], sent: dict[str, _Sent]) -> None:
        name = path[-1]
        if len(path) > DEPTH_MAX:
            raise DriverError(f"{_shown(path[:3])} has more than {DEPTH_MAX} levels of directories")
        with trees.opened(name, os.O_DIRECTORY, parent) as own:
            status = os.fstat(own)
            if status.st_dev != self._device:
                raise DriverError(f"{_shown(path)} is on another file system, which cannot move")
            metadata, names = trees.read_metadata(own, ".", status), trees.names_in(own)
            is_new = name not in sent or sent[name].kind is not Frame.ENTER
            if is_new:
                sent[name] = _Sent(kind=Frame.ENTER, inode=status.st_ino)
            children = sent[name].children
            self._connection.send(Frame.ENTER, name=name, is_new=is_new)
            for gone in children.keys() - names:
                self._connection.send(Frame.REMOVE, name=gone)
                del children[gone]
            for each in names:
                self._send_entry(own, (*path, each), children)
            self._connection.send(Frame.LEAVE, metadata=metadata)

    def _send_leaf(
        self, parent: int, name: str, status: os.stat_result, sent: dict[str, _Sent]
    ) -> None:
        kind = Frame.FILE if stat.S_ISREG(status.st_mode) else Frame.SPECIAL
        known, version = sent.get(name), (status.st_size, status.st_ctime_ns)
        is_new = known is None or (known.kind, known.inode) != (kind, status.st_ino)
        entry = _Sent(kind=kind, inode=status.st_ino) if known is None or is_new else known
        if entry.version != version:
            metadata = trees.read_metadata(parent, name, status)
            if kind is Frame.SPECIAL:
                self._connection.send(kind, name=name, metadata=metadata)
            else:
                with _open_regular(parent, name, status) as file:
                    self._connection.send(
                        kind,
                        name=name,
                        metadata=metadata,
                        is_new=is_new,
                        is_sparse=extents.allocated_bytes(status) < status.st_size,
                        extents=extents.of_file(file.fileno()),
                    )
                    self._send_blocks(file.fileno(), status.st_size, entry.blocks)
            entry.version = version if status.st_ctime_ns < self._settled_before else None
            sent[name] = entry
        self._blocks[status.st_ino] = entry.blocks

    def _send_blocks(self, file: int, size: int, blocks: trees.Blocks) -> None:
        """Sends the changed blocks. One that has become a hole is sent as zeros."""
        for number in [each for each in blocks if each * BLOCK_BYTES >= size]:
            del blocks[number]
        try:
            for number in sorted({*_data_blocks(file, size), *blocks}):
                offset = number * BLOCK_BYTES
                length = min(BLOCK_BYTES, size - offset)
                data = os.pread(file, length, offset).ljust(length, b"\0")
                digest = hashlib.sha256(data).digest()
                if blocks.get(number) != digest:
                    self._connection.send_block(number, data)
                    blocks[number] = digest
        except OSError as error:  # The target is in the middle of the file, so the pass must end.
            raise OSError(errno.EIO, error.strerror) from error
        self._connection.send(Frame.CLOSE)


def _open_regular(parent: int, name: str, status: os.stat_result) -> io.FileIO:
    """Opens the file that `status` describes, and never a pipe or a device that has replaced it."""
    with trees.opened(name, os.O_PATH, parent) as handle:
        found = os.fstat(handle)
        if not stat.S_ISREG(found.st_mode) or not os.path.samestat(found, status):
            raise OSError(errno.ENOENT, os.strerror(errno.ENOENT))
        return io.FileIO(os.open(f"/proc/self/fd/{handle}", os.O_RDONLY | os.O_NOATIME))


def _data_blocks(file: int, size: int) -> Iterator[int]:
    """Yields the numbers of the blocks that are not entirely holes."""
    offset = 0
    while offset < size:
        try:
            offset = os.lseek(file, offset, os.SEEK_DATA)
        except OSError as error:
            if error.errno == errno.ENXIO:
                return
            raise
        if offset < size:
            yield offset // BLOCK_BYTES
        offset += BLOCK_BYTES - offset % BLOCK_BYTES


def _measure(directory: Path) -> tuple[int, int]:
    """Estimates the bytes of data and the number of entries."""
    size, entries = 0.0, 0
    for path, directories, names, parent in os.fwalk(directory):
        entries += len(directories) + len(names)
        if path.count("/") > len(directory.parts) + DEPTH_MAX:
            directories.clear()
        for name in names:
            with suppress(OSError):
                status = os.stat(name, dir_fd=parent, follow_symlinks=False)
                size += min(status.st_size, extents.allocated_bytes(status)) / max(
                    1, status.st_nlink
                )
    return round(size), entries


def _shown(path: tuple[str, ...]) -> str:
    return ascii("/".join(path[1:]) or ".")
