"""Controls the directories that containerd creates for the volumes that an image declares.

containerd mounts such a directory unless the container has a mount at exactly the same path, and
deletes it with the container. Below one of the task's own mounts, it would hide that mount, so it
is removed from the container's OCI spec. This works with any version and configuration of
containerd, and does not change containers that already exist.
"""

import json
import logging
from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import PurePosixPath
from typing import Any

import grpc

from warren.drivers.host import threads
from warren.drivers.runtime import oci_specs
from warren.drivers.runtime.containerd_calls import ignoring
from warren.drivers.runtime.protocols import StartRequest
from warren.drivers.volumes import directory_moves
from warren.model import image_volumes
from warren.model.errors import DriverError
from warren.model.instances import Instance

log = logging.getLogger(__name__)

_Directories = tuple[tuple[str, str], ...]


class ImageVolumes:
    """Finds and redirects the image volumes of one host's containers."""

    def __init__(self) -> None:
        self._known: dict[str, _Directories] = {}
        """The directories of each started container, by its ID. They never change."""

    async def redirect(
        self, channel: grpc.aio.Channel, container_id: str, order: StartRequest
    ) -> None:
        """Makes a created container store the volumes below its mounts in those mounts.

        A directory that the mount lacks gets the image's files, owner and mode, as on Docker.
        """
        sources = {each.target: each.source for each in order.mounts}
        redirected = []
        for path, directory in await _read(channel, container_id) if sources else ():
            mount = image_volumes.storing_mount(order.task.template.mounts, path)
            if mount is not None and mount.target in sources:
                redirected.append(directory)
                if below := path.removeprefix(mount.target).lstrip("/"):
                    await _populate(directory, str(sources[mount.target]), below)
        if redirected:
            await oci_specs.update(channel, container_id, lambda spec: _without(spec, redirected))

    async def annotated(self, channel: grpc.aio.Channel, instance: Instance) -> Instance:
        """Returns the instance with its image volumes, if its container has been started."""
        container_id = instance.container_id
        if instance.started_at is None:
            return instance
        if container_id not in self._known:
            self._known[container_id] = await _read(channel, container_id)
        found = self._known[container_id]
        return replace(instance, image_volumes=found) if found else instance

    def retain(self, instances: Iterable[Instance]) -> None:
        """Evicts all other containers from the cache."""
        for container_id in self._known.keys() - {each.container_id for each in instances}:
            del self._known[container_id]


async def _read(channel: grpc.aio.Channel, container_id: str) -> _Directories:
    """Returns the paths and their directories, outer paths first. Only containerd has any."""
    with ignoring(grpc.StatusCode.UNIMPLEMENTED), ignoring(grpc.StatusCode.NOT_FOUND):
        mounts = json.loads(await oci_specs.read(channel, container_id)).get("mounts", ())
        found = (
            (image_volumes.normalized(each["destination"]), each["source"])
            for each in mounts
            if PurePosixPath(each.get("source", "")).parts[-3:-1] == (container_id, "volumes")
        )
        return tuple(sorted(found))
    return ()


async def _populate(directory: str, root: str, below: str) -> None:
    """Tolerates a failure, because a file server may not let root set an owner."""
    order = directory_moves.DirectoryMove(source=directory, root=root, below=below)
    try:
        if await threads.run_detached(directory_moves.is_vacant, order):
            await directory_moves.move(order)
    except DriverError as error:
        log.warning("%s", error)


def _without(spec: bytes, directories: list[str]) -> bytes:
    parsed = json.loads(spec)
    mounts: list[Mapping[str, Any]] = parsed["mounts"]
    parsed["mounts"] = [each for each in mounts if each.get("source") not in directories]
    return json.dumps(parsed).encode()
