"""Provides the built-in `VolumeDriver` implementations.

    local    <volumes_dir>/<name>.<id>            a directory, created for the first task
    nfs      <mounts_dir>/volumes/<name>.<id>     an NFS export, mounted while a task uses it

The data belongs to the user: only `delete` removes any, and an existing directory is used as is.
`worker/tasks/volumes.py` does not mount a volume that has held data and is missing.
"""

import asyncio
import os
import shutil
from collections.abc import Iterator, Mapping
from pathlib import Path

from warren.drivers.host import fallbacks, threads
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.host.protocols import HostMounts
from warren.drivers.volumes import volume_files, volume_fills
from warren.drivers.volumes.moving import places
from warren.drivers.volumes.protocols import VolumeDriver
from warren.model import nfs
from warren.model.errors import DriverError, InvalidInput
from warren.model.volumes import LOCAL, NFS, Volume, VolumeUsage

_BLOCK = 512
_MOUNT_NFS = (Path("/sbin/mount.nfs"), Path("/usr/sbin/mount.nfs"))


class LocalVolumes:
    """Stores volumes as directories on this host's disk."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory

    @property
    def directory(self) -> Path:
        """The directory that contains the volumes."""
        return self._directory

    async def mount(self, volume: Volume) -> Path:
        path = self._path(volume)
        with as_driver_error(f"create volume {volume.spec.name} in {path}"):
            self._directory.mkdir(mode=0o700, parents=True, exist_ok=True)
            if not path.is_dir():
                places.adopt(path)
            if not path.is_dir():
                self._create(volume, path)
        return path

    def _create(self, volume: Volume, path: Path) -> None:
        """Creates the directory atomically, so that it never exists without its owner and mode."""
        for old in volume.leftovers:
            if not old.is_incoming:  # An empty directory would confirm the move, and delete this.
                raise DriverError(
                    f"{path} is missing; {old.node_name} still has its old copy, "
                    f"{volume.spec.name}.{old.id}"
                )
        new = path.with_name(f".{path.name}.new")
        new.mkdir(mode=0o700, exist_ok=True)
        os.chown(new, volume.spec.uid, volume.spec.gid)
        new.chmod(int(volume.spec.mode, 8))
        new.rename(path)

    async def unmount(self, volume: Volume) -> None:  # noqa: ARG002 - the Protocol's parameter
        return

    async def delete(self, volume: Volume) -> None:
        path = self._path(volume)
        trash = path.with_name(f".{path.name}.deleted")
        with as_driver_error(f"delete volume {volume.spec.name} in {path}"):
            if path.exists() and not trash.exists():
                path.rename(trash)  # A partial deletion cannot be mistaken for the volume.
            if trash.exists():
                await asyncio.to_thread(shutil.rmtree, trash)
            if path.exists():
                await asyncio.to_thread(shutil.rmtree, path)
            await asyncio.to_thread(places.discard, path)
            await asyncio.to_thread(volume_fills.discard, path)
            volume_fills.unmark(path)
            await asyncio.to_thread(volume_files.discard, path)

    async def measure(self, volume: Volume) -> VolumeUsage | None:
        return await measure_directory(volume, self._path(volume))

    def _path(self, volume: Volume) -> Path:
        return self._directory / volume.directory


class NfsVolumes:
    """Mounts NFS exports. The data belongs to the server, so removing a volume deletes none."""

    def __init__(self, directory: Path, mounts: HostMounts) -> None:
        self._directory = directory
        self._mounts = mounts

    async def mount(self, volume: Volume) -> Path:
        try:
            export = nfs.parse(volume.spec.options, "options")
        except InvalidInput as error:
            message = f"cannot mount volume {volume.spec.name}: {error}"
            raise DriverError(message) from error
        path = self._path(volume)
        # An unreachable server is retried on the task's next start.
        await self._mounts.mount(NFS, export.source, path, (*export.options, "retry=0"))
        # An existing mount blocks if its server has gone away. Wait here, not inside the runtime.
        with as_driver_error(f"use volume {volume.spec.name}"):
            await threads.run_detached(os.statvfs, path)
        return path

    async def unmount(self, volume: Volume) -> None:
        await self._mounts.unmount(self._path(volume))

    async def delete(self, volume: Volume) -> None:
        await self.unmount(volume)

    async def measure(self, volume: Volume) -> VolumeUsage | None:  # noqa: ARG002
        """Returns None, because only the NFS server can measure an export reliably."""
        return None

    def _path(self, volume: Volume) -> Path:
        return self._directory / volume.directory


def available_drivers(
    volumes_dir: Path, mounts_dir: Path, mounts: HostMounts
) -> Mapping[str, VolumeDriver]:
    """Returns this host's built-in drivers by name. `nfs` requires mount.nfs to be installed."""
    drivers: dict[str, VolumeDriver] = {LOCAL: LocalVolumes(volumes_dir)}
    if any(path.exists() for path in _MOUNT_NFS):
        drivers[NFS] = NfsVolumes(mounts_dir / "volumes", mounts)
    return drivers


async def measure_directory(volume: Volume, path: Path) -> VolumeUsage | None:
    """Measures a directory in a thread, or returns None if it is missing. Drivers can use this."""
    size = await threads.run_detached(_size, path)
    if size is None:
        return None
    return VolumeUsage(name=volume.spec.name, id=volume.id, path=str(path), size=size)


def _size(path: Path) -> int | None:
    return sum(_sizes(path)) if path.is_dir() else None


def _sizes(directory: Path) -> Iterator[int]:
    """Yields the disk usage of each file, counting hard links once, on this file system only.

    Files that are deleted during the scan are skipped.
    """
    device, seen = directory.stat().st_dev, set[int]()
    waiting = [str(directory)]
    while waiting:
        with (
            fallbacks.on_os_error("volume sizes omit some files"),
            os.scandir(waiting.pop()) as entries,
        ):
            for entry in entries:
                found = entry.stat(follow_symlinks=False)
                if found.st_dev != device or found.st_ino in seen:
                    continue
                if found.st_nlink > 1:
                    seen.add(found.st_ino)
                yield found.st_blocks * _BLOCK
                if entry.is_dir(follow_symlinks=False):
                    waiting.append(entry.path)
