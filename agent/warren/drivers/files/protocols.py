"""Defines the interface of the files that tasks receive."""

from collections.abc import (
    Mapping,
    Sequence,
)
from dataclasses import dataclass, field
from typing import Protocol

from warren.drivers.host.protocols import Mount
from warren.model.identities import KeyAccess, StoredIdentity, TaskIdentity
from warren.model.secrets import FileKey, TaskFile


@dataclass(frozen=True, slots=True, kw_only=True)
class PlacedFile:
    """A file as it appears inside a task."""

    path: str
    """The absolute path in the container."""
    data: bytes = field(repr=False)
    uid: int = 0
    gid: int = 0
    mode: int = 0o400


class TaskFiles(Protocol):
    """Stores secrets and configs on this host, and provides them to tasks as files.

    Secrets and all task-visible files are kept only in memory. DriverError is raised if they would
    end up on disk.
    """

    def kept(self) -> tuple[TaskFile, ...]:
        """Returns the files that an earlier worker process stored. Secrets do not survive
        reboots.
        """

    def keep(self, file: TaskFile) -> None:
        """Stores the file so that it survives a worker restart."""

    def drop(self, key: FileKey) -> None:
        """Deletes a stored file."""

    def place(
        self, task_id: str, files: Sequence[PlacedFile], container: str = ""
    ) -> tuple[Mount, ...]:
        """Writes the files of the task's own container or of a sidecar, and returns their mounts.

        A container that already has the files keeps them, so this can be repeated while it runs.
        """

    def kept_identities(self) -> Mapping[str, StoredIdentity]:
        """Returns the identities that an earlier worker process stored, by task ID."""

    def keep_identity(self, task_id: str, stored: StoredIdentity) -> None:
        """Stores a task's identity, and replaces each container's identity files as a set."""

    def place_identity(
        self, task_id: str, container: str, identity: TaskIdentity, access: KeyAccess | None
    ) -> Mount:
        """Writes a container's identity files, and returns their mount.

        Without `access`, the runtime gives the key to the container's user.
        """

    def remove(self, task_id: str) -> None:
        """Removes all files that were written for the task."""

    def task_ids(self) -> frozenset[str]:
        """Returns the IDs of the tasks that have files."""
