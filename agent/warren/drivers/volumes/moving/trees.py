"""Reads the metadata of a directory tree, and computes the checksum that both nodes compare.

Every entry is reached through the descriptor of its directory, and no symbolic link is followed.
A task can therefore not redirect a read or a write to a path outside of its volume.
"""

import errno
import hashlib
import os
import stat
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from warren.model.errors import DriverError

Blocks = dict[int, bytes]
"""The SHA-256 digests of a file's blocks, by block number. Holes have none."""
_HOST_ATTRIBUTES = ("security.selinux", "security.ima", "security.evm")
"""The extended attributes that each host assigns by its own policy."""


class Metadata(NamedTuple):
    """What a move preserves of an entry, apart from its name and its blocks."""

    mode: int
    """The file type and the permissions."""
    uid: int
    gid: int
    size: int
    """The length of a regular file, or the number of a device."""
    link: str
    """The target of a symbolic link."""
    attributes: dict[str, str]
    """The extended attributes, which include ACLs, with their values in hexadecimal."""
    mtime_ns: int
    atime_ns: int


@contextmanager
def opened(name: str | Path, flags: int, parent: int | None = None) -> Iterator[int]:
    """Opens an entry unless it is a symbolic link, and closes it afterward."""
    descriptor = os.open(name, flags | os.O_NOFOLLOW | os.O_NOATIME, 0o600, dir_fd=parent)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


def names_in(directory: int) -> list[str]:
    """Returns the sorted names in an open directory."""
    return sorted(os.listdir(directory))


def path_in(parent: int, name: str) -> str:
    """Returns a path to an entry, for the system calls that take no directory descriptor."""
    return f"/proc/self/fd/{parent}/{name}"


def read_metadata(parent: int, name: str, status: os.stat_result) -> Metadata:
    """Returns the metadata of the entry that `status` describes."""
    path, mode = path_in(parent, name), status.st_mode
    return Metadata(
        mode=mode,
        uid=status.st_uid,
        gid=status.st_gid,
        size=status.st_size if stat.S_ISREG(mode) else status.st_rdev,
        link=os.readlink(name, dir_fd=parent) if stat.S_ISLNK(mode) else "",
        attributes={
            each: os.getxattr(path, each, follow_symlinks=False).hex()
            for each in attribute_names(path)
        },
        mtime_ns=status.st_mtime_ns,
        atime_ns=status.st_atime_ns,
    )


def attribute_names(path: str) -> list[str]:
    """Returns the sorted names of the extended attributes that a move preserves."""
    try:
        names = os.listxattr(path, follow_symlinks=False)
    except OSError as error:
        if error.errno != errno.ENOTSUP:
            raise
        return []
    return sorted(each for each in names if each not in _HOST_ATTRIBUTES)


def checksum(directory: Path, blocks: Mapping[int, Blocks]) -> str:
    """Returns the checksum of the names, metadata, hard links and content in a tree.

    `blocks` has the digests of each regular file by inode, as they were read from this tree. Times
    count in whole seconds, because file systems differ in their precision.
    """
    digest = hashlib.sha256()
    first_names: dict[int, str] = {}

    def add(parent: int, name: str, path: str) -> None:
        status = os.stat(name, dir_fd=parent, follow_symlinks=False)
        found = read_metadata(parent, name, status)
        found = found._replace(mtime_ns=found.mtime_ns // 10**9, atime_ns=0)
        is_directory = stat.S_ISDIR(found.mode)
        is_linked = status.st_nlink > 1 and not is_directory
        first_name = first_names.setdefault(status.st_ino, path) if is_linked else path
        content = sorted(blocks.get(status.st_ino, {}).items()) if stat.S_ISREG(found.mode) else []
        digest.update(ascii((path, first_name, *found, content)).encode())
        if is_directory:
            with opened(name, os.O_DIRECTORY, parent) as own:
                for each in names_in(own):
                    add(own, each, f"{path}/{each}")

    with opened(directory, os.O_DIRECTORY) as root:
        add(root, ".", ".")
    return digest.hexdigest()


def sync(directory: Path) -> None:
    """Writes everything to disk that the directory's file system has in memory."""
    command = ("sync", "--file-system", str(directory))
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        raise DriverError(f"cannot sync {directory} to disk: {done.stderr.strip()}")
