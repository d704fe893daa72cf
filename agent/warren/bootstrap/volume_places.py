"""The temporary paths on a node that a volume backup or restore uses, and their cleanup.

    <state_dir>/volume-transfers/<name>    the spool that an archive passes through
    <volumes_dir>/.<name>.<id>.restored    the unpacked data; after the swap, the old data
    <volumes_dir>/.<name>.<id>.*.staged    the unpacked data, while other volumes are unpacked
    <volumes_dir>/.<name>.<id>.leaving     the same directory while it is being deleted

The Ansible modules use these through volume_transfers.py. The agent calls `remove_leftovers` when
it starts: after a power loss during a restore, a host has either the old or the new volume, and
possibly one of these directories. Volume names never begin with a dot, so this never removes a
volume.
"""

import hashlib
import os
import shutil
from collections.abc import Iterator
from pathlib import Path

from warren.bootstrap.volume_spool import Spool
from warren.config import Config
from warren.model.errors import FailedPrecondition


def spool_of(config: Config, volume: str) -> Spool:
    """Returns the spool for a volume's archive."""
    return Spool(_spools(config) / volume)


def active_transfers(config: Config) -> tuple[str, ...]:
    """Returns the names of the volumes that are being backed up or restored."""
    names = sorted(set(_volumes_with_spools(config)))
    return tuple(name for name in names if spool_of(config, name).is_active())


def beside(directory: Path) -> Path:
    """Returns the directory that a volume is unpacked into, on the same file system."""
    return directory.with_name(f".{directory.name}.restored")


def staged(directory: Path, source: str) -> Path:
    """Returns the directory in which the data from the archive `source` waits for the swap."""
    digest = hashlib.sha256(os.fsencode(source)).hexdigest()[:12]
    return directory.with_name(f".{directory.name}.{digest}.staged")


def remove_leftovers(config: Config) -> tuple[Path, ...]:
    """Removes the leftovers of interrupted transfers whose process has exited.

    Returns the volume directories that were removed. Raises OSError if one cannot be removed.
    """
    removed: list[Path] = []
    for name in sorted({*_volumes_with_parts(config), *_volumes_with_spools(config)}):
        spool = spool_of(config, name)
        try:
            lock = spool.begin()
        except FailedPrecondition:
            continue  # The transfer is still running.
        try:
            for part in _parts(config, name):
                remove_part(part)
                removed.append(part)
        finally:
            os.close(lock)
            spool.remove()
    return tuple(removed)


def remove_part(part: Path) -> None:
    """Renames a directory, then deletes it.

    A concurrent restore that is about to swap it in therefore gets either the complete directory or
    nothing, never a partly deleted one.
    """
    leaving = part.with_suffix(".leaving")
    if part != leaving:
        shutil.rmtree(leaving, ignore_errors=True)
        part.rename(leaving)
    shutil.rmtree(leaving)


def _parts(config: Config, name: str) -> Iterator[Path]:
    for suffix in ("leaving", "restored", "staged"):
        yield from sorted(config.volumes_dir.glob(f".{name}.*.{suffix}"))


def _volumes_with_parts(config: Config) -> Iterator[str]:
    return (part.name.split(".")[1] for part in _parts(config, "*"))


def _volumes_with_spools(config: Config) -> Iterator[str]:
    return (path.stem for path in _spools(config).glob("*"))


def _spools(config: Config) -> Path:
    return config.state_dir / "volume-transfers"
