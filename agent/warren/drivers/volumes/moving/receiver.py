"""Writes the passes of a sender into an incoming copy, and verifies the result.

The checksum covers what the file system returns, not what arrived: each block is read back after
it is written, and the names and metadata are read from the finished tree.
"""

import hashlib
import json
import os
import shutil
import stat
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

from warren.drivers.volumes.moving import extents, places, trees
from warren.drivers.volumes.moving.trees import Metadata
from warren.drivers.volumes.moving.wire import BLOCK_BYTES, Connection, Frame
from warren.model.errors import DriverError

_PAGE_BYTES = 4096
_SPACE_CHECK_BYTES = 16 << 20
"""The amount of data between two checks of the free space."""


class Receiver:
    """Receives one volume into an empty directory that nothing else can access."""

    def __init__(
        self, directory: Path, connection: Connection, report: Callable[[int, int], None]
    ) -> None:
        """`report` gets the number of bytes that were copied, and the expected total."""
        self._directory = directory
        self._connection = connection
        self._report = report
        self._parents: list[int] = []
        self._names: list[str] = []
        """The path of the current directory."""
        self._blocks: dict[int, trees.Blocks] = {}
        """The digests of each file, by inode."""
        self.copied_bytes = 0
        self._total = 0
        self._checked_at = 0
        self.is_unowned = False
        """True if no task has claimed the files yet. See `volume_fills.py`."""

    def receive_live(self) -> None:
        """Receives the passes during which the volume is in use, and syncs them."""
        values = json.loads(self._connection.receive()[2])
        self._total = values["size"]
        places.require_space(self._directory, self._total, values["entries"])
        self._report(0, self._total)
        self._receive_until(Frame.COPIED)
        trees.sync(self._directory)

    def receive_final(self) -> str:
        """Receives the last pass, and returns the checksum once the copy is verified and synced."""
        self.is_unowned = self._receive_until(Frame.VERIFY)["is_unowned"]
        checksum = trees.checksum(self._directory, self._blocks)
        expected = json.loads(self._connection.receive()[2])["checksum"]
        if checksum != expected:
            raise DriverError(
                f"the copy has checksum {checksum[:12]}, but the volume has {expected[:12]}"
            )
        trees.sync(self._directory)
        return checksum

    def _receive_until(self, last: Frame) -> Any:
        try:
            while True:
                kind, _, payload = self._connection.receive()
                values = json.loads(payload)
                if kind is last:
                    return values
                try:
                    self._apply(kind, values)
                except OSError as error:
                    path = "/".join((*self._names[1:], values.get("name", "")))
                    raise DriverError(f"cannot write {path!a}: {error.strerror}") from error
        finally:
            while self._parents:
                os.close(self._parents.pop())

    def _apply(self, kind: Frame, values: Any) -> None:
        if kind is Frame.LEAVE:
            _set_metadata(self._parents[-1], ".", Metadata(*values["metadata"]))
            os.close(self._parents.pop())
            self._names.pop()
            return
        if kind is Frame.ENTER and not self._parents:
            self._enter(self._directory, None)
            return
        parent, name = self._parents[-1], _checked(values["name"])
        if values.get("is_new", True):
            _remove(parent, name)
        match kind:
            case Frame.ENTER:
                if values["is_new"]:
                    os.mkdir(name, 0o700, dir_fd=parent)
                self._enter(name, parent)
            case Frame.FILE:
                self._receive_file(parent, name, values)
            case Frame.LINK:
                self._link(parent, name, values["to"])
            case Frame.SPECIAL:
                _create_special(parent, name, Metadata(*values["metadata"]))

    def _enter(self, name: str | Path, parent: int | None) -> None:
        self._parents.append(os.open(name, os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=parent))
        self._names.append(str(name))

    def _receive_file(self, parent: int, name: str, values: Any) -> None:
        metadata = Metadata(*values["metadata"])
        # With fs.protected_regular, O_CREAT fails for another user's file in a sticky directory.
        creates = os.O_CREAT | os.O_EXCL if values["is_new"] else 0
        with trees.opened(name, os.O_RDWR | creates, parent) as file:
            inode = os.fstat(file).st_ino
            known = {} if values["is_new"] else self._blocks[inode]
            blocks = {n: each for n, each in known.items() if n * BLOCK_BYTES < metadata.size}
            self._blocks[inode] = blocks
            os.ftruncate(file, metadata.size)
            while (frame := self._connection.receive())[0] is Frame.BLOCK:
                _, number, data = frame
                keeps_holes = values["is_sparse"] and number not in blocks
                blocks[number] = _write_block(file, number, data, keeps_holes=keeps_holes)
                self._count(len(data))
            ranges = values.get("extents", ())  # An older source sends none.
            self._preallocate(file, ranges, is_sparse=values["is_sparse"])
        _set_metadata(parent, name, metadata)

    def _preallocate(self, file: int, ranges: Sequence[extents.Extent], *, is_sparse: bool) -> None:
        """Allocates what the source's file has allocated, unless writing it has done so."""
        missing = sum(length for _, length in ranges) - extents.allocated_bytes(os.fstat(file))
        if missing > 0:
            places.require_space(self._directory, missing, 0)
        if missing > 0 or is_sparse:  # The copy of a sparse file may have its holes elsewhere.
            extents.allocate(file, ranges)

    def _link(self, parent: int, name: str, path: Sequence[str]) -> None:
        *directories, first_name = map(_checked, path[1:])
        with ExitStack() as stack:
            source = self._parents[0]
            for each in directories:
                source = stack.enter_context(trees.opened(each, os.O_DIRECTORY, source))
            os.link(first_name, name, src_dir_fd=source, dst_dir_fd=parent, follow_symlinks=False)

    def _count(self, length: int) -> None:
        """Reports the progress, and ends the move before a growing volume fills the disk."""
        self.copied_bytes += length
        self._report(self.copied_bytes, max(self._total, self.copied_bytes))
        if self.copied_bytes - self._checked_at >= _SPACE_CHECK_BYTES:
            self._checked_at = self.copied_bytes
            places.require_space(self._directory, 1, 0)


def _checked(name: str) -> str:
    if name in ("", ".", "..") or "/" in name:
        raise DriverError(f"the source sent the invalid name {name!a}")
    return name


def _remove(parent: int, name: str) -> None:
    with suppress(FileNotFoundError):
        try:
            os.unlink(name, dir_fd=parent)
        except IsADirectoryError:
            shutil.rmtree(name, dir_fd=parent)


def _create_special(parent: int, name: str, metadata: Metadata) -> None:
    if stat.S_ISLNK(metadata.mode):
        os.symlink(metadata.link, name, dir_fd=parent)
    else:
        os.mknod(name, metadata.mode, metadata.size, dir_fd=parent)
    _set_metadata(parent, name, metadata)


def _write_block(file: int, number: int, data: bytes, *, keeps_holes: bool) -> bytes:
    """Writes a block, and returns the digest of what the file then contains."""
    offset, step = number * BLOCK_BYTES, _PAGE_BYTES
    if keeps_holes and bytes(step) in data:
        for start in range(0, len(data), step):
            if (page := data[start : start + step]).count(0) < len(page):
                _write_all(file, page, offset + start)
    else:
        _write_all(file, data, offset)
    digest = hashlib.sha256(os.pread(file, len(data), offset)).digest()
    if len(data) == BLOCK_BYTES:  # This starts the write to disk, so the sync has little to do.
        os.posix_fadvise(file, offset, len(data), os.POSIX_FADV_DONTNEED)
    return digest


def _write_all(file: int, data: bytes, offset: int) -> None:
    written = 0
    while written < len(data):
        written += os.pwrite(file, data[written:], offset + written)


def _set_metadata(parent: int, name: str, metadata: Metadata) -> None:
    """Sets the owner first, because that clears the set-user-ID bit and file capabilities."""
    path = trees.path_in(parent, name)
    os.chown(path, metadata.uid, metadata.gid, follow_symlinks=False)
    for attribute in trees.attribute_names(path):
        if attribute not in metadata.attributes:
            os.removexattr(path, attribute, follow_symlinks=False)
    for attribute, value in metadata.attributes.items():
        os.setxattr(path, attribute, bytes.fromhex(value), follow_symlinks=False)
    if not stat.S_ISLNK(metadata.mode):
        os.chmod(name, stat.S_IMODE(metadata.mode), dir_fd=parent)
    os.utime(path, ns=(metadata.atime_ns, metadata.mtime_ns), follow_symlinks=False)
