"""Populates an empty volume with the image's files at its mount point, as Docker does.

It runs between container creation and start, when containerd has the image's layers and nothing
uses them yet. The files are copied next to the volume and then moved into it, so that a partial
copy is not mistaken for a complete one. With a runtime that lacks containerd's API, volumes stay
empty.
"""

import asyncio
import os
import shutil
import stat
from collections.abc import Sequence
from datetime import timedelta
from pathlib import Path

import grpc

from warren.drivers.host import fallbacks, transient_units
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.host.protocols import HostMounts, Mount
from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime.containerd_calls import invoke
from warren.model.errors import DriverError

_COPY_TIMEOUT = timedelta(minutes=10)
_LINKS_MAX = 40


class VolumePopulator:
    """Populates one volume at a time. Use one per host. Images are mounted at `directory`."""

    def __init__(self, mounts: HostMounts, directory: Path) -> None:
        self._mounts = mounts
        self._directory = directory
        self._filling = asyncio.Lock()

    async def fill(
        self, channel: grpc.aio.Channel, container_id: str, mounts: Sequence[Mount]
    ) -> None:
        """Populates the empty volumes among the mounts. Raises DriverError if the copy fails."""
        if not any(_needs_populating(mount) for mount in mounts):
            return
        async with self._filling:
            empty = [mount for mount in mounts if _needs_populating(mount)]
            layers = await layers_of_container(channel, container_id) if empty else ()
            # The worker's unit hides the layers if containerd stores them below /home.
            if len(layers) == 1 and os.access(layers[0], os.F_OK):
                await _copy_all(Path(layers[0]), empty)
            elif layers:
                await self._copy_mounted(layers, empty)

    async def _copy_mounted(self, layers: Sequence[str], empty: Sequence[Mount]) -> None:
        kind, source, option = "overlay", "overlay", f"lowerdir={':'.join(layers)}"
        if len(layers) == 1:  # A read-only overlay needs two layers.
            kind, source, option = "none", layers[0], "bind"
        await self._mounts.unmount(self._directory)  # A killed agent may have left it mounted.
        try:
            await self._mounts.mount(kind, source, self._directory, (option,))
            await _copy_all(self._directory, empty)
        finally:
            await self._mounts.unmount(self._directory)


def _needs_populating(mount: Mount) -> bool:
    return mount.from_image and mount.source.is_dir() and not any(mount.source.iterdir())


async def layers_of_container(channel: grpc.aio.Channel, container_id: str) -> Sequence[str]:
    """Returns the image's layer directories, topmost first."""
    try:
        found = await snapshot_mounts(channel, container_id)
    except grpc.aio.AioRpcError as error:
        if error.code() is not grpc.StatusCode.UNIMPLEMENTED:
            raise
        fallbacks.report("new volumes start empty", "the container runtime does not expose layers")
        return ()
    return [
        layer for mount in found for layer in layers_of(mount.type, mount.source, mount.options)
    ]


async def snapshot_mounts(
    channel: grpc.aio.Channel, container_id: str
) -> Sequence[own.SnapshotMount]:
    """Returns the mounts that make up the container's root file system. Raises gRPC errors."""
    request = own.GetContainerRequest(id=container_id)
    response = await invoke(channel, "containers.v1.Containers/Get", request)
    container = own.GetContainerResponse.FromString(response).container
    key = own.SnapshotRequest(
        snapshotter=container.snapshotter, key=container.snapshot_key or container_id
    )
    response = await invoke(channel, "snapshots.v1.Snapshots/Mounts", key)
    return own.SnapshotMounts.FromString(response).mounts


def layers_of(kind: str, source: str, options: Sequence[str]) -> Sequence[str]:
    """Returns the layers of one snapshot mount, without an overlay's writable layer."""
    if kind == "overlay":
        lower = next((each for each in options if each.startswith("lowerdir=")), "lowerdir=")
        return [layer for layer in lower.removeprefix("lowerdir=").split(":") if layer]
    return [source] if kind == "bind" else []


# ------------------------------------------------------------------ copying


async def _copy_all(root: Path, empty: Sequence[Mount]) -> None:
    for mount in empty:
        source = resolve_in_root(root, mount.target)
        if source.is_dir():
            await copy(source, mount.source)


def resolve_in_root(root: Path, path: str) -> Path:
    """Resolves a path inside the image, so that symlinks cannot escape `root`."""
    found, rest = root, [part for part in path.split("/") if part]
    links = 0
    while rest:
        part = rest.pop(0)
        if part == "..":
            found = found if found == root else found.parent
            continue
        step = found / part
        if not step.is_symlink():
            found = step
            continue
        links += 1
        if links > _LINKS_MAX:
            raise DriverError(f"{path} in the image has too many levels of symbolic links")
        target = str(step.readlink())
        found = root if target.startswith("/") else found
        rest = [each for each in target.split("/") if each not in ("", ".")] + rest
    return found


async def copy(source: Path, volume: Path) -> None:
    """Copies a directory's contents, owner and mode into the volume."""
    new = volume.with_name(f".{volume.name}.filling")
    with as_driver_error(f"populate {volume}"):
        await asyncio.to_thread(_remove, new)
        await _run(volume, "cp", "--archive", "--", str(source), str(new))
        mode = await asyncio.to_thread(_move, new, volume)
        if mode & (stat.S_ISUID | stat.S_ISGID):
            await _run(volume, "chmod", f"{mode:o}", str(volume))
        else:
            await asyncio.to_thread(volume.chmod, mode)


async def _run(volume: Path, *command: str) -> None:
    sandbox = transient_units.for_volumes(volume.parent)
    program = transient_units.Program(command=command, deadline=_COPY_TIMEOUT, sandbox=sandbox)
    failure = f"cannot copy the image's files into {volume}"
    try:
        done = await transient_units.run(program)
    except DriverError as error:
        raise DriverError(f"{failure}: {error}") from error
    if done.code:
        raise DriverError(f"{failure}: {done.reason}")


def _remove(path: Path) -> None:
    """Removes the remains of an interrupted copy."""
    if path.exists():
        shutil.rmtree(path)


def _move(new: Path, volume: Path) -> int:
    """Moves the files and sets the owner. Returns the mode that the volume should have."""
    status = new.stat()
    new.chmod(0o700)
    for entry in list(new.iterdir()):
        entry.rename(volume / entry.name)
    new.rmdir()
    os.chown(volume, status.st_uid, status.st_gid)
    return stat.S_IMODE(status.st_mode)
