"""What stands beside a Compose file: files that become configs, if they are few and small.

`look` reads them. The converter is given it, or another that answers from elsewhere.
"""

import os
import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path

from warren.model.secrets import VALUE_BYTES_MAX
from warren.model.units import format_bytes_short

FILES_MAX = 50
BYTES_MAX = 2 * 2**20
"""Of all files of a directory: they travel in one call with all else."""
_KEY = b"PRIVATE KEY-----"
_NAME = re.compile(r"(^|/)\.env|\.key$|passw|secret|credential|token", re.IGNORECASE)
"""Of files that hold something to be kept."""
PLACEHOLDERS = (".gitkeep", ".gitignore", ".keep")
"""They keep an empty directory in a repository."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FoundFile:
    """A file, whole."""

    data: bytes = field(repr=False)
    mode: int = 0o644
    uid: int = 0
    gid: int = 0

    @property
    def is_executable(self) -> bool:
        """A script that a service runs."""
        return bool(self.mode & 0o111)


@dataclass(frozen=True, slots=True, kw_only=True)
class Found:
    """What a path leads to."""

    files: Mapping[str, FoundFile] = field(default_factory=dict)
    """By path below it; that of a file itself is empty."""
    is_directory: bool = False
    refusal: str = ""
    """Why it cannot become configs, going on from its name."""


def is_private(path: str, file: FoundFile) -> bool:
    """Not everybody may read it, or should, so it may not become a config. What the name says of it
    is a guess; a wrong one only makes a secret of a config."""
    if not file.data:
        return False
    return not file.mode & 0o004 or _KEY in file.data or bool(_NAME.search(path))


Look = Callable[[str], Found | None]
"""None: nothing is there."""


def look(path: str) -> Found | None:
    """Read what is there, unless it is too much."""
    root = Path(path)
    try:
        if not root.exists():
            return None
        if not root.is_dir():
            return _file(root)
        return _directory(root)
    except OSError as error:
        is_directory = os.path.isdir(path)  # noqa: PTH112 - `Path.is_dir` would raise again
        return Found(is_directory=is_directory, refusal=f"cannot be read: {error.strerror}")


def _file(path: Path) -> Found:
    if not path.is_file():
        return Found(refusal="is no file, and no directory")
    size = path.stat().st_size
    if size > VALUE_BYTES_MAX:
        return Found(refusal=_too_large(size))
    return Found(files={"": _read(path)})


def _directory(root: Path) -> Found:
    paths = list(islice(_files_below(root), FILES_MAX + 1))
    if len(paths) > FILES_MAX:
        return Found(is_directory=True, refusal=f"has more than {FILES_MAX} files")
    sizes = {path: path.stat().st_size for path in paths}
    for path, size in sizes.items():
        if size > VALUE_BYTES_MAX:
            return Found(is_directory=True, refusal=f"has {path.name}, which {_too_large(size)}")
    total = sum(sizes.values())
    if total > BYTES_MAX:
        return Found(is_directory=True, refusal=f"has {format_bytes_short(total)} of files")
    files = {str(path.relative_to(root)): _read(path) for path in paths}
    return Found(files=files, is_directory=True)


def _files_below(root: Path) -> Iterator[Path]:
    for directory, inner, names in os.walk(root):
        inner[:] = sorted(set(inner) - {".git"})
        for name in sorted(names):
            path = Path(directory, name)
            if name not in PLACEHOLDERS and path.is_file():
                yield path


def _read(path: Path) -> FoundFile:
    status = path.stat()
    return FoundFile(
        data=path.read_bytes(), mode=status.st_mode & 0o777, uid=status.st_uid, gid=status.st_gid
    )


def _too_large(size: int) -> str:
    most = format_bytes_short(VALUE_BYTES_MAX)
    return f"has {format_bytes_short(size)}, and a config at most {most}"
