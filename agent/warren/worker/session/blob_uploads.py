"""Receives a blob of a pushed image. The stream treats it as a command whose input is the blob."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from warren.model.pushed_images import ImageBlob
from warren.shielding import shielded
from warren.worker.tasks.pushed_images import PushedImages


@asynccontextmanager
async def receiving(images: PushedImages, blob: ImageBlob) -> AsyncIterator["RunningUpload"]:
    """Starts an upload. If it has not finished when the context exits, its data is deleted."""
    upload = RunningUpload(images, blob)
    try:
        yield upload
    finally:
        await upload.close()


class RunningUpload:
    """An upload that is in progress. Implements `RunningCommand`."""

    def __init__(self, images: PushedImages, blob: ImageBlob) -> None:
        self._input: asyncio.Queue[bytes] = asyncio.Queue(maxsize=1)
        self._job = asyncio.create_task(self._receive(images, blob))

    async def read(self, *, stderr: bool = False) -> bytes:  # noqa: ARG002 - the port has it
        """An upload has no output."""
        return b""

    async def write(self, data: bytes) -> None:
        await self._input.put(data)

    async def end_input(self) -> None:
        await self._input.put(b"")

    async def resize(self, columns: int, rows: int) -> None:
        """An upload has no terminal."""

    def signal(self, number: int) -> None:
        """An upload is canceled by closing its stream."""

    async def wait(self) -> int:
        """Returns 0 once the blob is verified, or raises the error that ended the upload."""
        await shielded(self._job)
        return 0

    async def close(self) -> None:
        """Cancels the upload if it has not finished."""
        self._job.cancel()
        await asyncio.gather(self._job, return_exceptions=True)

    async def _receive(self, images: PushedImages, blob: ImageBlob) -> None:
        chunks = self._chunks()
        await images.receive(blob, chunks)
        async for _ in chunks:  # The data is unread if the node already had the blob.
            pass

    async def _chunks(self) -> AsyncIterator[bytes]:
        while data := await self._input.get():
            yield data
