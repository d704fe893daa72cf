"""Finds the platforms that an image supports, when this host's platform is not among them.

A runtime that finds no match in an image's index reports only that, and discards the index. The
image is therefore pulled again under our own lease, which retains the index until it has been read.
The runtime does the pull, because only it knows the mirrors, CAs and credentials. Only containerd
has leases; with other runtimes, the result is empty.
"""

import json
import platform
import secrets
from collections.abc import Iterable, Mapping
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any

import grpc

from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime import cri_pb2 as cri
from warren.drivers.runtime import cri_pb2_grpc
from warren.drivers.runtime.containerd_calls import NAMESPACE, invoke
from warren.model.architectures import normalized

_CALL_TIMEOUT = 10.0
_INDEX_BYTES_MAX = 4 * 2**20
_EXPIRY = timedelta(hours=1)
"""The expiry of a lease, in case the agent dies before it deletes the lease."""


def host_architecture() -> str:
    """Returns this host's architecture in OCI terms, such as `amd64`."""
    machine = platform.machine()
    return normalized(machine)


def mismatch_message(image: str, platforms: Iterable[str]) -> str:
    """Returns a message such as `image web:1 has no build for arm64 (only amd64)`."""
    only = ", ".join(sorted(set(platforms)))
    return (
        f"image {image} has no build for {host_architecture()}{f' (only {only})' if only else ''}"
    )


async def available_platforms(
    channel: grpc.aio.Channel, pull: cri.PullImageRequest
) -> tuple[str, ...]:
    """Returns the platforms in the image's index, or none if the runtime cannot provide it."""
    lease = f"warren-platforms-{secrets.token_hex(8)}"
    expiry = (datetime.now(UTC) + _EXPIRY).isoformat(timespec="seconds")
    create = own.CreateLeaseRequest(id=lease, labels={"containerd.io/gc.expire": expiry})
    try:
        await _leases(channel, "Create", create)
    except grpc.aio.AioRpcError:
        return ()
    try:
        with suppress(grpc.aio.AioRpcError):
            images = cri_pb2_grpc.ImageServiceStub(channel)
            await images.PullImage(
                pull, timeout=_CALL_TIMEOUT, metadata=(("containerd-lease", lease),)
            )
        return await _read(channel, lease)
    except (grpc.aio.AioRpcError, ValueError):
        return ()
    finally:
        with suppress(grpc.aio.AioRpcError):
            await _leases(channel, "Delete", own.LeaseRequest(id=lease))


async def _read(channel: grpc.aio.Channel, lease: str) -> tuple[str, ...]:
    """Returns the platforms of all indexes that the lease holds."""
    listed = await _leases(channel, "ListResources", own.LeaseRequest(id=lease))
    found: list[str] = []
    for resource in own.LeaseResources.FromString(listed).resources:
        if resource.type == "content":
            found += _platforms(json.loads(await _content(channel, resource.id)))
    return tuple(dict.fromkeys(found))


def _platforms(index: Mapping[str, Any]) -> list[str]:
    """Returns the platforms in an index, skipping attestations, whose platform is `unknown`."""
    entries = (entry.get("platform", {}) for entry in index.get("manifests", ()))
    return [_name(entry) for entry in entries if entry.get("architecture", "unknown") != "unknown"]


def _name(entry: Mapping[str, str]) -> str:
    """Formats a platform without its default parts: `amd64`, `arm/v7`, `windows/amd64`."""
    system, variant = entry.get("os", "linux"), entry.get("variant", "")
    architecture = entry["architecture"]
    parts = (
        "" if system == "linux" else system,
        architecture,
        "" if (architecture, variant) == ("arm64", "v8") else variant,
    )
    return "/".join(filter(None, parts))


async def _leases(
    channel: grpc.aio.Channel, method: str, request: own.CreateLeaseRequest | own.LeaseRequest
) -> bytes:
    return await invoke(channel, f"leases.v1.Leases/{method}", request)


async def _content(channel: grpc.aio.Channel, digest: str) -> bytes:
    call: Any = channel.unary_stream("/containerd.services.content.v1.Content/Read", None, None)
    request = own.ReadContentRequest(digest=digest).SerializeToString()
    data = b""
    async for piece in call(request, timeout=_CALL_TIMEOUT, metadata=NAMESPACE):
        data += own.ReadContentResponse.FromString(piece).data
        if len(data) > _INDEX_BYTES_MAX:
            raise ValueError("the content is too large for an image index")
    return data
