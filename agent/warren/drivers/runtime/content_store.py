"""Implements `ContentStore` with containerd's native API, for containerd 1.6 to 2.x.

Staged blobs and held images are in the containerd namespace `warren`, which CRI and the pruner do
not see. A held image is an image record whose name is its digest, and `gc.ref` labels link it to
its blobs. An installed image is an ordinary image in CRI's namespace. The two share their files.
"""

import hashlib
import json
import logging
from collections.abc import AsyncGenerator, AsyncIterable, Collection, Mapping, Sequence
from contextlib import aclosing
from datetime import UTC, datetime, timedelta
from pathlib import Path

import grpc

from warren.drivers.host import disks
from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime import content_blobs, cri_errors, cri_pb2_grpc
from warren.drivers.runtime import cri_pb2 as cri
from warren.drivers.runtime.containerd_calls import NAMESPACE, Metadata, ignoring, invoke
from warren.drivers.runtime.content_leases import Leases
from warren.drivers.runtime.image_unpacking import Unpacker
from warren.model.backoff import Backoff
from warren.model.errors import DriverError, InvalidInput, NotFound, RuntimeUnavailable
from warren.model.image_names import full_name
from warren.model.image_trees import HeldImage, ImageTree
from warren.model.images import DiskSpace
from warren.model.pushed_images import ImageBlob
from warren.retrying import RetryBackoff
from warren.shielding import shielded

log = logging.getLogger(__name__)

_HELD: Metadata = (("containerd-namespace", "warren"),)
_CHILD = "containerd.io/gc.ref.content.warren."
_SIZE, _SINCE = "warren.size", "warren.since"
_SOURCE = "containerd.io/distribution.source.warren"
"""The label that lets the pruner remove an installed image (`image_sources.py`)."""
_CONTENT_DIR = "io.containerd.content.v1.content"
_CALL_TIMEOUT = 10.0
_REMOVAL_TIMEOUT = 120.0
_LISTED_BACKOFF = Backoff(first=timedelta(milliseconds=10), longest=timedelta(seconds=1))
_LISTED_TRIES = 15
_CHANNEL_OPTIONS = (
    ("grpc.max_receive_message_length", 16 * 2**20),
    # A fixed window limits what is buffered for a slow reader.
    ("grpc.http2.bdp_probe", 0),
    ("grpc.http2.lookahead_bytes", 2**20),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 2000),
)


class ContainerdContent:
    """A content store client. Use one per process. It can be created outside the event loop."""

    def __init__(self, endpoint: str, *, staged_for: timedelta = timedelta(hours=1)) -> None:
        self._endpoint = endpoint
        self._channel: grpc.aio.Channel | None = None
        self._staging = Leases(self._open, _HELD, staged_for)
        self._installing = Leases(self._open, NAMESPACE, staged_for)

    async def has(self, blob: ImageBlob) -> bool:
        with cri_errors.translated("look up a blob"):
            return await self._find(blob) is not None

    async def keep(self, blob: ImageBlob) -> bool:
        with cri_errors.translated("keep a blob"), ignoring(grpc.StatusCode.NOT_FOUND):
            if await self._find(blob) is not None:
                async with self._staging.lease(blob.digest) as leased:
                    await self._link(blob, leased)
                return True
        return False

    async def write(self, blob: ImageBlob, chunks: AsyncIterable[bytes]) -> None:
        with cri_errors.translated("store a blob"):
            async with self._staging.lease(blob.digest) as leased:
                await content_blobs.write(self._open(), blob, chunks, leased)

    async def size(self, digest: str) -> int | None:
        with cri_errors.translated("look up a blob"):
            return await content_blobs.size(self._open(), digest, _HELD)

    async def read(self, digest: str) -> AsyncGenerator[bytes, None]:
        checksum = hashlib.sha256()
        with cri_errors.translated("read a blob"):
            async with aclosing(content_blobs.read(self._open(), digest, _HELD)) as chunks:
                async for chunk in chunks:
                    checksum.update(chunk)
                    yield chunk
            if digest != f"sha256:{checksum.hexdigest()}":
                await shielded(self._discard(digest))
                raise DriverError(f"blob {digest[:19]} was corrupt on the disk, and was deleted")

    async def hold(self, tree: ImageTree) -> None:
        labels = {
            _SIZE: str(sum(blob.size for blob in tree.blobs)),
            _SINCE: datetime.now(UTC).isoformat(timespec="seconds"),
        }
        with cri_errors.translated("keep the image"):
            async with self._staging.lease() as leased:
                await self._link_tree(tree, leased)
                await self._record(tree.blob.digest, tree, labels, leased)

    async def release(self, digest: str) -> None:
        with cri_errors.translated("release the image"):
            await self._delete(digest, _HELD)

    async def held(self) -> tuple[HeldImage, ...]:
        with cri_errors.translated("list the held images"), _without_containerd():
            images = await self._images(_HELD)
            blobs = await content_blobs.listing(self._open(), _HELD) if images else {}
            return tuple(
                HeldImage(
                    digest=image.name,
                    size=int(image.labels[_SIZE]),
                    since=datetime.fromisoformat(image.labels[_SINCE]),
                )
                for image in sorted(images, key=lambda image: image.name)
                if _SIZE in image.labels and _is_complete(image.name, blobs)
            )
        return ()

    async def install(self, image: str, tree: ImageTree) -> None:
        manifest = next(each for each in tree.walk() if not each.is_index)
        with cri_errors.translated("unpack the image"):
            async with self._installing.lease() as leased:
                await self._link_tree(tree, leased)
                await self._unpack(manifest, leased)
                await content_blobs.label(
                    self._open(), tree.blob.digest, {_SOURCE: "pushed"}, leased
                )
                await self._record(full_name(image), tree, {}, leased)
            await self._wait_listed(image)

    async def unstage(self, digests: Collection[str]) -> None:
        with cri_errors.translated("unstage blobs"):
            await self._staging.drop(digests)

    async def expire(self) -> bool:
        with cri_errors.translated("delete abandoned blobs"), _without_containerd():
            return await self._staging.expire(datetime.now(UTC))
        return False

    async def disk(self) -> DiskSpace:
        images = cri_pb2_grpc.ImageServiceStub(self._open())
        with cri_errors.translated("get the image file system"):
            response = await images.ImageFsInfo(cri.ImageFsInfoRequest(), timeout=_CALL_TIMEOUT)
        if not response.image_filesystems:
            raise RuntimeUnavailable("the container runtime reports no image file system")
        snapshots = Path(response.image_filesystems[0].fs_id.mountpoint)
        return await disks.measure(str(snapshots.with_name(_CONTENT_DIR)))

    async def clear(self) -> None:
        """Deletes every staged, held and installed image. The `reset` role calls this."""
        with cri_errors.translated("delete the pushed images"), _without_containerd():
            await self._staging.expire(datetime.max.replace(tzinfo=UTC))
            for image in await self._images(_HELD):
                await self._delete(image.name, _HELD)
            blobs = await content_blobs.listing(self._open(), NAMESPACE)
            installed = {digest for digest, each in blobs.items() if _SOURCE in each.labels}
            for image in await self._images(NAMESPACE):
                # A tag shows that a user has also pulled or imported the image.
                is_own = "@" in image.name or image.name.startswith("sha256:")
                if is_own and image.target.digest in installed:
                    await self._delete(image.name, NAMESPACE)

    async def close(self) -> None:
        if self._channel is not None:
            await self._channel.close(grace=None)
            self._channel = None

    async def _unpack(self, manifest: ImageTree, leased: Metadata) -> None:
        """Unpacks the layers. After a failure, it looks for a corrupt blob as the cause."""
        try:
            await Unpacker(self._open(), await self._snapshotter(), leased).unpack(manifest)
        except (grpc.aio.AioRpcError, InvalidInput):
            for blob in manifest.blobs:
                if await self.size(blob.digest) is not None:
                    async for _ in self.read(blob.digest):
                        pass
            raise

    async def _discard(self, digest: str) -> None:
        """Deletes a corrupt blob. A namespace that kept it would share the same file again."""
        log.warning("deleting blob %s, which is corrupt on the disk", digest)
        for namespace in (_HELD, NAMESPACE):
            await content_blobs.delete(self._open(), digest, namespace)
        await self._staging.collect()

    async def _images(self, namespace: Metadata) -> Sequence[own.Image]:
        method = "images.v1.Images/List"
        listed = await invoke(self._open(), method, own.Nothing(), metadata=namespace)
        return own.Images.FromString(listed).images

    async def _delete(self, name: str, namespace: Metadata) -> None:
        method, request = "images.v1.Images/Delete", own.DeleteImageRequest(name=name, sync=True)
        with ignoring(grpc.StatusCode.NOT_FOUND):
            await invoke(self._open(), method, request, _REMOVAL_TIMEOUT, namespace)

    async def _find(self, blob: ImageBlob) -> Metadata | None:
        """Returns a namespace that has the blob."""
        for namespace in (_HELD, NAMESPACE):
            if await content_blobs.size(self._open(), blob.digest, namespace) == blob.size:
                return namespace
        return None

    async def _link(self, blob: ImageBlob, leased: Metadata) -> None:
        """Adds a blob of this host to the lease and its namespace.

        The data is copied only if containerd is configured to isolate namespaces.
        """
        namespace = await self._find(blob)
        if namespace is None:
            raise NotFound(f"blob {blob.digest[:19]} is missing")
        async with aclosing(content_blobs.read(self._open(), blob.digest, namespace)) as chunks:
            await content_blobs.write(self._open(), blob, chunks, leased)

    async def _link_tree(self, tree: ImageTree, leased: Metadata) -> None:
        """Links all blobs, and labels each parent so that it keeps its children."""
        for blob in tree.blobs:
            await self._link(blob, leased)
        for parent in (each for each in tree.walk() if each.children):
            labels = {f"{_CHILD}{n}": each.blob.digest for n, each in enumerate(parent.children)}
            await content_blobs.label(self._open(), parent.blob.digest, labels, leased)

    async def _record(
        self, name: str, root: ImageTree, labels: Mapping[str, str], leased: Metadata
    ) -> None:
        image = own.Image(name=name, labels=labels, target=content_blobs.descriptor(root))
        request = own.ImageRequest(image=image)
        with ignoring(grpc.StatusCode.ALREADY_EXISTS):
            await invoke(self._open(), "images.v1.Images/Create", request, metadata=leased)
            return
        # CRI forgets an image that lacks a blob, and an update makes it look again.
        await invoke(self._open(), "images.v1.Images/Update", request, metadata=leased)

    async def _snapshotter(self) -> str:
        """Returns CRI's snapshotter. containerd 2 does not report it, and Warren never sets it."""
        runtime = cri_pb2_grpc.RuntimeServiceStub(self._open())
        status = await runtime.Status(cri.StatusRequest(verbose=True), timeout=_CALL_TIMEOUT)
        settings = json.loads(status.info.get("config", "{}")).get("containerd", {})
        return str(settings.get("snapshotter") or "overlayfs")

    async def _wait_listed(self, image: str) -> None:
        """Waits for CRI, which learns about a new image from an event."""
        images = cri_pb2_grpc.ImageServiceStub(self._open())
        request = cri.ImageStatusRequest(image=cri.ImageSpec(image=image))
        retrying = RetryBackoff(_LISTED_BACKOFF)
        for _ in range(_LISTED_TRIES):
            if (await images.ImageStatus(request, timeout=_CALL_TIMEOUT)).image.id:
                return
            await retrying.wait()
        raise RuntimeUnavailable(f"the container runtime does not list image {image} yet")

    def _open(self) -> grpc.aio.Channel:
        if self._channel is None:
            self._channel = grpc.aio.insecure_channel(self._endpoint, options=_CHANNEL_OPTIONS)
        return self._channel


def _without_containerd() -> ignoring:
    """Suppresses the error of other runtimes, such as CRI-O, which have no blobs to list."""
    return ignoring(grpc.StatusCode.UNIMPLEMENTED)


def _is_complete(digest: str, blobs: Mapping[str, own.ContentInfo]) -> bool:
    return digest in blobs and all(
        _is_complete(child, blobs)
        for label, child in blobs[digest].labels.items()
        if label.startswith(_CHILD)
    )
