"""Implements `SandboxReserve`: creates sandboxes before tasks need them.

Creating the sandbox (shim, network and pause process) takes nearly half of a task's start time. A
reserve sandbox is not specific to any task, so the container supplies its own host name and DNS
servers, and only the container's labels identify the task.

A sandbox serves only one task, and only this process knows which are unused. An unknown sandbox
without a container is therefore removed and never used, because a task may have left state in it.
"""

import asyncio
import json
import secrets
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager, suppress

import grpc

from warren.drivers.host import fallbacks
from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime import cri_errors, cri_instances
from warren.drivers.runtime.containerd_calls import invoke
from warren.drivers.runtime.sandbox_check import SandboxCheck
from warren.model.errors import DriverError

_CONTAINERS = "containers.v1.Containers"
_FAILED_PROBES_MAX = 3
"""The leftovers at which a failing check removes one before it creates another. A sandbox that
lacks its CNI plugin cannot be removed either, so each attempt would leak one.
"""


class SandboxPool:
    """The sandbox pool of one `Containerd`, which supplies the create and remove functions."""

    def __init__(
        self,
        reader: cri_instances.InstanceReader,
        *,
        make: Callable[[str], Awaitable[str]],
        remove: Callable[[str], Awaitable[None]],
        is_usable: Callable[[], Awaitable[bool]],
        status: Callable[[], Awaitable[Mapping[str, str]]],
        image_digest: Callable[[str], Awaitable[str]],
    ) -> None:
        self._reader = reader
        self._create = make
        self._remove = remove
        self._is_usable = is_usable
        self._unused: list[str] = []
        self._held: set[str] = set()
        """The sandboxes held by starts whose containers may not exist yet."""
        self._discards = 0
        self._changing = asyncio.Lock()
        """Keeps a sandbox that is being created from being removed as a leftover."""
        self._has_failed = False
        self._check = SandboxCheck(probe=self._probe, status=status, image_digest=image_digest)

    async def adjust(self, size: int) -> bool:
        async with self._changing:
            del self._unused[size:]
            with cri_errors.translated("maintain the sandbox reserve"):
                if leftovers := await self._find_leftovers():
                    await self._remove(min(leftovers))
                    return True
                if len(self._unused) == size or not await self._is_usable():
                    return False
                discards = self._discards
                sandbox_id = await self._create(_new_name())
            if discards == self._discards:
                self._unused.append(sandbox_id)
            return True

    async def check(self) -> None:
        await self._check.run()

    def discard(self) -> None:
        self._unused.clear()
        self._discards += 1
        self._check.expire()

    def note_failure(self) -> None:
        """Makes the next check find out whether a failed creation was the fault of the node."""
        self._check.expire()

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

    async def _probe(self) -> str:
        """Creates and removes a sandbox, and returns its image if the runtime reports it."""
        async with self._changing:
            leftovers = await self._find_leftovers() if self._has_failed else ()
            if len(leftovers) >= _FAILED_PROBES_MAX:
                await self._remove(min(leftovers))
            self._has_failed = True
            sandbox_id = await self._create(_new_name())
            self._has_failed, image = False, ""
            with suppress(DriverError, grpc.aio.AioRpcError):  # `adjust` removes a leftover.
                image = await self._reader.sandbox_image(sandbox_id)
                await self._remove(sandbox_id)
            return image

    async def _find_leftovers(self) -> frozenset[str]:
        """Returns leftover sandboxes. It queries the runtime only if the last listing had one."""
        spared = {*self._unused, *self._held}
        if not self._reader.empty_reserve_ids - spared:
            return frozenset()
        await self._reader.read()
        return self._reader.empty_reserve_ids - spared - self._held


def _new_name() -> str:
    return f"reserve-{secrets.token_hex(6)}"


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
