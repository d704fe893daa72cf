"""Sandboxes that are made before a task needs them. Implements `ports.SandboxReserve`.

Nearly half of a start is the sandbox: a shim, a network, a first process. One from the reserve
knows nothing of its task, so the container brings its own host name and name servers, and its
labels alone say whose it is.

A sandbox serves one task. Only this process knows which are unused, so one that it does not know,
and that has no container, is removed and never used: a task may have left something in it.
"""

import json
import secrets
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager

import grpc

from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime import cri_errors, cri_instances
from warren.drivers.runtime.containerd_calls import ask

_CONTAINERS = "containers.v1.Containers"


class Reserve:
    """Of one `Containerd`, which says how a sandbox of a name is made, and one is removed."""

    def __init__(
        self,
        reader: cri_instances.Reader,
        *,
        make: Callable[[str], Awaitable[str]],
        remove: Callable[[str], Awaitable[None]],
        is_usable: Callable[[], Awaitable[bool]],
    ) -> None:
        self._reader = reader
        self._make = make
        self._remove = remove
        self._is_usable = is_usable
        self._unused: list[str] = []
        self._held: set[str] = set()
        """By starts, whose containers may not be there yet."""
        self._discards = 0

    async def adjust(self, size: int) -> bool:
        del self._unused[size:]
        with cri_errors.translated("keep sandboxes in reserve"):
            if leftover := await self._find_leftover():
                await self._remove(leftover)
                return True
            if len(self._unused) == size or not await self._is_usable():
                return False
            discards = self._discards
            sandbox_id = await self._make(f"reserve-{secrets.token_hex(6)}")
        if discards == self._discards:
            self._unused.append(sandbox_id)
        return True

    def discard(self) -> None:
        self._unused.clear()
        self._discards += 1

    async def take(self) -> str:
        """One that is alive, to be held at once; empty if there is none."""
        while self._unused:
            with self.holding(sandbox_id := self._unused.pop(0)):
                if await self._reader.alive(sandbox_id) is not None:
                    return sandbox_id
        return ""

    @contextmanager
    def holding(self, sandbox_id: str) -> Iterator[None]:
        """While a container is made in it, a sandbox without one is not left over."""
        self._held.add(sandbox_id)
        try:
            yield
        finally:
            self._held.discard(sandbox_id)

    async def _find_leftover(self) -> str:
        """The runtime is asked only if the last look at it found one, so rest costs nothing."""
        spared = {*self._unused, *self._held}
        if not self._reader.empty_of_reserve - spared:
            return ""
        await self._reader.read()
        return min(self._reader.empty_of_reserve - spared - self._held, default="")


async def has_own_api(channel: grpc.aio.Channel) -> bool:
    """The runtime is containerd: CRI has no word for the host name of a container."""
    try:
        await ask(channel, f"{_CONTAINERS}/Get", own.GetContainerRequest(id="none"))
    except grpc.aio.AioRpcError as error:
        if error.code() is grpc.StatusCode.UNIMPLEMENTED:
            return False
        if not cri_errors.is_not_found(error):
            raise
    return True


async def name_host(channel: grpc.aio.Channel, container_id: str, host_name: str) -> None:
    """Of a container that is made, and not started yet."""
    answer = await ask(channel, f"{_CONTAINERS}/Get", own.GetContainerRequest(id=container_id))
    spec = own.GetContainerResponse.FromString(answer).container.spec
    spec.value = with_host_name(spec.value, host_name)
    request = own.UpdateContainerRequest(
        container=own.Container(id=container_id, spec=spec), update_mask=own.Fields(paths=["spec"])
    )
    await ask(channel, f"{_CONTAINERS}/Update", request)


def with_host_name(spec: bytes, host_name: str) -> bytes:
    """An OCI specification whose container has that name, in a UTS namespace of its own."""
    parsed = json.loads(spec)
    others = [each for each in parsed["linux"]["namespaces"] if each["type"] != "uts"]
    parsed["linux"]["namespaces"] = [*others, {"type": "uts"}]
    parsed["hostname"] = host_name
    return json.dumps(parsed).encode()
