"""Discards the layers of pulls that a power failure has interrupted. Raises gRPC errors.

containerd would reuse these layers, although their files may be truncated. A pull is recorded as an
empty lease until its image is synced, because containerd's database is synced with every change.
"""

import asyncio
import logging
import secrets
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from pathlib import Path

import grpc

from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime import content_leases, cri_pb2_grpc, image_syncing
from warren.drivers.runtime import cri_pb2 as cri
from warren.drivers.runtime.containerd_calls import ignoring, invoke
from warren.shielding import shielded

log = logging.getLogger(__name__)

BOOT_ID = Path("/proc/sys/kernel/random/boot_id")
_IMAGE, _BOOT = "warren.pull.image", "warren.pull.boot"
_TIMEOUT = 120.0


class PullRecords:
    """The pulls whose layers may not be on the disk yet."""

    def __init__(self, connect: Callable[[], grpc.aio.Channel]) -> None:
        self._connect = connect
        self._recovering = asyncio.Lock()
        self._has_recovered = False
        self._running: set[str] = set()

    @asynccontextmanager
    async def recorded(self, image: str) -> AsyncIterator[None]:
        """Records a pull for the duration of the block, which must also sync the image."""
        name = f"{content_leases.PREFIX}pull-{secrets.token_hex(8)}"
        labels = {_IMAGE: image, _BOOT: _boot_id()}
        self._running.add(name)
        try:
            with ignoring(grpc.StatusCode.UNIMPLEMENTED):  # The runtime is not containerd.
                await content_leases.create(self._connect(), name, labels)
            yield
        finally:
            self._running.discard(name)
            try:
                await shielded(content_leases.delete(self._connect(), name, collect=False))
            except grpc.aio.AioRpcError:  # A record that stayed would discard a later pull too.
                self._has_recovered = False

    async def recover(self) -> None:
        """Ends the pulls that have left their records. Call it before using any image."""
        async with self._recovering:
            if not self._has_recovered:
                with ignoring(grpc.StatusCode.UNIMPLEMENTED):
                    await self._end_pulls(await content_leases.list_all(self._connect()))
                self._has_recovered = True

    async def _end_pulls(self, leases: Sequence[own.Lease]) -> None:
        records = [each for each in leases if _IMAGE in each.labels]
        for record in (each for each in records if each.id not in self._running):
            if record.labels[_BOOT] == _boot_id():
                await image_syncing.sync(self._connect())
            else:
                image, began = record.labels[_IMAGE], record.created_at.ToNanoseconds()
                log.warning("discarding the pull of %s, which a reboot interrupted", image)
                await self._remove_if_newer(image, began)
                for lease in filter(_is_of_a_pull, leases):
                    if lease.created_at.ToNanoseconds() >= began:
                        await content_leases.delete(self._connect(), lease.id, collect=False)
            await content_leases.delete(self._connect(), record.id, collect=True)

    async def _remove_if_newer(self, image: str, began: int) -> None:
        """Removes the image unless the node had it before the pull, under any name."""
        images = cri_pb2_grpc.ImageServiceStub(self._connect())
        request = cri.ImageStatusRequest(image=cri.ImageSpec(image=image))
        image_id = (await images.ImageStatus(request, timeout=_TIMEOUT)).image.id
        listed = await invoke(self._connect(), "images.v1.Images/List", own.Nothing())
        for each in own.Images.FromString(listed).images:
            if each.name == image_id and each.created_at.ToNanoseconds() >= began:
                removal = cri.RemoveImageRequest(image=cri.ImageSpec(image=image_id))
                await images.RemoveImage(removal, timeout=_TIMEOUT)


def _boot_id() -> str:
    return BOOT_ID.read_text().strip()


def _is_of_a_pull(lease: own.Lease) -> bool:
    """Returns True for a lease with which containerd protects the layers of an unfinished pull."""
    return content_leases.EXPIRE in lease.labels and not lease.id.startswith(content_leases.PREFIX)
