"""Speaks the read-only part of the OCI distribution protocol, with one request per connection.

    GET or HEAD /v2/
    GET or HEAD /v2/<name>/manifests/<digest>
    GET or HEAD /v2/<name>/blobs/<digest>

A digest identifies its content, so the name is ignored. There are no tags and no listings. A blob
that is not compressed is sent with `Content-Encoding: gzip` to a reader that asks for it.
"""

import asyncio
import re
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import aclosing
from http import HTTPStatus

import h11

from warren import compression
from warren.drivers.runtime.protocols import ContentStore
from warren.model import image_trees
from warren.model.errors import ImageUnavailable, InvalidInput, Unavailable

_PATH = re.compile(rf"/v2/.+/(manifests|blobs)/({image_trees.DIGEST.pattern})(\?.*)?")
_STEP_BYTES = 2**18
"""The amount of a blob that must move within the timeout."""
_ACCEPTS_GZIP = (b"accept-encoding", b"gzip")
_IS_GZIP = (b"content-encoding", b"gzip")


class Connection:
    """One HTTP exchange. Raises OSError if the peer fails, and TimeoutError if it is too slow."""

    def __init__(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, timeout: float
    ) -> None:
        self._reader = reader
        self._writer = writer
        self._timeout = timeout

    async def get(self, host: str, digest: str, *, manifest: bool) -> AsyncGenerator[bytes, None]:
        """Requests a blob and yields it."""
        http = h11.Connection(h11.CLIENT)
        target = f"/v2/warren/{'manifests' if manifest else 'blobs'}/{digest}"
        headers = [(b"host", host.encode()), (b"connection", b"close"), _ACCEPTS_GZIP]
        await self._send(http, h11.Request(method="GET", target=target, headers=headers))
        await self._send(http, h11.EndOfMessage())
        async with asyncio.timeout(self._timeout):
            response = await self._receive(http)
        status = response.status_code if isinstance(response, h11.Response) else 0
        if status == HTTPStatus.TOO_MANY_REQUESTS:
            raise Unavailable("is busy")
        if status == HTTPStatus.NOT_FOUND:
            raise ImageUnavailable("does not have it")
        if status != HTTPStatus.OK:
            raise ImageUnavailable(f"returned HTTP {status}")
        assert isinstance(response, h11.Response)
        async with aclosing(self._receive_body(http, response)) as pieces:
            while chunk := await self._receive_step(pieces):
                yield chunk

    async def respond(self, store: ContentStore, transfers: asyncio.Semaphore) -> None:
        """Answers one request, and waits until the peer has read the response."""
        http = h11.Connection(h11.SERVER)
        async with asyncio.timeout(self._timeout):
            request = await self._receive(http)
        if not isinstance(request, h11.Request):
            return
        found = _PATH.fullmatch(request.target.decode("latin-1"))
        if request.method not in (b"GET", b"HEAD"):
            await self._send_head(http, HTTPStatus.METHOD_NOT_ALLOWED)
        elif found is None:
            is_root = request.target == b"/v2/"
            await self._send_head(http, HTTPStatus.OK if is_root else HTTPStatus.NOT_FOUND)
        elif transfers.locked():
            await self._send_head(http, HTTPStatus.TOO_MANY_REQUESTS)
        else:
            async with transfers:
                is_manifest = found[1] == "manifests"
                await self._send_blob(http, request, store, found[2], manifest=is_manifest)
        async with asyncio.timeout(self._timeout):
            await self._reader.read(1)

    async def _send_blob(
        self,
        http: h11.Connection,
        request: h11.Request,
        store: ContentStore,
        digest: str,
        *,
        manifest: bool,
    ) -> None:
        size = await store.size(digest)
        media_type = "application/octet-stream"
        if size is not None and manifest:
            media_type = await _manifest_type(store, digest, size)
        if size is None or not media_type:
            await self._send_head(http, HTTPStatus.NOT_FOUND)
            return
        headers = (("Content-Type", media_type), ("Docker-Content-Digest", digest))
        if request.method == b"HEAD":
            await self._send_head(http, HTTPStatus.OK, size, *headers)
            return
        async with aclosing(_steps(store, digest)) as steps:
            step, compressor = await anext(steps, b""), compression.Compressor()
            is_gzip = _ACCEPTS_GZIP in request.headers and not compression.is_compressed(step)
            await self._send_head(http, HTTPStatus.OK, None if is_gzip else size, *headers)
            while step:
                data = await asyncio.to_thread(compressor.member, step) if is_gzip else step
                await self._send(http, h11.Data(data=data))
                step = await anext(steps, b"")
        await self._send(http, h11.EndOfMessage())

    async def _send_head(
        self, http: h11.Connection, status: int, size: int | None = 0, *headers: tuple[str, str]
    ) -> None:
        """Announces a body of `size` bytes, or a compressed one, whose size is not known yet."""
        body = ("Content-Encoding", "gzip") if size is None else ("Content-Length", str(size))
        fields = [body, ("Connection", "close"), *headers]
        await self._send(http, h11.Response(status_code=status, headers=fields))

    async def _send(self, http: h11.Connection, event: h11.Event) -> None:
        try:
            self._writer.write(http.send(event) or b"")
        except h11.ProtocolError as error:  # The file on the disk has the wrong size.
            raise ConnectionAbortedError(str(error)) from error
        async with asyncio.timeout(self._timeout):
            await self._writer.drain()

    async def _receive_body(
        self, http: h11.Connection, response: h11.Response
    ) -> AsyncGenerator[bytes, None]:
        decompressor = compression.Decompressor() if _IS_GZIP in response.headers else None
        while isinstance(event := await self._receive(http), h11.Data):
            for piece in decompressor.feed(event.data) if decompressor else (event.data,):
                yield piece

    async def _receive_step(self, pieces: AsyncIterator[bytes]) -> bytes:
        chunk = bytearray()
        async with asyncio.timeout(self._timeout):
            while len(chunk) < _STEP_BYTES and (piece := await anext(pieces, None)) is not None:
                chunk += piece
        return bytes(chunk)

    async def _receive(self, http: h11.Connection) -> object:
        try:
            while (event := http.next_event()) is h11.NEED_DATA:
                http.receive_data(await self._reader.read(_STEP_BYTES))
        except h11.ProtocolError as error:
            raise ConnectionAbortedError(str(error)) from error
        return event


async def _steps(store: ContentStore, digest: str) -> AsyncGenerator[bytes, None]:
    async with aclosing(store.read(digest)) as chunks:
        async for chunk in chunks:
            for start in range(0, len(chunk), _STEP_BYTES):
                yield chunk[start : start + _STEP_BYTES]


async def _manifest_type(store: ContentStore, digest: str, size: int) -> str:
    """Returns the media type of an index or a manifest, or "" for any other blob."""
    if size > image_trees.DOCUMENT_BYTES_MAX:
        return ""
    try:
        return image_trees.root_of(b"".join([each async for each in store.read(digest)])).media_type
    except InvalidInput:
        return ""
