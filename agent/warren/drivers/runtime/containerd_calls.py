"""Calls containerd's native API, by default for CRI's objects. Raises gRPC errors unchanged."""

from typing import Any

import grpc
from google.protobuf.message import Message

Metadata = tuple[tuple[str, str], ...]
NAMESPACE: Metadata = (("containerd-namespace", "k8s.io"),)
_TIMEOUT = 10.0


async def invoke(
    channel: grpc.aio.Channel,
    method: str,
    request: Message,
    timeout: float | None = _TIMEOUT,
    metadata: Metadata = NAMESPACE,
) -> bytes:
    """Calls a method, such as `containers.v1.Containers/Get`, and returns the raw response."""
    call: Any = channel.unary_unary(f"/containerd.services.{method}", None, None)
    response: bytes = await call(request.SerializeToString(), timeout=timeout, metadata=metadata)
    return response


class ignoring:  # noqa: N801 - it is used like contextlib.suppress
    """Suppresses the gRPC error with this code."""

    def __init__(self, code: grpc.StatusCode) -> None:
        self._code = code

    def __enter__(self) -> None:
        pass

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> bool:
        return isinstance(error, grpc.aio.AioRpcError) and error.code() is self._code
