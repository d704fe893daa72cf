"""Implements `ports.SandboxReserve`: creates sandboxes before tasks need them.

Creating the sandbox (shim, network and pause process) takes nearly half of a task's start time. A
reserve sandbox is not specific to any task, so the container supplies its own host name and DNS
servers, and only the container's labels identify the task.

A sandbox serves only one task, and only this process knows which are unused. An unknown sandbox
without a container is therefore removed and never used, because a task may have left state in it.
"""

import json
import secrets
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager

import grpc

from warren.drivers import fallbacks
from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime import cri_errors, cri_instances
from warren.drivers.runtime.containerd_calls import invoke

_CONTAINERS = "containers.v1.Containers"


class SandboxPool:
    """The sandbox pool of one `Containerd`, which supplies the create and remove functions."""

    def __init__(
        self,
        reader: cri_instances.InstanceReader,
        *,
        make: Callable[[str], Awaitable[str]],
        remove: Callable[[str], Awaitable[None]],
        is_usable: Callable[[], Awaitable[bool]],
    ) -> None:
        self._reader = reader
        self._create = make
        self._remove = remove
        self._is_usable = is_usable
        self._unused: list[str] = []
        self._held: set[str] = set()
        """The sandboxes held by starts whose containers may not exist yet."""
        self._discards = 0

    async def adjust(self, size: int) -> bool:
        del self._unused[size:]
        with cri_errors.translated("maintain the sandbox reserve"):
            if leftover := await self._find_leftover():
                await self._remove(leftover)
                return True
            if len(self._unused) == size or not await self._is_usable():
                return False
            discards = self._discards
            sandbox_id = await self._create(f"reserve-{secrets.token_hex(6)}")
        if discards == self._discards:
            self._unused.append(sandbox_id)
        return True

    def discard(self) -> None:
        self._unused.clear()
        self._discards += 1

    async def take(self) -> str:
        """Returns a live sandbox, which the caller must hold immediately, or an empty string."""
        while self._unused:
            with self.holding(sandbox_id := self._unused.pop(0)):
                if await self._reader.alive(sandbox_id) is not None:
                    return sandbox_id
        return ""

    @contextmanager
    def holding(self, sandbox_id: str) -> Iterator[None]:
        """Protects an empty sandbox from cleanup while a container is being created in it."""
        self._held.add(sandbox_id)
        try:
            yield
        finally:
            self._held.discard(sandbox_id)

    async def _find_leftover(self) -> str:
        """Returns a leftover sandbox. It queries the runtime only if the last listing had one."""
        spared = {*self._unused, *self._held}
        if not self._reader.empty_reserve_ids - spared:
            return ""
        await self._reader.read()
        return min(self._reader.empty_reserve_ids - spared - self._held, default="")


async def has_containerd_api(channel: grpc.aio.Channel) -> bool:
    """Returns True if the runtime has containerd's API. CRI cannot set a container's host name."""
    try:
        await invoke(channel, f"{_CONTAINERS}/Get", own.GetContainerRequest(id="none"))
    except grpc.aio.AioRpcError as error:
        if error.code() is grpc.StatusCode.UNIMPLEMENTED:
            fallbacks.report(
                "no sandboxes are kept in reserve", "the runtime lacks containerd's API"
            )
            return False
        if not cri_errors.is_not_found(error):
            raise
    return True


async def set_host_name(channel: grpc.aio.Channel, container_id: str, host_name: str) -> None:
    """Sets the host name of a container that is created but not yet started."""
    response = await invoke(channel, f"{_CONTAINERS}/Get", own.GetContainerRequest(id=container_id))
    spec = own.GetContainerResponse.FromString(response).container.spec
    spec.value = with_host_name(spec.value, host_name)
    request = own.UpdateContainerRequest(
        container=own.Container(id=container_id, spec=spec), update_mask=own.Fields(paths=["spec"])
    )
    await invoke(channel, f"{_CONTAINERS}/Update", request)


def with_host_name(spec: bytes, host_name: str) -> bytes:
    """Returns the OCI spec with the host name set, in a private UTS namespace."""
    parsed = json.loads(spec)
    others = [each for each in parsed["linux"]["namespaces"] if each["type"] != "uts"]
    parsed["linux"]["namespaces"] = [*others, {"type": "uts"}]
    parsed["hostname"] = host_name
    return json.dumps(parsed).encode()
