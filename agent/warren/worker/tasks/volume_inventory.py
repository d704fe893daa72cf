"""Finds out which volumes are on this node's disk, and which have held data and are gone.

`VolumeManager` asks before every mount, so that no driver creates such a volume again. The node's
own records count as well as the leader's, which may be late, or impossible during an upgrade.

The files of a driver program's volume are those in its data directory that are named after the
volume. If a program keeps them elsewhere, only that program can tell whether they are gone.
"""

import os
import re
from collections.abc import Collection, Iterable
from contextlib import suppress
from pathlib import Path
from typing import Protocol, runtime_checkable

from warren.core.volumes import volume_data
from warren.drivers.volumes import volume_records
from warren.drivers.volumes.moving import places
from warren.drivers.volumes.volume_records import Evidence, VolumeRecords
from warren.model.tasks import Task
from warren.model.volumes import LOCAL, DataState, Volume, VolumeReport

_ID = re.compile(r"[\w-]+", re.ASCII)
_VISIBLE_DRIVERS = (LOCAL, "loop")
"""The drivers that are known to keep a volume's files where the agent looks for them."""


@runtime_checkable
class DirectoryDriver(Protocol):
    """The driver `local`, or its fake."""

    @property
    def directory(self) -> Path:
        """The directory that contains the volumes."""


class VolumeInventory:
    """Compares the volumes of one node with its disk."""

    def __init__(self, local: object, records: Path) -> None:
        self.root = local.directory if isinstance(local, DirectoryDriver) else None
        self._records = VolumeRecords(records)

    def presume(self, volumes: Iterable[Volume], tasks: Collection[Task], held: set[str]) -> None:
        """Records what an older agent has used. Only the first call after the upgrade counts.

        `held` has the directories that tasks had when that agent exited.
        """
        if not self._records.is_new:
            return
        for volume in volumes:
            was_used = volume.data is DataState.UNKNOWN and volume_data.was_used(volume, tasks)
            if volume.is_local and (was_used or volume.directory in held):
                self._records.put(volume.directory, Evidence.USED)
        self._records.save()

    def has_held_data(self, volume: Volume) -> bool:
        """Returns whether the leader or this node has recorded a use of the volume."""
        return volume.has_held_data or bool(self._records.of(volume.directory))

    def is_missing(self, volume: Volume) -> bool:
        """Returns whether the volume has held data, and its files are gone."""
        was_found = volume.data in (DataState.PRESENT, DataState.MISSING)
        was_found = was_found or self._records.of(volume.directory) >= Evidence.FOUND
        is_visible = volume.spec.driver in _VISIBLE_DRIVERS and self.has_held_data(volume)
        is_expected = volume.is_local and self.root is not None and (was_found or is_visible)
        return is_expected and not self._exists(volume)

    def record_use(self, volume: Volume) -> None:
        """Records a volume that has just been mounted, before anything writes to it."""
        if volume.is_local or volume.traits is not None:
            self._record(volume)
            self._records.save()

    def forget(self, volume: Volume) -> None:
        """Drops the record of a deleted volume."""
        if self._records.of(volume.directory):
            self._records.put(volume.directory, Evidence.NONE)
            self._records.save()

    def list_directories(self) -> set[str]:
        """Returns the volumes on the disk, known or not. Blocks if the file system hangs."""
        if self.root is None:
            return set()
        programs = self.root / "drivers"
        paths = (self.root, *(programs / each for each in _names_in(programs)))
        return {directory for path in paths for directory in _volumes_in(path)}

    def report(
        self, volumes: Collection[Volume], listed: set[str], transferring: tuple[str, ...]
    ) -> VolumeReport:
        """Records the node's own volumes that are there, and returns the report for the leader."""
        own = [each for each in volumes if each.is_local and each.node_id and not each.removing]
        found, missing = listed - {each.directory for each in own}, set()
        remote = (each.directory for each in volumes if not each.is_local)
        mounted = set(filter(self._records.of, remote))
        for volume in own:
            # A program's files may be those of a first mount that is about to fail.
            if (volume.is_directory or self.has_held_data(volume)) and self._exists(volume):
                self._record(volume)
                found.add(volume.directory)
            elif self.is_missing(volume):
                missing.add(volume.directory)
            elif self._records.of(volume.directory):
                mounted.add(volume.directory)
        if found and own:
            self._records.save()
        return VolumeReport(
            found=tuple(sorted(found)),
            mounted=tuple(sorted(mounted)),
            missing=tuple(sorted(missing)),
            transferring=transferring,
        )

    def _record(self, volume: Volume) -> None:
        evidence = Evidence.FOUND if self._exists(volume) else Evidence.USED
        if self.root is not None and volume_records.mark(self.root / volume.directory):
            evidence = Evidence.MARKED
        self._records.put(volume.directory, evidence)

    def _exists(self, volume: Volume) -> bool:
        if self.root is None:
            return False
        if not volume.is_directory:
            return volume.directory in _volumes_in(self.root / "drivers" / volume.spec.driver)
        path = self.root / volume.directory
        with suppress(OSError):
            return (
                not self._records.is_stand_in(path)
                if path.is_dir()
                else places.incoming(path).is_dir()
            )
        return False


def _volumes_in(path: Path) -> set[str]:
    """Returns `<name>.<id>` for each entry that is named so, with or without a suffix."""
    parts = (each.split(".") for each in _names_in(path) if each.isprintable())
    return {
        f"{each[0]}.{each[1]}"
        for each in parts
        if each[0] and len(each) > 1 and _ID.fullmatch(each[1])
    }


def _names_in(path: Path) -> list[str]:
    try:
        return os.listdir(path)  # noqa: PTH208 - this runs every few seconds, and needs no paths
    except OSError:
        return []
