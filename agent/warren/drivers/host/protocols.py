"""Defines the interface of the host's mounts."""

from collections.abc import (
    Sequence,
)
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol


@dataclass(frozen=True, slots=True, kw_only=True)
class Mount:
    """A host file or directory that is mounted into a container."""

    source: Path
    target: str
    read_only: bool = True
    from_image: bool = False
    """True if an empty directory is first populated with the image's contents at `target`."""
    private_key: str = ""
    """The name of a file in the directory that the runtime gives to the container's user."""


class HostMounts(Protocol):
    """Mounts file systems on this host, where the container runtime can see them."""

    async def mount(self, kind: str, source: str, target: Path, options: Sequence[str]) -> None:
        """Mounts the file system at `target`. An existing mount there is left unchanged."""

    async def unmount(self, target: Path) -> None:
        """Unmounts `target` and removes the directory."""
