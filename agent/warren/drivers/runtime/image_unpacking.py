"""Unpacks an image's layers into containerd's snapshots, as a pull does. Raises gRPC errors.

CRI would also unpack them when it creates the first container, but a large image would exceed that
call's timeout.
"""

import hashlib
import json
import secrets

import grpc
from google.protobuf.message import Message

from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime import content_blobs, content_leases, image_syncing
from warren.drivers.runtime.containerd_calls import Metadata, ignoring, invoke
from warren.model.errors import InvalidInput
from warren.model.image_trees import DOCUMENT_BYTES_MAX, ImageTree
from warren.model.pushed_images import ImageBlob

_TIMEOUT = 1800.0


class Unpacker:
    """Unpacks images under one lease, whose deletion removes a layer that is not finished."""

    def __init__(self, channel: grpc.aio.Channel, snapshotter: str, leased: Metadata) -> None:
        self._channel = channel
        self._snapshotter = snapshotter
        self._leased = leased

    async def unpack(self, manifest: ImageTree) -> None:
        """Unpacks the layers that no other image has unpacked. Raises InvalidInput."""
        config, *layers = manifest.children
        diff_ids = await self._diff_ids(config.blob)
        if len(diff_ids) != len(layers):
            raise InvalidInput("the image's configuration does not list its layers")
        parent = ""
        for layer, diff_id in zip(layers, diff_ids, strict=True):
            chain_id = _chain_id(parent, diff_id)
            if not await self._keep(chain_id):
                key = await self._apply(layer, diff_id, parent)
                await image_syncing.sync(self._channel)
                commit = own.CommitSnapshotRequest(
                    snapshotter=self._snapshotter, name=chain_id, key=key
                )
                with ignoring(grpc.StatusCode.ALREADY_EXISTS):
                    await self._call("snapshots.v1.Snapshots/Commit", commit)
            parent = chain_id
        labels = {f"containerd.io/gc.ref.snapshot.{self._snapshotter}": parent}
        await content_blobs.label(self._channel, config.blob.digest, labels, self._leased)

    async def _diff_ids(self, config: ImageBlob) -> list[str]:
        """Returns the digests of the uncompressed layers."""
        if config.size > DOCUMENT_BYTES_MAX:
            raise InvalidInput("the image's configuration is too large")
        chunks = content_blobs.read(self._channel, config.digest, self._leased)
        data = b"".join([chunk async for chunk in chunks])
        try:
            return list(map(str, json.loads(data)["rootfs"]["diff_ids"]))
        except (ValueError, KeyError, TypeError) as error:
            raise InvalidInput("the image's configuration does not list its layers") from error

    async def _keep(self, chain_id: str) -> bool:
        """Protects a snapshot from the removal of other images, and returns True if it exists."""
        resource = own.LeaseResource(id=chain_id, type=f"snapshots/{self._snapshotter}")
        await content_leases.add(self._channel, self._leased, resource)
        with ignoring(grpc.StatusCode.NOT_FOUND):
            request = own.SnapshotRequest(snapshotter=self._snapshotter, key=chain_id)
            await self._call("snapshots.v1.Snapshots/Stat", request)
            return True
        return False

    async def _apply(self, layer: ImageTree, diff_id: str, parent: str) -> str:
        """Extracts a layer into a new snapshot, and returns its key."""
        key = f"extract-{secrets.token_hex(8)}"
        prepare = own.PrepareSnapshotRequest(snapshotter=self._snapshotter, key=key, parent=parent)
        prepared = await self._call("snapshots.v1.Snapshots/Prepare", prepare)
        mounts = own.SnapshotMounts.FromString(prepared).mounts
        apply = own.ApplyRequest(diff=content_blobs.descriptor(layer), mounts=mounts)
        applied = own.ApplyResponse.FromString(await self._call("diff.v1.Diff/Apply", apply))
        if applied.applied.digest != diff_id:  # Other images would reuse the wrong snapshot.
            raise InvalidInput(f"layer {layer.blob.digest[:19]} differs from the configuration")
        return key

    async def _call(self, method: str, request: Message) -> bytes:
        return await invoke(self._channel, method, request, _TIMEOUT, self._leased)


def _chain_id(parent: str, diff_id: str) -> str:
    """Returns the name of the snapshot that has a layer on top of `parent`."""
    if not parent:
        return diff_id
    return f"sha256:{hashlib.sha256(f'{parent} {diff_id}'.encode()).hexdigest()}"
