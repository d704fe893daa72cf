"""Copies files and directories between this machine and a task or a volume.

The archive is streamed over the same kind of connection as a command's input and output. Used by
`warren cp`, the module warren_copy, and `compose up`.
"""

import io
import json
import os
import posixpath
from collections.abc import Callable, Collection, Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass, replace
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from warren.api import convert, warren_pb2
from warren.client.commands import RunningCommand
from warren.copying import accounts, archives, packing, roots, unpacking
from warren.model.accesses import DEPLOYER_VERSION
from warren.model.copies import NOT_EMPTY, ChangeKind, CopyOrder, FileChange
from warren.model.errors import InvalidInput
from warren.model.services import ServiceSpec

if TYPE_CHECKING:
    from warren.client import Client

Progress = Callable[[int], None]
"""A callback that receives the number of bytes transferred so far."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Remote:
    """A task or a volume."""

    task: str = ""
    volume: str = ""
    node: str = ""
    """The node on which to place a volume that has none yet. By default the leader chooses."""
    planned: tuple[ServiceSpec, ...] = ()
    """The services that will be applied after the copy. The leader picks a node that suits them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CopyResult:
    """The result of a copy."""

    task_id: str
    """The ID of the task, or empty for a volume."""
    changes: tuple[FileChange, ...] = ()
    """The changed files. This is empty unless the order requests a report."""
    skipped: bool = False
    """True if nothing was copied because the volume to populate was already in use."""


def upload(
    client: "Client",
    source: str,
    remote: Remote,
    order: CopyOrder,
    *,
    exclude: Collection[str] = (),
    progress: Progress = lambda _: None,
) -> CopyResult:
    """Copies a local path to `order.path`. `exclude` holds absolute paths that are left out."""
    local_order = CopyOrder(path=_absolute(source), name=order.name, follow_link=order.follow_link)
    with roots.open_root("/") as root:
        chunks = packing.pack(root, local_order, exclude=exclude)
        return send(client, chunks, remote, order, progress=progress)


def send(
    client: "Client",
    archive: Iterator[bytes],
    remote: Remote,
    order: CopyOrder,
    *,
    progress: Progress = lambda _: None,
) -> CopyResult:
    """Unpacks a tar archive at `order.path`."""
    if order.dry_run and order.report and _is_unused_volume(client, remote):
        return _plan_for_empty_directory(archive, order)
    first = next(archive, b"")  # A missing source is reported before a volume is pinned to a node.
    running = _start(client, remote, replace(order, unpack=True))
    with ThreadPoolExecutor(1, "copy") as thread, closing(running):
        response = thread.submit(lambda: b"".join(part.data for part in running))
        for chunk in _with_progress(first, archive, progress):
            if not running.write(chunk):
                break
        running.end_input()
        lines = response.result().splitlines()
    found = map(json.loads, lines)
    changes = (FileChange(**{**each, "kind": ChangeKind(each["kind"])}) for each in found)
    skipped = running.exit_code == NOT_EMPTY
    return CopyResult(task_id=running.task_id, changes=tuple(changes), skipped=skipped)


def download(
    client: "Client",
    remote: Remote,
    source: str,
    order: CopyOrder,
    *,
    progress: Progress = lambda _: None,
) -> CopyResult:
    """Copies a remote path to `order.path` on this machine."""
    remote_order = CopyOrder(path=source, name=order.name, follow_link=order.follow_link)
    changes: list[FileChange] = []
    with roots.open_root("/") as root, closing(_start(client, remote, remote_order)) as running:
        owners = unpacking.Owners(requested=accounts.owner(root, order.owner))
        parts = (part.data for part in running)
        chunks = _with_progress(next(parts, b""), parts, progress)
        archive = io.BufferedReader(archives.ChunkReader(chunks))
        local_order = replace(order, path=_absolute(order.path))
        report = changes.append if order.report else lambda _: None
        unpacking.unpack(root, local_order, archive, owners, report)
        archive.read()  # The stream ends with the node's final status.
    return CopyResult(task_id=running.task_id, changes=tuple(changes))


def receive(client: "Client", remote: Remote, order: CopyOrder) -> Generator[bytes, None, None]:
    """Yields `order.path` as a tar archive."""
    with closing(_start(client, remote, order)) as running:
        for part in running:
            yield part.data


def is_directory(client: "Client", remote: Remote, path: str) -> bool:
    """Returns True if the remote path is a directory or a symbolic link to one."""
    order = CopyOrder(path=path, name="top", follow_link=True)
    with closing(receive(client, remote, order)) as chunks:
        member, _ = next(archives.members(io.BufferedReader(archives.ChunkReader(chunks))))
        return member.isdir()


def _is_unused_volume(client: "Client", remote: Remote) -> bool:
    """Returns True for a local volume that has no node yet. A dry run must not place it."""
    if not remote.volume:
        return False
    volume = client.get_volume(remote.volume, usage=False).volume
    return volume.is_local and not volume.node_id


def _plan_for_empty_directory(archive: Iterator[bytes], order: CopyOrder) -> CopyResult:
    changes: list[FileChange] = []
    with TemporaryDirectory() as empty, roots.open_root(empty) as root:
        source = io.BufferedReader(archives.ChunkReader(archive))
        unpacking.unpack(root, order, source, unpacking.Owners(), changes.append)
    return CopyResult(task_id="", changes=tuple(changes))


def _start(client: "Client", remote: Remote, order: CopyOrder) -> RunningCommand:
    for text in (order.path, order.name):
        if roots.printable(text) != text:
            message = f"{roots.printable(text)} is not UTF-8: copy the directory that contains it"
            raise InvalidInput(message)
    copy = warren_pb2.CopyStart(
        order=convert.to_message(order),
        volume=remote.volume,
        node=remote.node,
        planned=map(convert.to_message, remote.planned),
    )
    start = warren_pb2.ExecStart(task=remote.task, input=order.unpack, copy=copy)
    is_fill = order.fill and client.get_cluster().commands_version >= DEPLOYER_VERSION
    return client.open_stream("FillVolume" if is_fill else "Copy", start)


def _absolute(path: str) -> str:
    """Makes a path absolute. Unlike `abspath`, keeps the significant `..`, `/` and `/.` endings."""
    return path if path.startswith("/") else posixpath.join(os.getcwd(), path)  # noqa: PTH109


def _with_progress(first: bytes, rest: Iterator[bytes], progress: Progress) -> Iterator[bytes]:
    total, chunk = 0, first
    while chunk:
        yield chunk
        total += len(chunk)
        progress(total)
        chunk = next(rest, b"")
