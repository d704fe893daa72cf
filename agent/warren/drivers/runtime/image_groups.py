"""Adds the groups that `security.groups` lists by name to a container.

CRI accepts only numbers. Names are therefore resolved between container creation and start, when
containerd has the image's layers, and the numbers are written into the container's OCI spec.
"""

import asyncio
import json
import os
from collections.abc import Mapping, Sequence
from pathlib import Path

import grpc

from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.runtime import image_files, oci_specs
from warren.model.errors import DriverError
from warren.model.tasks import Task

_FILE_BYTES_MAX = 2**20
_GROUP_MAX = 2**32 - 2


async def add(channel: grpc.aio.Channel, container_id: str, task: Task) -> None:
    """Adds the named groups. Raises DriverError if the image lacks one of them."""
    names = [each for each in task.template.security.groups if not each.isdecimal()]
    if not names:
        return
    layers = await image_files.layers_of_container(channel, container_id)
    with as_driver_error("read the image's /etc/group"):
        known = await asyncio.to_thread(read, [Path(layer) for layer in layers])
    for name in names:
        if name not in known:
            raise DriverError(
                f"cannot start {task.name}: group {name} is not in the image's /etc/group"
            )
    groups = [known[name] for name in names]
    await oci_specs.update(channel, container_id, lambda spec: _with_groups(spec, groups))


def read(layers: Sequence[Path], database: str = "/etc/group") -> Mapping[str, int]:
    """Returns the numbers by name, from the topmost layer that has the group or user database."""
    paths = (image_files.resolve_in_root(layer, database) for layer in layers)
    path = next(filter(os.path.lexists, paths), None)
    # A layer marks a deleted file with a device, and reading a pipe would block.
    if path is None or not path.is_file():
        return {}
    with path.open("rb") as file:
        lines = file.read(_FILE_BYTES_MAX).splitlines()
    entries = (line.split(b":") for line in reversed(lines))  # The first entry for a name wins.
    return {
        entry[0].decode(errors="replace"): int(entry[2])
        for entry in entries
        if len(entry) > 2 and entry[2].isdigit() and len(entry[2]) <= 10
        if int(entry[2]) <= _GROUP_MAX
    }


def _with_groups(spec: bytes, groups: Sequence[int]) -> bytes:
    parsed = json.loads(spec)
    user = parsed["process"]["user"]
    user["additionalGids"] = list(dict.fromkeys((*user.get("additionalGids", ()), *groups)))
    return json.dumps(parsed).encode()
