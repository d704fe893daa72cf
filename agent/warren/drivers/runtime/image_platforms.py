"""For which platforms an image exists, when it does not for this one.

A runtime that finds no build for its platform in an image's index says only that, and drops the
index. So the index is pulled once more, under a lease of ours, which keeps it until it is read: by
the runtime, as it alone knows mirrors, authorities and credentials. Only containerd has leases;
from another runtime nothing is learnt, which is an answer, too.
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
from warren.drivers.runtime.containerd_calls import NAMESPACE, ask

_CALL = 10.0
_INDEX_BYTES_MAX = 4 * 2**20
_EXPIRY = timedelta(hours=1)
"""Of a lease that an agent which died in the middle has left."""
_MACHINES = {"x86_64": "amd64", "aarch64": "arm64"}


def here() -> str:
    """This host's platform, as images call it: `amd64`."""
    machine = platform.machine()
    return _MACHINES.get(machine, machine)


def no_build(image: str, platforms: Iterable[str]) -> str:
    """`image web:1 has no build for arm64 (only amd64)`."""
    only = ", ".join(sorted(set(platforms)))
    return f"image {image} has no build for {here()}{f' (only {only})' if only else ''}"


async def offered(channel: grpc.aio.Channel, pull: cri.PullImageRequest) -> tuple[str, ...]:
    """Platforms in the index that the pull finds; none where the runtime does not tell."""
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
            await images.PullImage(pull, timeout=_CALL, metadata=(("containerd-lease", lease),))
        return await _read(channel, lease)
    except (grpc.aio.AioRpcError, ValueError):
        return ()
    finally:
        with suppress(grpc.aio.AioRpcError):
            await _leases(channel, "Delete", own.LeaseRequest(id=lease))


async def _read(channel: grpc.aio.Channel, lease: str) -> tuple[str, ...]:
    """Platforms of all indexes that the lease holds."""
    listed = await _leases(channel, "ListResources", own.LeaseRequest(id=lease))
    found: list[str] = []
    for resource in own.LeaseResources.FromString(listed).resources:
        if resource.type == "content":
            found += _platforms(json.loads(await _content(channel, resource.id)))
    return tuple(dict.fromkeys(found))


def _platforms(index: Mapping[str, Any]) -> list[str]:
    """Attestations are in an index, too; their platform is `unknown`."""
    entries = (entry.get("platform", {}) for entry in index.get("manifests", ()))
    return [_name(entry) for entry in entries if entry.get("architecture", "unknown") != "unknown"]


def _name(entry: Mapping[str, str]) -> str:
    """`amd64`, `arm/v7`, `windows/amd64`: what goes without saying is left out."""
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
    return await ask(channel, f"leases.v1.Leases/{method}", request)


async def _content(channel: grpc.aio.Channel, digest: str) -> bytes:
    call: Any = channel.unary_stream("/containerd.services.content.v1.Content/Read", None, None)
    request = own.ReadContentRequest(digest=digest).SerializeToString()
    data = b""
    async for piece in call(request, timeout=_CALL, metadata=NAMESPACE):
        data += own.ReadContentResponse.FromString(piece).data
        if len(data) > _INDEX_BYTES_MAX:
            raise ValueError("too large for an index")
    return data
