"""Copies the blobs of a pushed image that this node lacks from the nodes that hold it.

Every blob is verified before it is stored. If a holder is down, slow or corrupt, the next one is
asked, and the failed one is asked last from then on. Finished blobs remain staged, so a retry
continues where the last attempt failed.
"""

import asyncio
import random
from collections.abc import AsyncIterable, Awaitable, Callable, Mapping
from contextlib import aclosing
from dataclasses import replace
from functools import partial
from weakref import WeakValueDictionary

from warren.core.tasks import image_space
from warren.drivers.images.protocols import ImagePeers
from warren.drivers.runtime.protocols import ContentStore
from warren.model import image_trees
from warren.model.errors import DriverError, ImageUnavailable, InvalidInput, Unavailable
from warren.model.image_trees import DOCUMENT_BYTES_MAX, ImageTree
from warren.model.pushed_images import ImageBlob

_NO_SPACE = "no space left on device"


class _Holders:
    """The nodes that one fetch can ask. Their order is random, which spreads the load."""

    def __init__(self, names: Mapping[str, str]) -> None:
        self._names = names
        self._order = random.sample(list(names), len(names))

    async def ask(self, download: Callable[[str], Awaitable[None]]) -> None:
        """Calls `download` with each address until it succeeds."""
        problems, is_busy = [], False
        for address in tuple(self._order):
            try:
                return await download(address)
            except InvalidInput:
                problem = "sent corrupt data"
            except (ImageUnavailable, Unavailable) as error:
                problem, is_busy = str(error), is_busy or error.transient
            problems.append(f"holder {self._names[address]} {problem}")
            self._order.remove(address)
            self._order.append(address)
        if not problems:
            raise ImageUnavailable("this node has no complete copy, and no other node holds one")
        message = ", ".join(sorted(problems))
        raise Unavailable(message) if is_busy else ImageUnavailable(message)


class ImageFetcher:
    """Fetches images into the content store. Images that share a layer fetch it once."""

    def __init__(self, content: ContentStore, peers: ImagePeers) -> None:
        self._content = content
        self._peers = peers
        self._locks = WeakValueDictionary[str, asyncio.Lock]()

    async def fetch(
        self, digest: str, holders: Mapping[str, str], architecture: str = ""
    ) -> ImageTree:
        """Stages all blobs of an image, or of its build for `architecture`, and returns them.

        `holders` has the names of the nodes to ask, by address.
        """
        asked = _Holders(holders)
        if await self._content.size(digest) is None:
            await asked.ask(partial(self._download_root, digest))
        root = image_trees.root_of(await self._document(digest))
        tree = await self._expand(root, asked, architecture)
        leaves = {each.blob: each for each in tree.walk() if not each.is_parent}
        missing = [each for blob, each in leaves.items() if not await self._content.keep(blob)]
        await self.require_space(sum(each.blob.size for each in missing))
        for each in missing:
            await self._stage(each, asked)
        return tree

    async def require_space(self, size: int) -> None:
        """Raises DriverError unless the disk has room for `size` more bytes."""
        if problem := image_space.shortage(size, await self._content.disk()):
            raise DriverError(problem)

    async def store(self, blob: ImageBlob, chunks: AsyncIterable[bytes]) -> None:
        """Stages a blob. If something else fills the disk meanwhile, the error has the sizes."""
        try:
            await self._content.write(blob, chunks)
        except DriverError as error:
            if _NO_SPACE in str(error):
                await self.require_space(blob.size)
            raise

    async def _expand(self, tree: ImageTree, asked: _Holders, architecture: str) -> ImageTree:
        """Stages the indexes and manifests, and returns the tree that they describe."""
        if not tree.is_parent:
            return tree
        await self._stage(tree, asked)
        data = await self._document(tree.blob.digest)
        children = image_trees.children_of(tree, data, architecture)
        expanded = [await self._expand(child, asked, architecture) for child in children]
        return replace(tree, children=tuple(expanded))

    async def _stage(self, tree: ImageTree, asked: _Holders) -> None:
        async with self._locks.setdefault(tree.blob.digest, asyncio.Lock()):
            if not await self._content.keep(tree.blob):
                await asked.ask(partial(self._download, tree))

    async def _download(self, tree: ImageTree, address: str) -> None:
        fetching = self._peers.fetch(address, tree.blob.digest, manifest=tree.is_parent)
        async with aclosing(fetching) as chunks:
            await self.store(tree.blob, chunks)

    async def _download_root(self, digest: str, address: str) -> None:
        """Downloads the index or manifest, whose size no other blob states."""
        async with aclosing(self._peers.fetch(address, digest, manifest=True)) as chunks:
            data = await _join(chunks)
        blob = image_trees.root_of(data).blob
        if blob.digest != digest:
            raise InvalidInput(f"the data does not match {digest}")
        await self.store(blob, _once(data))

    async def _document(self, digest: str) -> bytes:
        async with aclosing(self._content.read(digest)) as chunks:
            return await _join(chunks)


async def _join(chunks: AsyncIterable[bytes]) -> bytes:
    data = b""
    async for chunk in chunks:
        data += chunk
        if len(data) > DOCUMENT_BYTES_MAX:
            raise InvalidInput("the image has an index or a manifest of more than 4 MiB")
    return data


async def _once(data: bytes) -> AsyncIterable[bytes]:
    yield data
