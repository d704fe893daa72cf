"""A gRPC server and client in the namespaces of tasks."""

from collections.abc import AsyncIterator
from typing import Any

import grpc

from tests.contract.support import namespaces
from tests.contract.support.proxy_network import PORT, MeshTask

_CALLER = "warren-caller"


async def serve(task: MeshTask) -> None:
    """Serves `/test/Where`, which returns the task's address, and the stream `/test/Echo`."""

    async def where(_: bytes, __: Any) -> bytes:
        return task.address.encode()

    async def echo(messages: AsyncIterator[bytes], context: Any) -> AsyncIterator[bytes]:
        async for message in messages:
            yield message
        context.set_trailing_metadata((("caller", dict(context.invocation_metadata())[_CALLER]),))

    methods = {
        "Where": grpc.unary_unary_rpc_method_handler(where),
        "Echo": grpc.stream_stream_rpc_method_handler(echo),
    }
    server = grpc.aio.server(handlers=(grpc.method_handlers_generic_handler("test", methods),))
    with namespaces.entered(task.namespace):
        server.add_insecure_port(f"{task.address}:{PORT}")
    await server.start()
    task.mesh.stack.push_async_callback(server.stop, None)


async def channel(task: MeshTask, to: str = "api") -> grpc.aio.Channel:
    """Returns a channel from the task that never retries."""
    opened = grpc.aio.insecure_channel(await task.grpc_target(to), (("grpc.enable_retries", 0),))
    return await task.mesh.stack.enter_async_context(opened)


async def where(opened: grpc.aio.Channel) -> str:
    """Returns the address of the task that answers a call."""
    return str((await opened.unary_unary("/test/Where")(b"", timeout=30)).decode())
