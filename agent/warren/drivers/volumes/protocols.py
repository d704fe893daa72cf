"""Defines the interface of volume drivers."""

from collections.abc import (
    Callable,
    Mapping,
)
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from warren.drivers.host.protocols import HostMounts
from warren.model.volume_drivers import DriverStatus
from warren.model.volumes import Volume, VolumeUsage


class VolumeDriver(Protocol):
    """Manages volumes of one kind on this host. Raises DriverError.

    A third-party driver is a class registered in the entry point group `warren.volume_drivers`. It
    is constructed with the directory under which it may store volumes, and must pass the tests in
    `warren.testing.volume_contract`.
    """

    async def mount(self, volume: Volume) -> Path:
        """Creates the volume if necessary, mounts it, and returns its directory.

        Existing contents, owner and mode are preserved.
        """

    async def unmount(self, volume: Volume) -> None:
        """Releases the volume once no task on this host uses it. Its contents are preserved."""

    async def delete(self, volume: Volume) -> None:
        """Permanently deletes whatever data the driver owns. Called only after a user's removal."""

    async def measure(self, volume: Volume) -> VolumeUsage | None:
        """Returns the volume's usage, or None if it does not exist on this host."""


class CustomVolumeDrivers(Protocol):
    """The volume drivers that the host's owner has installed, which may change at any time."""

    @property
    def statuses(self) -> tuple[DriverStatus, ...]:
        """The state of each driver, sorted by name."""

    async def driver_for(self, volume: Volume) -> VolumeDriver:
        """Returns the volume's driver. Raises DriverError with the reason why it is unusable."""

    async def run(self, changed: Callable[[], None]) -> None:
        """Loads the drivers until canceled, and calls `changed` after `statuses` has changed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MountDrivers:
    """The drivers and settings that provide mounts to tasks on this host."""

    volumes: Mapping[str, VolumeDriver]
    """The volume drivers by name."""
    mounts: HostMounts
    mounts_dir: Path
    """The directory where the tasks' tmpfs volumes are mounted."""
    bind_paths: tuple[str, ...] = ()
    """The host paths, with their subdirectories, that the operator allows tasks to bind-mount."""
    custom: CustomVolumeDrivers | None = None
    """The drivers that are not in `volumes`."""
