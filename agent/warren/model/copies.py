"""Defines the types for copying files and directories to and from tasks and volumes.

Files are transferred as a tar archive. The sender packs it and the receiver unpacks it, using the
same code on a node and on the user's machine (`warren.copying`).
"""

from enum import Enum

from warren.model.records import dataclass

CONTENTS = "."
"""The name of an archive that holds the contents of a directory, not the directory itself."""
NOT_EMPTY = 3
"""The exit code of a fill that was skipped, because the volume has data or a task mounts it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CopyOrder:
    """The instructions for one side of a copy: what to pack, or where and how to unpack."""

    path: str
    """The source or the destination. A destination that ends with `/` must be a directory."""
    name: str
    """The name of the archive's only top-level entry, or `CONTENTS`."""
    unpack: bool = False
    follow_link: bool = False
    """True to pack the link's target if the source is a symbolic link."""
    owner: str = ""
    """The owner of all unpacked entries: `USER`, `USER:GROUP` or `:GROUP`, by name or number."""
    keep_owners: bool = False
    """True to preserve the numeric owners in the archive."""
    mode: str = ""
    """An octal mode for all regular files, instead of those in the archive."""
    keep_modes: bool = False
    """True to preserve the mode of a file that is replaced."""
    parents: bool = False
    """True to create missing parent directories of the destination."""
    fill: bool = False
    """True to write only to an empty, unmounted local volume, and to do so atomically.

    A dry run reads no archive, and reports only whether the volume would be written.
    """
    dry_run: bool = False
    report: bool = False
    """True to report every change."""
    diff: bool = False
    """True to include the contents of small text files in the report."""


class ChangeKind(Enum):
    """The change that unpacking makes to one path."""

    CREATED = "created"
    REPLACED = "replaced"
    ATTRIBUTES = "attributes"


@dataclass(frozen=True, slots=True, kw_only=True)
class FileChange:
    """A path that differs from its entry in the archive."""

    path: str
    kind: ChangeKind
    before: str = ""
    """The file's previous text, if a diff was requested."""
    after: str = ""
