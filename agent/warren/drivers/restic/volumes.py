"""Puts restored data in the place of a volume's. Every function can be repeated after a crash.

A plain directory is restored next to the volume, as the incoming copy of a new ID. Any other volume
is restored inside itself, because only its driver knows what lies outside:

    .warren-restore.<run>.part    the data while restic writes it
    .warren-restore.<run>.new     the complete and verified data
    .warren-restore.<run>.old     the replaced files, until they are deleted
    .warren-restore.<run>.rest    the new data, once all old files are out of the way
"""

import os
import shutil
from pathlib import Path

from warren.drivers.restic.repository import Repository
from warren.drivers.volumes.moving import places
from warren.files import sync_file_system
from warren.model.backups import Snapshot
from warren.model.errors import DriverError, FailedPrecondition

WORK = ".warren-restore.*"
"""The pattern of these names. Backups leave them out."""


def inside(volume: Path, run_id: str, stage: str) -> Path:
    """Returns the directory for a stage of a restore inside a volume."""
    return volume / WORK.replace("*", f"{run_id}.{stage}")


def fetch(repository: Repository, snapshot: Snapshot, part: Path, complete: Path) -> None:
    """Restores a snapshot in `part`, and renames it to `complete` when it is on the disk."""
    if complete.exists():
        return
    discard(part)
    try:
        places.require_space(part.parent, snapshot.size, 0)
    except DriverError as error:
        raise DriverError(f"cannot restore in {part.parent}: {error.message}") from error
    part.mkdir(mode=0o700)
    try:
        restored = repository.restore(snapshot.id, part)
        sync_file_system(part)
        restored.rename(complete)
        sync_file_system(part)
    finally:
        discard(part)


def replace(volume: Path, run_id: str) -> None:
    """Replaces the files of a volume that no task uses with those that were fetched into it."""
    new, old, rest = (inside(volume, run_id, stage) for stage in ("new", "old", "rest"))
    if new.exists():
        old.mkdir(mode=0o700, exist_ok=True)
        for entry in set(volume.iterdir()) - {new, old}:
            entry.rename(old / entry.name)
        new.rename(rest)
    elif not old.exists():
        raise FailedPrecondition("the restored data is gone from the volume")
    if rest.exists():
        owner = rest.stat()
        os.chown(volume, owner.st_uid, owner.st_gid)
        shutil.copystat(rest, volume)
        for entry in list(rest.iterdir()):
            entry.rename(volume / entry.name)
        rest.rmdir()
    sync_file_system(volume)
    discard(old)


def discard(directory: Path) -> None:
    """Deletes a working directory of a restore, if it exists."""
    if directory.exists():
        shutil.rmtree(directory)
