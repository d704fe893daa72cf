"""Provides fakes of `VolumeDriver` and `HostMounts` that pass the contract tests."""

import shutil
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.volumes.protocols import MountDrivers, VolumeDriver
from warren.model.volumes import LOCAL, Volume, VolumeUsage


class FakeVolumes:
    """Stores volumes under a test directory, so that the test can write to them."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.mounted: set[str] = set()
        """The directory names of the mounted volumes."""

    @property
    def directory(self) -> Path:
        """The directory that contains the volumes."""
        return self._directory

    async def mount(self, volume: Volume) -> Path:
        path = self._directory / volume.directory
        path.mkdir(parents=True, exist_ok=True)
        self.mounted.add(volume.directory)
        return path

    async def unmount(self, volume: Volume) -> None:
        self.mounted.discard(volume.directory)

    async def delete(self, volume: Volume) -> None:
        path = self._directory / volume.directory
        if path.exists():
            shutil.rmtree(path)
        self.mounted.discard(volume.directory)

    async def measure(self, volume: Volume) -> VolumeUsage | None:
        path = self._directory / volume.directory
        if not path.exists():
            return None
        size = sum(each.stat().st_size for each in path.rglob("*"))
        return VolumeUsage(name=volume.spec.name, id=volume.id, path=str(path), size=size)


class FakeMounts:
    """Records what is mounted at each path, with its options."""

    def __init__(self) -> None:
        self.mounted: dict[Path, tuple[str, str, tuple[str, ...]]] = {}
        self._covered: dict[Path, frozenset[str]] = {}
        """The entries that each mount point had before the mount. They survive the unmount."""

    async def mount(self, kind: str, source: str, target: Path, options: Sequence[str]) -> None:
        if target in self.mounted:
            return
        _create_directory(target)
        self.mounted[target] = (kind, source, tuple(options))
        self._covered[target] = _names_in(target)
        if kind == "overlay":
            _copy_layers(options, target)

    async def unmount(self, target: Path) -> None:
        if self.mounted.pop(target, None) is not None:
            _remove_all_but(self._covered.pop(target), target)
        _remove_if_empty(target)


def _create_directory(target: Path) -> None:
    with as_driver_error(f"create {target}"):
        target.mkdir(parents=True, exist_ok=True)


def _names_in(directory: Path) -> frozenset[str]:
    return frozenset(path.name for path in directory.iterdir())


def _copy_layers(options: Sequence[str], target: Path) -> None:
    """Copies the overlay's layers bottom up. `lowerdir` lists the topmost layer first."""
    layers = next(each for each in options if each.startswith("lowerdir="))
    for layer in reversed(layers.removeprefix("lowerdir=").split(":")):
        shutil.copytree(layer, target, symlinks=True, dirs_exist_ok=True)


def _remove_all_but(names: frozenset[str], directory: Path) -> None:
    for path in (directory / name for name in _names_in(directory) - names):
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path)
        else:
            path.unlink()


def _remove_if_empty(target: Path) -> None:
    with suppress(OSError):
        target.rmdir()


def fake_mount_drivers(directory: Path, *, bind_paths: tuple[str, ...] = ()) -> MountDrivers:
    """Returns fakes for all of a worker's mount drivers."""
    drivers: dict[str, VolumeDriver] = {LOCAL: FakeVolumes(directory / "volumes")}
    return MountDrivers(
        volumes=drivers,
        mounts=FakeMounts(),
        mounts_dir=directory / "mounts",
        bind_paths=bind_paths,
    )
