"""Transfers ownership of files copied into an unused volume to the first task that writes to it.

It runs between container creation and start, when containerd has resolved the image's user to a
numeric ID.
"""

import asyncio
import json
from collections.abc import Sequence

import grpc

from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.host.protocols import Mount
from warren.drivers.runtime import oci_specs
from warren.drivers.volumes import volume_fills


async def claim(channel: grpc.aio.Channel, container_id: str, mounts: Sequence[Mount]) -> None:
    """Gives unowned volumes to the container's user. Raises DriverError if that fails."""
    for mount in mounts:
        if mount.read_only or not volume_fills.is_unowned(mount.source):
            continue
        user = json.loads(await oci_specs.read(channel, container_id))["process"]["user"]
        with as_driver_error(f"change the owner of {mount.source}"):
            await asyncio.to_thread(volume_fills.claim, mount.source, user["uid"], user["gid"])
