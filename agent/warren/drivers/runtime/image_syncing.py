"""Writes unpacked layers to the disk.

containerd records a layer as complete without that. After a power failure, the node would keep an
image with truncated files, and never pull it again. Debian 12 lacks its option for this.
"""

import asyncio
from pathlib import Path

import grpc

from warren.drivers.host import fallbacks
from warren.drivers.runtime import cri_pb2 as cri
from warren.drivers.runtime import cri_pb2_grpc
from warren.files import sync_file_system

_TIMEOUT = 10.0


async def sync(channel: grpc.aio.Channel) -> None:
    """Syncs the file system of the images. Raises gRPC errors."""
    images = cri_pb2_grpc.ImageServiceStub(channel)
    response = await images.ImageFsInfo(cri.ImageFsInfoRequest(), timeout=_TIMEOUT)
    try:
        for each in response.image_filesystems:
            await asyncio.to_thread(sync_file_system, Path(each.fs_id.mountpoint))
    except OSError as error:
        fallbacks.report("new images are not synced to the disk", error)
