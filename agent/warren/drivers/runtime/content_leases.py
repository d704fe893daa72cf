"""Creates and deletes the containerd leases that protect blobs which no image refers to yet.

Every lease expires, so a worker that is killed leaves nothing for long. containerd collects an
expired lease only when something else makes it collect garbage, so `expire` deletes them too.
Raises gRPC errors unchanged.
"""

import secrets
from collections.abc import AsyncIterator, Callable, Collection, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from datetime import UTC, datetime, timedelta

import grpc

from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime.containerd_calls import NAMESPACE, Metadata, ignoring, invoke
from warren.shielding import shielded

PREFIX = "warren-"
EXPIRE = "containerd.io/gc.expire"
_BLOB = "warren.blob"
_COLLECTION_TIMEOUT = 120.0


class Leases:
    """The leases of one containerd namespace."""

    def __init__(
        self, connect: Callable[[], grpc.aio.Channel], namespace: Metadata, lifetime: timedelta
    ) -> None:
        self._connect = connect
        self._namespace = namespace
        self._lifetime = lifetime
        self._in_use: set[str] = set()

    @asynccontextmanager
    async def lease(self, staged: str = "") -> AsyncIterator[Metadata]:
        """Yields the metadata for calls under a new lease, which is deleted afterwards.

        If the block succeeds and `staged` is a digest, the lease remains until `drop` or `expire`.
        """
        name = f"{PREFIX}{secrets.token_hex(8)}"
        expiry = (datetime.now(UTC) + self._lifetime).isoformat(timespec="seconds")
        labels = {EXPIRE: expiry} | ({_BLOB: staged} if staged else {})
        self._in_use.add(name)
        try:
            await create(self._connect(), name, labels, self._namespace)
            yield (*self._namespace, ("containerd-lease", name))
        except BaseException:
            with suppress(grpc.aio.AioRpcError):  # It expires, and the first error matters.
                await shielded(self._delete(name, collect=True))
            raise
        finally:
            self._in_use.discard(name)
        if not staged:
            await self._delete(name, collect=False)

    async def drop(self, digests: Collection[str]) -> None:
        """Deletes the leases of these staged blobs."""
        for lease in await self._idle():
            if lease.labels.get(_BLOB) in digests:
                await self._delete(lease.id, collect=False)

    async def expire(self, now: datetime) -> bool:
        """Deletes the expired leases with their data. Returns True if other leases remain."""
        leases = await self._idle()
        expired = [each for each in leases if datetime.fromisoformat(each.labels[EXPIRE]) <= now]
        for lease in expired:
            await self._delete(lease.id, collect=lease is expired[-1])
        return len(expired) < len(leases) or bool(self._in_use)

    async def collect(self) -> None:
        """Collects containerd's garbage. Its API offers that only with a deletion."""
        async with self.lease() as leased:
            await self._delete(dict(leased)["containerd-lease"], collect=True)

    async def _idle(self) -> list[own.Lease]:
        leases = await list_all(self._connect(), self._namespace)
        return [each for each in leases if _BLOB in each.labels and each.id not in self._in_use]

    async def _delete(self, name: str, *, collect: bool) -> None:
        await delete(self._connect(), name, self._namespace, collect=collect)


async def create(
    channel: grpc.aio.Channel, name: str, labels: Mapping[str, str], namespace: Metadata = NAMESPACE
) -> None:
    """Creates an empty lease."""
    request = own.CreateLeaseRequest(id=name, labels=labels)
    await invoke(channel, "leases.v1.Leases/Create", request, _COLLECTION_TIMEOUT, namespace)


async def list_all(
    channel: grpc.aio.Channel, namespace: Metadata = NAMESPACE
) -> Sequence[own.Lease]:
    """Returns the leases of the namespace, including containerd's own."""
    method = "leases.v1.Leases/List"
    listed = await invoke(channel, method, own.Nothing(), _COLLECTION_TIMEOUT, namespace)
    return own.Leases.FromString(listed).leases


async def delete(
    channel: grpc.aio.Channel, name: str, namespace: Metadata = NAMESPACE, *, collect: bool
) -> None:
    """Deletes a lease if it exists. With `collect`, it also waits for the garbage collection."""
    with ignoring(grpc.StatusCode.NOT_FOUND):
        request = own.LeaseRequest(id=name, sync=collect)
        await invoke(channel, "leases.v1.Leases/Delete", request, _COLLECTION_TIMEOUT, namespace)


async def add(channel: grpc.aio.Channel, leased: Metadata, resource: own.LeaseResource) -> None:
    """Adds a resource, which need not exist, to the lease that `leased` names."""
    request = own.AddResourceRequest(id=dict(leased)["containerd-lease"], resource=resource)
    await invoke(channel, "leases.v1.Leases/AddResource", request, metadata=leased)
