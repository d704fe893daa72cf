"""Gives the files that were copied into an unused volume to the first task that writes to it.

Called between the creation of a container and its start. By then containerd has resolved the user
of the image to a number.
"""

import asyncio
import json
from collections.abc import Sequence

import grpc

from warren.drivers import volume_fills
from warren.drivers.host_errors import translated
from warren.drivers.ports import Mount
from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime.containerd_calls import ask


async def claim(channel: grpc.aio.Channel, container_id: str, mounts: Sequence[Mount]) -> None:
    """Raises DriverError if an owner cannot be changed."""
    for mount in mounts:
        if mount.read_only or not volume_fills.is_unowned(mount.source):
            continue
        request = own.GetContainerRequest(id=container_id)
        answer = await ask(channel, "containers.v1.Containers/Get", request)
        spec = own.GetContainerResponse.FromString(answer).container.spec
        user = json.loads(spec.value)["process"]["user"]
        with translated(f"change the owner of {mount.source}"):
            await asyncio.to_thread(volume_fills.claim, mount.source, user["uid"], user["gid"])
