"""Copies the host folders of a project into their volumes, before any service mounts them.

There is no record of a fill. A volume is filled if no service uses it and it is empty, and its node
makes the whole content visible in one step. So an interrupted fill leaves an empty volume without
services, which the next `up` fills, and data is never overwritten.
"""

import os
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from warren.client import Client, copies
from warren.compose.converting.files import PLACEHOLDERS
from warren.model.copies import CONTENTS, CopyOrder
from warren.model.errors import NotFound, WarrenError
from warren.model.services import ServiceSpec

Progress = Callable[[str, int], None]
"""Is called with the name of a volume and the number of bytes that were sent to it so far."""


def fill(
    client: Client, volume: str, folder: str, services: Sequence[ServiceSpec], progress: Progress
) -> None:
    """`services` are about to be applied. The volume is placed on a node that suits them."""
    view = client.get_volume(volume, usage=False)
    left_out = _placeholders(folder)
    if view.services or _is_empty(folder, left_out):
        return
    remote = copies.Remote(volume=volume, planned=tuple(services))
    order = CopyOrder(path="/", name=CONTENTS, fill=True, keep_owners=not view.volume.spec.uid)
    try:
        if _needs_fill(client, remote, order):
            copies.upload(
                client,
                f"{folder}/.",
                remote,
                order,
                exclude=left_out,
                progress=lambda size: progress(volume, size),
            )
    except WarrenError as error:
        raise type(error)(f"cannot fill volume {volume} from {folder}: {error}") from error


def _needs_fill(client: Client, remote: copies.Remote, order: CopyOrder) -> bool:
    """The node is asked first, because the folder need not be readable if the volume has data."""
    try:
        return not copies.send(client, iter(()), remote, replace(order, dry_run=True)).skipped
    except NotFound:  # The volume is not on a node yet.
        return True


def _placeholders(folder: str) -> frozenset[str]:
    """Files such as `.gitkeep`, if the folder has no others. PostgreSQL would refuse to start."""
    found = set()
    for path in _files(folder):
        if path.name not in PLACEHOLDERS:
            return frozenset()
        found.add(str(path))
    return frozenset(found)


def _files(folder: str) -> Iterator[Path]:
    for directory, _, files in os.walk(folder):
        yield from (Path(directory, name) for name in files)


def _is_empty(folder: str, left_out: frozenset[str]) -> bool:
    try:
        return all(str(path) in left_out for path in Path(folder).iterdir())
    except OSError:  # The copy reports it, if the folder is needed.
        return False
