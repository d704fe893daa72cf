"""Reads, writes and labels blobs in containerd's content store. Raises gRPC errors unchanged.

The metadata of a call selects the namespace and the lease. Namespaces share one file for each
digest, so a blob that another namespace has is committed without being transferred.
"""

import asyncio
import secrets
from collections.abc import AsyncGenerator, AsyncIterable, Mapping
from contextlib import suppress
from typing import Any

import grpc

from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime.containerd_calls import Metadata, ignoring, invoke
from warren.model.errors import InvalidInput
from warren.model.image_trees import ImageTree
from warren.model.pushed_images import ImageBlob

_SERVICE = "content.v1.Content"
_CHUNK_BYTES_MAX = 2**20
_LIST_TIMEOUT = 60.0
_CLOSE_TIMEOUT = 5.0


async def size(channel: grpc.aio.Channel, digest: str, metadata: Metadata) -> int | None:
    """Returns the blob's size, or None if the namespace lacks it."""
    with ignoring(grpc.StatusCode.NOT_FOUND):
        request = own.ContentInfoRequest(digest=digest)
        response = await invoke(channel, f"{_SERVICE}/Info", request, metadata=metadata)
        return own.ContentInfoResponse.FromString(response).info.size
    return None


async def listing(channel: grpc.aio.Channel, metadata: Metadata) -> dict[str, own.ContentInfo]:
    """Returns all blobs of the namespace by digest."""
    method: Any = channel.unary_stream(f"/containerd.services.{_SERVICE}/List", None, None)
    pages = method(b"", metadata=metadata, timeout=_LIST_TIMEOUT)
    return {
        each.digest: each async for page in pages for each in own.ContentInfos.FromString(page).info
    }


async def read(
    channel: grpc.aio.Channel, digest: str, metadata: Metadata
) -> AsyncGenerator[bytes, None]:
    """Yields the blob in chunks."""
    method: Any = channel.unary_stream(f"/containerd.services.{_SERVICE}/Read", None, None)
    call = method(own.ReadContentRequest(digest=digest).SerializeToString(), metadata=metadata)
    try:
        while (response := await call.read()) is not grpc.aio.EOF:  # type: ignore[attr-defined]
            yield own.ReadContentResponse.FromString(response).data
    finally:
        call.cancel()


async def write(
    channel: grpc.aio.Channel, blob: ImageBlob, chunks: AsyncIterable[bytes], leased: Metadata
) -> None:
    """Adds the blob to the namespace and the lease. Raises InvalidInput if it does not match.

    Each write has its own reference, so it never continues, or waits for, a failed one.
    """
    method: Any = channel.stream_stream(f"/containerd.services.{_SERVICE}/Write", None, None)
    call = method(metadata=leased)
    reference = f"warren-{secrets.token_hex(8)}"

    async def send(action: "own.WriteAction.ValueType", offset: int, data: bytes = b"") -> int:
        request = own.WriteContentRequest(
            action=action,
            ref=reference,
            total=blob.size,
            expected=blob.digest,
            offset=offset,
            data=data,
        )
        await call.write(request.SerializeToString())
        return own.WriteContentResponse.FromString(await call.read()).offset

    try:
        with ignoring(grpc.StatusCode.ALREADY_EXISTS):
            offset = await send(own.STAT, 0)
            if offset < blob.size:
                async for chunk in chunks:
                    if offset + len(chunk) > blob.size:
                        raise mismatch(blob)
                    for start in range(0, len(chunk), _CHUNK_BYTES_MAX):
                        piece = chunk[start : start + _CHUNK_BYTES_MAX]
                        offset = await send(own.WRITE, offset, piece)
            await send(own.COMMIT, offset)
    except grpc.aio.AioRpcError as error:
        if error.code() is grpc.StatusCode.FAILED_PRECONDITION:
            raise mismatch(blob) from error
        raise
    finally:
        await _close(call)


async def _close(call: Any) -> None:
    """Waits until containerd has closed its writer, which then no longer touches its files.

    A garbage collection that runs before that can fail to delete an incomplete blob.
    """
    try:
        with suppress(TimeoutError, grpc.aio.AioRpcError):
            async with asyncio.timeout(_CLOSE_TIMEOUT):
                if not call.done():
                    await call.done_writing()
                    await call.read()
    finally:
        call.cancel()


def mismatch(blob: ImageBlob) -> InvalidInput:
    """Returns the error for data that is not the blob."""
    return InvalidInput(f"the data of blob {blob.digest[:19]} does not match its digest and size")


async def label(
    channel: grpc.aio.Channel, digest: str, labels: Mapping[str, str], metadata: Metadata
) -> None:
    """Sets these labels of a blob, and keeps its others."""
    request = own.UpdateContentRequest(
        info=own.ContentInfo(digest=digest, labels=labels),
        update_mask=own.Fields(paths=[f"labels.{key}" for key in labels]),
    )
    await invoke(channel, f"{_SERVICE}/Update", request, metadata=metadata)


async def delete(channel: grpc.aio.Channel, digest: str, metadata: Metadata) -> None:
    """Removes a blob from the namespace. The next garbage collection deletes its file."""
    with ignoring(grpc.StatusCode.NOT_FOUND):
        request = own.ContentInfoRequest(digest=digest)
        await invoke(channel, f"{_SERVICE}/Delete", request, metadata=metadata)


def descriptor(tree: ImageTree) -> own.Descriptor:
    """Returns the tree's root as containerd describes it."""
    return own.Descriptor(media_type=tree.media_type, digest=tree.blob.digest, size=tree.blob.size)
