"""Provides an in-memory `drivers.ports.ContentStore` and `ImagePeers` for tests.

They pass the contract tests of the real drivers (tests/contract/drivers/runtime/test_content.py).
"""

import hashlib
from collections.abc import AsyncGenerator, AsyncIterable, Callable, Collection
from datetime import UTC, datetime

from warren.model.errors import DriverError, ImageUnavailable, InvalidInput, NotFound
from warren.model.image_trees import HeldImage, ImageTree
from warren.model.images import DiskSpace
from warren.model.pushed_images import ImageBlob
from warren.testing.fake_runtime import FakeRuntime

_EPOCH = datetime(2026, 1, 1, tzinfo=UTC)


class FakeContent:
    """An in-memory `ContentStore`. Tests can read and write its public attributes."""

    def __init__(self, runtime: FakeRuntime | None = None) -> None:
        self.runtime = runtime or FakeRuntime()
        self.blobs: dict[str, bytes] = {}
        """The staged and held blobs by digest."""
        self.staged: set[str] = set()
        self.is_overdue = False
        """True if the staged blobs have expired."""
        self.disk_size = 10 * 2**30
        self._held: dict[str, ImageTree] = {}
        self._installed: dict[str, dict[str, bytes]] = {}

    async def has(self, blob: ImageBlob) -> bool:
        return self._find(blob) is not None

    async def keep(self, blob: ImageBlob) -> bool:
        if (data := self._find(blob)) is None:
            return False
        self.blobs[blob.digest] = data
        self.staged.add(blob.digest)
        return True

    async def write(self, blob: ImageBlob, chunks: AsyncIterable[bytes]) -> None:
        if await self.keep(blob):
            return
        data = b"".join([chunk async for chunk in chunks])
        if (f"sha256:{hashlib.sha256(data).hexdigest()}", len(data)) != (blob.digest, blob.size):
            raise InvalidInput(
                f"the data of blob {blob.digest[:19]} does not match its digest and size"
            )
        self.blobs[blob.digest] = data
        self.staged.add(blob.digest)

    async def size(self, digest: str) -> int | None:
        return len(self.blobs[digest]) if digest in self.blobs else None

    async def read(self, digest: str) -> AsyncGenerator[bytes, None]:
        yield (data := self.blobs[digest])
        if digest != f"sha256:{hashlib.sha256(data).hexdigest()}":
            for blobs in (self.blobs, *self._installed.values()):
                blobs.pop(digest, None)
            raise DriverError(f"blob {digest[:19]} was corrupt on the disk, and was deleted")

    async def hold(self, tree: ImageTree) -> None:
        self.blobs |= self._blobs_of(tree)
        self._held[tree.blob.digest] = tree

    async def release(self, digest: str) -> None:
        self._held.pop(digest, None)
        self._collect()

    async def held(self) -> tuple[HeldImage, ...]:
        return tuple(
            HeldImage(digest=digest, size=sum(blob.size for blob in tree.blobs), since=_EPOCH)
            for digest, tree in sorted(self._held.items())
            if all(blob.digest in self.blobs for blob in tree.blobs)
        )

    async def install(self, image: str, tree: ImageTree) -> None:
        self._installed[image] = self._blobs_of(tree)
        self.runtime.local_images.add(image)
        self.runtime.fetched.add(image)

    async def unstage(self, digests: Collection[str]) -> None:
        self.staged.difference_update(digests)
        self._collect()

    async def expire(self) -> bool:
        if self.is_overdue:
            self.staged.clear()
            self._collect()
        return bool(self.staged)

    async def disk(self) -> DiskSpace:
        used = sum(map(len, self.blobs.values()))
        return DiskSpace(total=self.disk_size, available=max(0, self.disk_size - used), used=used)

    async def close(self) -> None:
        """Does nothing."""

    def _find(self, blob: ImageBlob) -> bytes | None:
        installed = (v for k, v in self._installed.items() if k in self.runtime.local_images)
        found = (each[blob.digest] for each in (self.blobs, *installed) if blob.digest in each)
        return next((data for data in found if len(data) == blob.size), None)

    def _blobs_of(self, tree: ImageTree) -> dict[str, bytes]:
        taken = {}
        for blob in tree.blobs:
            if (data := self._find(blob)) is None:
                raise NotFound(f"blob {blob.digest[:19]} is missing")
            taken[blob.digest] = data
        return taken

    def _collect(self) -> None:
        used = self.staged | {blob.digest for tree in self._held.values() for blob in tree.blobs}
        self.blobs = {digest: data for digest, data in self.blobs.items() if digest in used}


class FakePeers:
    """An in-memory `ImagePeers`. The nodes of a test share one `network`."""

    def __init__(
        self, content: FakeContent, address: str = "", network: dict[str, "FakePeers"] | None = None
    ) -> None:
        self.content = content
        self.address = address
        self.network = {} if network is None else network
        """The nodes that are serving, by address."""
        self.admits: Callable[[str], bool] = lambda _: False
        self.fetched: list[tuple[str, str]] = []
        """The address and the digest of each blob that this node has received."""

    async def serve(self, address: str, admits: Callable[[str], bool]) -> None:
        self.network[address], self.admits = self, admits

    async def stop(self) -> None:
        for address in [address for address, each in self.network.items() if each is self]:
            del self.network[address]

    async def fetch(
        self, address: str, digest: str, *, manifest: bool = False
    ) -> AsyncGenerator[bytes, None]:
        peer = self.network.get(address)
        if peer is None:
            raise ImageUnavailable("refused the connection")
        if not peer.admits(self.address):
            raise ImageUnavailable("closed the connection")
        if digest not in peer.content.blobs:
            raise ImageUnavailable("does not have it")
        self.fetched.append((address, digest))
        yield peer.content.blobs[digest]
