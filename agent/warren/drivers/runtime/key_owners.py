"""Makes the private key of a task's identity readable for a container's user.

It runs between container creation and start, when the runtime has resolved the user to a numeric
ID. A key that everybody may read would be simpler, but programs such as PostgreSQL reject it.

A container that starts as root often switches to a user of its own, and nothing tells which one.
All users in the image's `/etc/passwd` may therefore read its key.
"""

import asyncio
import json
from collections.abc import Sequence
from pathlib import Path

import grpc

from warren.drivers.files import identity_files
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.host.protocols import Mount
from warren.drivers.runtime import cri_pb2 as cri
from warren.drivers.runtime import cri_pb2_grpc, image_files, image_groups
from warren.model.errors import DriverError
from warren.model.identities import KeyAccess

_READERS_MAX = 500
"""The limit that keeps an access control list within one page of memory."""
_CALL_TIMEOUT = 10.0


async def grant(channel: grpc.aio.Channel, container_id: str, mounts: Sequence[Mount]) -> None:
    """Gives each mount's `private_key` to the container's user. Raises DriverError."""
    for key in (each.source / each.private_key for each in mounts if each.private_key):
        uid, gid = await _user(channel, container_id)
        readers = () if uid else await _users_of_image(channel, container_id)
        # A renewal replaces the file from the event loop, so this must not run in a thread.
        with as_driver_error(f"change the owner of {key}"):
            identity_files.set_access(key, KeyAccess(uid=uid, gid=gid, mode=0o600))
            if readers:
                identity_files.add_readers(key, readers)


async def _user(channel: grpc.aio.Channel, container_id: str) -> tuple[int, int]:
    """Returns the numeric user and group with which the container will start."""
    request = cri.ContainerStatusRequest(container_id=container_id, verbose=True)
    runtime: cri_pb2_grpc.RuntimeServiceAsyncStub = cri_pb2_grpc.RuntimeServiceStub(channel)
    response = await runtime.ContainerStatus(request, timeout=_CALL_TIMEOUT)
    try:
        user = json.loads(response.info["info"])["runtimeSpec"]["process"]["user"]
        return user["uid"], user["gid"]
    except (ValueError, KeyError, TypeError):
        raise DriverError(
            "the container runtime does not report the container's user: set identity.uid"
        ) from None


async def _users_of_image(channel: grpc.aio.Channel, container_id: str) -> Sequence[int]:
    layers = [Path(each) for each in await image_files.layers_of_container(channel, container_id)]
    with as_driver_error("read the image's /etc/passwd"):
        users = await asyncio.to_thread(image_groups.read, layers, "/etc/passwd")
    return sorted(set(users.values()) - {0})[:_READERS_MAX]
