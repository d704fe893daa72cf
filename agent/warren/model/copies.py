"""Copies of files and directories into and out of tasks and volumes.

Files travel as a tar archive. The sending side packs it and the receiving side unpacks it, with the
same code on a node and on the user's machine (`warren.copying`).
"""

from dataclasses import dataclass
from enum import Enum

CONTENTS = "."
"""The name of an archive that holds the contents of a directory, not the directory itself."""
NOT_EMPTY = 3
"""The exit code of a fill that was skipped, because the volume has data or a task mounts it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CopyOrder:
    """One side of a copy: what to pack, or where and how to unpack."""

    path: str
    """The source or the destination. A destination that ends with `/` must be a directory."""
    name: str
    """The name of the archive's only top-level entry, or `CONTENTS`."""
    unpack: bool = False
    follow_link: bool = False
    """If the source is a symbolic link, its target is packed."""
    owner: str = ""
    """`USER`, `USER:GROUP` or `:GROUP`, by name or number, for everything that is unpacked."""
    keep_owners: bool = False
    """Entries get the numeric owners that the archive has."""
    mode: str = ""
    """An octal mode for all regular files, instead of those in the archive."""
    keep_modes: bool = False
    """A file that is replaced keeps its mode."""
    parents: bool = False
    """Missing parent directories of the destination are created."""
    fill: bool = False
    """Only an empty local volume that no task mounts is written: completely, or not at all.
    A dry run reads no archive, and only tells whether the volume would be written."""
    dry_run: bool = False
    report: bool = False
    """Every change is reported."""
    diff: bool = False
    """The report includes the contents of small text files."""


class ChangeKind(Enum):
    """What unpacking does to one path."""

    CREATED = "created"
    REPLACED = "replaced"
    ATTRIBUTES = "attributes"


@dataclass(frozen=True, slots=True, kw_only=True)
class FileChange:
    """A path that differs from its entry in the archive."""

    path: str
    kind: ChangeKind
    before: str = ""
    """The text that the file had, if a diff was requested."""
    after: str = ""
