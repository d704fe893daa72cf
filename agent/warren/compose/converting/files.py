"""Reads the local files that a Compose file mounts. Few and small files can become configs.

The converter receives `read_path` as a parameter, so callers can supply files from another source.
"""

import hashlib
import os
import re
import stat
from collections.abc import Callable, Iterator, Mapping
from dataclasses import field
from functools import partial
from itertools import islice
from pathlib import Path

from warren.model.records import dataclass
from warren.model.secrets import VALUE_BYTES_MAX
from warren.model.units import format_bytes_short

FILES_MAX = 50
BYTES_MAX = 2 * 2**20
"""The limit for the total size of a directory's files, which are all sent in one request."""
SNAPSHOT_FILES_MAX = 100_000
SNAPSHOT_BYTES_MAX = 2**30
"""The limits for a path that every deployment reads to find out whether it has changed."""
GIT = ".git"
_PRIVATE_KEY_MARKER = b"PRIVATE KEY-----"
_SENSITIVE_NAME = re.compile(r"(^|/)\.env|\.key$|passw|secret|credential|token", re.IGNORECASE)
"""Matches the names of files that are likely to be sensitive."""
PLACEHOLDERS = (".gitkeep", ".gitignore", ".keep")
"""Files whose only purpose is to keep an empty directory in a repository."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LocalFile:
    """A file's content, mode and ownership."""

    data: bytes = field(repr=False)
    mode: int = 0o644
    uid: int = 0
    gid: int = 0

    @property
    def is_executable(self) -> bool:
        """Returns True if any execute bit is set."""
        return bool(self.mode & 0o111)


@dataclass(frozen=True, slots=True, kw_only=True)
class PathContents:
    """The contents of a local file or directory."""

    files: Mapping[str, LocalFile] = field(default_factory=dict)
    """The files by relative path. If the path is itself a file, its key is the empty string."""
    is_directory: bool = False
    error: str = ""
    """The reason why the path cannot become configs, worded to follow its name."""
    digest: Callable[[], str] | None = field(default=None, compare=False)
    """Hashes a path that is too large for configs. It raises ValueError, worded like `error`."""


def is_private(path: str, file: LocalFile) -> bool:
    """Returns True if the file must become a secret instead of a config.

    That applies if it is not world-readable, contains a private key, or has a sensitive name. The
    name is only a heuristic, but a false positive is harmless.
    """
    if not file.data:
        return False
    return (
        not file.mode & 0o004
        or _PRIVATE_KEY_MARKER in file.data
        or bool(_SENSITIVE_NAME.search(path))
    )


PathReader = Callable[[str], PathContents | None]
"""A function that reads a path, and returns None if it does not exist."""


def read_path(path: str) -> PathContents | None:
    """Reads a file or directory unless it exceeds the limits. Returns None if it does not exist."""
    root = Path(path)
    try:
        if not root.exists():
            return None
        if not root.is_dir():
            return _file(root)
        return _directory(root)
    except OSError as error:
        is_directory = os.path.isdir(path)  # noqa: PTH112 - `Path.is_dir` would raise again
        return PathContents(is_directory=is_directory, error=f"cannot be read: {error.strerror}")


def _file(path: Path) -> PathContents:
    if not path.is_file():
        return PathContents(error="is neither a regular file nor a directory")
    size = path.stat().st_size
    if size > VALUE_BYTES_MAX:
        return _large(path, _too_large(size))
    return PathContents(files={"": _read(path)})


def _directory(root: Path) -> PathContents:
    paths = list(islice(_files_below(root), FILES_MAX + 1))
    if len(paths) > FILES_MAX:
        return _large(root, f"has more than {FILES_MAX} files")
    sizes = {path: path.stat().st_size for path in paths}
    for path, size in sizes.items():
        if size > VALUE_BYTES_MAX:
            return _large(root, f"contains {path.name}, which {_too_large(size)}")
    total = sum(sizes.values())
    if total > BYTES_MAX:
        return _large(root, f"contains {format_bytes_short(total)} of files")
    files = {str(path.relative_to(root)): _read(path) for path in paths}
    return PathContents(files=files, is_directory=True)


def _large(path: Path, error: str) -> PathContents:
    return PathContents(is_directory=path.is_dir(), error=error, digest=partial(_digest, path))


def _digest(root: Path) -> str:
    """Hashes names, modes and contents. Owners and times differ between checkouts."""
    found = hashlib.sha256()
    try:
        root = root.resolve()
        for path, status in _checked_entries(root):
            found.update(b"%s\0%o\0" % (bytes(path.relative_to(root)), status.st_mode))
            if stat.S_ISLNK(status.st_mode):
                found.update(bytes(path.readlink()) + b"\0")
            elif stat.S_ISREG(status.st_mode):
                with path.open("rb") as file:
                    found.update(hashlib.file_digest(file, "sha256").digest())
    except OSError as error:
        raise ValueError(f"cannot be read: {error.filename}: {error.strerror}") from error
    return found.hexdigest()


def _checked_entries(root: Path) -> list[tuple[Path, os.stat_result]]:
    entries = [(path, path.lstat()) for path in islice(_entries(root), SNAPSHOT_FILES_MAX + 1)]
    if len(entries) > SNAPSHOT_FILES_MAX:
        raise ValueError(f"has more than {SNAPSHOT_FILES_MAX} files")
    if sum(status.st_size for _, status in entries) > SNAPSHOT_BYTES_MAX:
        raise ValueError(f"is larger than {format_bytes_short(SNAPSHOT_BYTES_MAX)}")
    return entries


def _entries(root: Path) -> Iterator[Path]:
    """Yields the path and all below it, except Git's own directory."""
    pending = [root]
    while pending:
        yield (path := pending.pop())
        if path.is_dir() and not path.is_symlink():
            pending += sorted(set(path.iterdir()) - {root / GIT})


def _files_below(root: Path) -> Iterator[Path]:
    for directory, inner, names in os.walk(root):
        inner[:] = sorted(set(inner) - {GIT})
        for name in sorted(names):
            path = Path(directory, name)
            if name not in PLACEHOLDERS and path.is_file():
                yield path


def _read(path: Path) -> LocalFile:
    status = path.stat()
    return LocalFile(
        data=path.read_bytes(), mode=status.st_mode & 0o777, uid=status.st_uid, gid=status.st_gid
    )


def _too_large(size: int) -> str:
    most = format_bytes_short(VALUE_BYTES_MAX)
    return f"is {format_bytes_short(size)}, but a config can be at most {most}"
