"""Copies a project's host folders into their volumes before any service mounts them.

Nothing records that a volume was populated. A volume is populated if it is empty and no service
uses it, and its node makes the content visible atomically. An interrupted copy therefore leaves an
empty, unused volume, which the next `up` populates. Data is never overwritten.
"""

import os
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from warren.client import Client, copies
from warren.compose.converting import snapshots
from warren.compose.converting.files import GIT, PLACEHOLDERS
from warren.model.copies import CONTENTS, CopyOrder
from warren.model.errors import NotFound, WarrenError
from warren.model.services import ServiceSpec

Progress = Callable[[str, int], None]
"""A callback that receives a volume's name and the number of bytes sent to it so far."""


def populate_volume(
    client: Client, volume: str, folder: str, services: Sequence[ServiceSpec], progress: Progress
) -> None:
    """Populates a volume, placing it on a node that suits the `services` about to be applied."""
    view = client.get_volume(volume, usage=False)
    excluded = _placeholders(folder)
    if view.services or _is_empty(folder, excluded):
        return
    if snapshots.LABEL in view.volume.spec.labels:
        excluded = frozenset({f"{folder}/{GIT}"})
    is_file = os.path.isfile(folder)  # noqa: PTH113 - `Path.is_file` raises without permission
    source, name = (folder, Path(folder).name) if is_file else (f"{folder}/.", CONTENTS)
    remote = copies.Remote(volume=volume, planned=tuple(services))
    order = CopyOrder(
        path="/", name=name, fill=True, follow_link=is_file, keep_owners=not view.volume.spec.uid
    )
    try:
        if _needs_content(client, remote, order):
            copies.upload(
                client,
                source,
                remote,
                order,
                exclude=excluded,
                progress=lambda size: progress(volume, size),
            )
    except WarrenError as error:
        raise type(error)(f"cannot fill volume {volume} from {folder}: {error}") from error


def _needs_content(client: Client, remote: copies.Remote, order: CopyOrder) -> bool:
    """Asks the node whether the volume is empty. If it is not, the folder need not be readable."""
    try:
        return not copies.send(client, iter(()), remote, replace(order, dry_run=True)).skipped
    except NotFound:  # The volume is not on a node yet.
        return True


def _placeholders(folder: str) -> frozenset[str]:
    """Returns the placeholder files, such as `.gitkeep`, if the folder has no other files.

    They are not copied, because PostgreSQL refuses to initialize a directory that is not empty.
    """
    found = set()
    for path in _files(folder):
        if path.name not in PLACEHOLDERS:
            return frozenset()
        found.add(str(path))
    return frozenset(found)


def _files(folder: str) -> Iterator[Path]:
    for directory, _, files in os.walk(folder):
        yield from (Path(directory, name) for name in files)


def _is_empty(folder: str, excluded: frozenset[str]) -> bool:
    try:
        return all(str(path) in excluded for path in Path(folder).iterdir())
    except OSError:  # The copy reports the error if the folder is needed.
        return False
