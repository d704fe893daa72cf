"""Stores this node's copies of pushed images, and fetches the ones that its tasks need.

The leader decides which images the node holds. A held image is deleted only on its order, and
never because an assignment or a catalog lacks it. The node serves blobs to other nodes only while
it has some.
"""

import asyncio
import logging
from collections.abc import AsyncIterable, Sequence
from contextlib import suppress
from datetime import timedelta
from typing import assert_never

from warren.drivers.images.protocols import ImagePeers
from warren.drivers.runtime import image_platforms
from warren.drivers.runtime.protocols import ContentStore
from warren.model.assignments import Assignment
from warren.model.errors import DriverError, ImageUnavailable, InvalidInput, WarrenError
from warren.model.image_trees import HeldImage, ImageTree
from warren.model.pushed_images import HoldAction, HoldOrder, ImageBlob, ImageSource
from warren.retrying import RetryBackoff
from warren.worker.tasks.image_fetches import ImageFetcher

log = logging.getLogger(__name__)

_EXPIRY_INTERVAL = timedelta(minutes=5)


class PushedImages:
    """The pushed images of one node."""

    def __init__(self, content: ContentStore, peers: ImagePeers) -> None:
        self._content = content
        self._peers = peers
        self._fetcher = ImageFetcher(content, peers)
        self._assignment: Assignment | None = None
        self._offered: set[str] = set()
        """The staged blobs of a push, which another node may be about to copy."""
        self._changed = asyncio.Event()
        self._refreshing = asyncio.Lock()

    def assign(self, assignment: Assignment) -> None:
        """Takes the node's address, its peers and the holders of its tasks' images."""
        if self._assignment is None:
            self._changed.set()
        self._assignment = assignment

    async def run(self) -> None:
        """Deletes abandoned blobs and serves the others, until canceled."""
        retrying = RetryBackoff()
        try:
            await self._changed.wait()
            while True:
                self._changed.clear()
                try:
                    has_staged = await self._refresh()
                except WarrenError as error:
                    if not retrying.failing:
                        log.warning("%s", error)
                    await retrying.wait()
                    continue
                retrying.succeeded()
                with suppress(TimeoutError):
                    async with asyncio.timeout(
                        _EXPIRY_INTERVAL.total_seconds() if has_staged else None
                    ):
                        await self._changed.wait()
        finally:
            await self._peers.stop()

    async def perform(self, order: HoldOrder) -> tuple[str, ...]:
        """Performs the leader's order, and returns the digests that it asks for."""
        if order.action is HoldAction.LIST:
            return tuple(image.digest for image in await self.held())
        try:
            if order.action is HoldAction.MISSING:
                return await self._missing(order.blobs, dry_run=order.dry_run)
            if order.image is None:
                raise InvalidInput("the order names no image")
            match order.action:
                case HoldAction.STAGE:
                    await self._stage(order.image)
                case HoldAction.HOLD:
                    await self._hold(await self._stage(order.image))
                    log.info("holding a copy of image %s", order.image.digest)
                case HoldAction.RELEASE:
                    await self._content.release(order.image.digest)
                    log.info("released the copy of image %s", order.image.digest)
                case _:
                    assert_never(order.action)
            return ()
        finally:
            self._changed.set()

    async def held(self) -> tuple[HeldImage, ...]:
        """Returns the complete copies that the node holds."""
        return await self._content.held()

    async def receive(self, blob: ImageBlob, chunks: AsyncIterable[bytes]) -> None:
        """Stores a blob that a user pushes."""
        await self._fetcher.require_space(blob.size)
        try:
            await self._fetcher.store(blob, chunks)
        finally:
            self._changed.set()

    def source_of(self, image: str) -> ImageSource:
        """Returns the holders of a task's image, which is named with its digest."""
        digest = image.rpartition("@")[2]
        assigned = self._assignment.images if self._assignment is not None else ()
        return next(
            (each for each in assigned if each.digest == digest), ImageSource(digest=digest)
        )

    async def install(self, image: str, source: ImageSource) -> None:
        """Gives the runtime a pushed image. Raises ImageUnavailable, or a transient error."""
        try:
            architecture = image_platforms.host_architecture()
            tree = await self._fetcher.fetch(source.digest, self._holders(source), architecture)
            if any(each.is_index and not each.children for each in tree.walk()):
                raise DriverError(f"it has no build for {architecture}")
            await self._content.install(image, tree)
            await self._content.unstage(_digests(tree) - self._offered)
        except WarrenError as error:
            message = f"cannot get pushed image {image.partition('@')[0]}: {error}"
            raise (type(error) if error.transient else ImageUnavailable)(message) from error
        finally:
            self._changed.set()

    async def _missing(self, blobs: Sequence[ImageBlob], *, dry_run: bool) -> tuple[str, ...]:
        is_present = self._content.has if dry_run else self._content.keep
        missing = [blob for blob in blobs if not await is_present(blob)]
        await self._fetcher.require_space(sum(blob.size for blob in missing))
        return tuple(blob.digest for blob in missing)

    async def _stage(self, source: ImageSource) -> ImageTree:
        """Completes the image, and serves it at once, because another node copies it next."""
        tree = await self._fetcher.fetch(source.digest, self._holders(source))
        async with self._refreshing:
            self._offered |= _digests(tree)
            await self._serve()
        return tree

    async def _hold(self, tree: ImageTree) -> None:
        await self._content.hold(tree)
        await self._content.unstage(_digests(tree))
        self._offered -= _digests(tree)

    async def _refresh(self) -> bool:
        """Starts or stops serving. Returns True if there are staged blobs."""
        async with self._refreshing:
            has_staged = await self._content.expire()
            if not has_staged:
                self._offered.clear()
            if has_staged or await self._content.held():
                await self._serve()
            else:
                await self._peers.stop()
            return has_staged

    async def _serve(self) -> None:
        if self._assignment is not None:
            await self._peers.serve(self._assignment.mesh.address, self._is_peer)

    def _is_peer(self, address: str) -> bool:
        assert self._assignment is not None
        is_own = address == self._assignment.mesh.address  # A manager backs images up.
        return is_own or any(peer.address == address for peer in self._assignment.peers)

    def _holders(self, source: ImageSource) -> dict[str, str]:
        """Returns the names of the other nodes that hold the image, by address."""
        peers = self._assignment.peers if self._assignment is not None else ()
        return {peer.address: peer.name for peer in peers if peer.address in source.holders}


def _digests(tree: ImageTree) -> set[str]:
    return {blob.digest for blob in tree.blobs}
