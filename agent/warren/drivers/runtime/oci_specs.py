"""Changes a container's OCI spec through containerd's own API, for settings that CRI lacks."""

from collections.abc import Callable

import grpc

from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime.containerd_calls import invoke

_CONTAINERS = "containers.v1.Containers"


async def read(channel: grpc.aio.Channel, container_id: str) -> bytes:
    """Returns the container's JSON spec."""
    return (await _get(channel, container_id)).spec.value


async def update(
    channel: grpc.aio.Channel, container_id: str, change: Callable[[bytes], bytes]
) -> None:
    """Applies `change` to the JSON spec of a container that is created but not yet started."""
    spec = (await _get(channel, container_id)).spec
    spec.value = change(spec.value)
    request = own.UpdateContainerRequest(
        container=own.Container(id=container_id, spec=spec), update_mask=own.Fields(paths=["spec"])
    )
    await invoke(channel, f"{_CONTAINERS}/Update", request)


async def _get(channel: grpc.aio.Channel, container_id: str) -> own.Container:
    response = await invoke(channel, f"{_CONTAINERS}/Get", own.GetContainerRequest(id=container_id))
    return own.GetContainerResponse.FromString(response).container
