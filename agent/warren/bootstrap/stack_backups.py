"""Completes, verifies and prunes the backups of stacks on the control node.

    shop-20260601T120000Z.stack/
        manifest.json                      the volumes, with their settings and checksums
        shop-db-20260601T120003Z.volume    an ordinary volume backup (volume_backups.py)

The directory is filled under a hidden name that ends in `.partial`. It gets its manifest and its
name only when every volume is in it, so a backup that has this name is complete.
"""

import json
import shutil
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from urllib.parse import quote

from warren import files
from warren.bootstrap import backups, volume_backups
from warren.model import manifest as manifests
from warren.model.errors import InvalidInput, NotFound, WarrenError
from warren.model.volumes import VolumeSpec

SUFFIX = ".stack"
MANIFEST = "manifest.json"
_PARTIAL = ".partial"
_FORMAT = 1
_ANY_TIME = f"{'[0-9]' * 8}T{'[0-9]' * 6}Z"


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedVolume:
    """A volume in a stack backup."""

    spec: VolumeSpec
    """The settings to create it with. `node` is the node that had the data."""
    file: str
    sha256: str


@dataclass(frozen=True, slots=True, kw_only=True)
class StackManifest:
    """The table of contents of a stack backup. It is not encrypted."""

    stack: str
    cluster_id: str
    created_at: datetime
    volumes: tuple[SavedVolume, ...]


def path_for(directory: Path, stack: str, now: datetime) -> Path:
    """Returns the path of a new backup."""
    return directory / f"{quote(stack, safe='')}-{now:%Y%m%dT%H%M%SZ}{SUFFIX}"


def partial(path: Path) -> Path:
    """Returns the name that the backup has while it is written or deleted."""
    return path.with_name(f".{path.name}{_PARTIAL}")


def begin(path: Path) -> None:
    """Creates the partial backup."""
    try:
        partial(path).mkdir(mode=0o700)
    except OSError as error:
        message = f"cannot write to the directory: {error.strerror}"
        raise InvalidInput(message, path=str(path.parent)) from error


def complete(path: Path, manifest: StackManifest) -> None:
    """Turns the partial backup, which has the manifest's files, into a complete one."""
    data = {
        "format": _FORMAT,
        "stack": manifest.stack,
        "cluster_id": manifest.cluster_id,
        "created_at": manifest.created_at.isoformat(),
        "volumes": [
            {"spec": manifests.to_dict(each.spec), "file": each.file, "sha256": each.sha256}
            for each in manifest.volumes
        ],
    }
    backups.write(partial(path) / MANIFEST, iter((json.dumps(data, indent=2).encode(),)))
    try:
        partial(path).rename(path)
    except OSError as error:
        raise InvalidInput(f"cannot write the backup: {error.strerror}", path=str(path)) from error
    files.sync_directory(path.parent)


def discard(path: Path) -> None:
    """Deletes the partial backup, if there is one."""
    shutil.rmtree(partial(path), ignore_errors=True)


def prunable(directory: Path, cluster_id: str, stack: str, keep: int) -> tuple[Path, ...]:
    """Returns all but the newest `keep` backups of a stack in a directory, oldest first."""
    found = [path for each, path in _backups(directory, stack) if each.cluster_id == cluster_id]
    return tuple(found[: max(0, len(found) - keep)])


def prune(path: Path, stack: str, outdated: tuple[Path, ...]) -> None:
    """Deletes what the complete backup `path` replaces, including what killed runs have left."""
    for each in outdated:
        each.rename(partial(each))
        discard(each)
    for each in path.parent.glob(f".{quote(stack, safe='')}-{_ANY_TIME}{SUFFIX}{_PARTIAL}"):
        if each.name < partial(path).name:
            shutil.rmtree(each, ignore_errors=True)


def check(path: Path, stack: str) -> StackManifest:
    """Verifies that a backup of `stack` has exactly the files that it was made with.

    Raises NotFound or InvalidInput otherwise.
    """
    if not path.exists():
        raise NotFound(f"backup {path} not found")
    if not (path / MANIFEST).exists():
        newest = [f": the newest one in it is {each}" for _, each in _backups(path, stack)][-1:]
        hint = "".join(newest) or f": specify a directory whose name ends in {SUFFIX}"
        raise InvalidInput(f"is not a complete backup of a stack{hint}", path=str(path))
    manifest = _read(path)
    if manifest.stack != stack:
        raise InvalidInput(f"is a backup of stack {manifest.stack}, not of {stack}", path=str(path))
    for each in manifest.volumes:
        found = volume_backups.check(path / each.file)
        if (found.head.volume, found.sha256) != (each.spec.name, each.sha256):
            raise InvalidInput("belongs to another backup", path=str(found.path))
    return manifest


def _backups(directory: Path, stack: str) -> Iterator[tuple[StackManifest, Path]]:
    """Yields the stack's backups, oldest first. Whatever has no valid manifest is ignored."""
    found = []
    for path in directory.glob(f"*{SUFFIX}"):
        try:
            manifest = _read(path)
        except WarrenError:
            continue
        if manifest.stack == stack and not path.is_symlink():
            found.append((manifest, path))
    yield from sorted(found, key=lambda each: (each[0].created_at, each[1]))


def _read(path: Path) -> StackManifest:
    name = str(path / MANIFEST)
    try:
        with backups.open_file(path / MANIFEST) as file:
            data = json.load(file)
        if data["format"] != _FORMAT:
            raise InvalidInput(f"has format {data['format']}: upgrade Warren", path=name)
        volumes = tuple(
            SavedVolume(
                spec=manifests.parse_volume(each["spec"])[0],
                file=Path(each["file"]).name,
                sha256=each["sha256"],
            )
            for each in data["volumes"]
        )
        return StackManifest(
            stack=data["stack"],
            cluster_id=data["cluster_id"],
            created_at=datetime.fromisoformat(data["created_at"]).astimezone(UTC),
            volumes=volumes,
        )
    except (LookupError, TypeError, ValueError):
        raise InvalidInput("is corrupt: use another copy of the backup", path=name) from None
