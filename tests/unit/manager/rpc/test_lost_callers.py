"""A caller that disappears is routine, and only a bug is logged as one."""

import asyncio

import grpc
import pytest
from warren.manager.rpc.router import abort_with_error
from warren.shielding import shielded

METHOD = "/test.Streams/Write"


@pytest.fixture
async def failed_write():
    """The context of a real stream whose caller has left, and the error of a write to it."""
    blocked, failed = asyncio.Event(), asyncio.Future()

    async def write(context):
        try:
            await context.send_initial_metadata(())
            blocked.set()
            while True:
                await context.write(bytes(2**20))
        except grpc.aio.InternalError as error:
            failed.set_result((context, error))

    async def serve(_, context):
        await shielded(asyncio.create_task(write(context)))  # The cancellation can also come first.

    handlers = {"Write": grpc.stream_stream_rpc_method_handler(serve)}
    server = grpc.aio.server(
        handlers=[grpc.method_handlers_generic_handler("test.Streams", handlers)]
    )
    port = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    async with grpc.aio.insecure_channel(f"127.0.0.1:{port}") as channel:
        call = channel.stream_stream(METHOD)()
        await blocked.wait()
        call.cancel()
        yield await failed
    await server.stop(None)


async def test_a_failed_write_to_a_lost_caller_is_not_logged(failed_write, caplog):
    context, error = failed_write

    for each in (error, KeyError("a bug")):
        with pytest.raises(grpc.aio.BaseError):
            await abort_with_error(context, METHOD, each)

    assert [str(each.exc_info[1]) for each in caplog.records if each.exc_info] == ["'a bug'"]
