"""Tests long-lived traffic through HAProxy: bidirectional streams and waiting clients."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from typing import Any

import grpc
from warren.core.edge import plan
from warren.drivers.edge.master import HAProxyProcesses
from warren.model.edges import EdgeRoute, EdgeTable
from warren.model.routes import Route, RouteProtocol

from tests.contract.support import edge_network, edge_websockets, namespaces
from tests.contract.support.edge_network import (
    FIRST,
    PORT,
    SECOND,
    Edge,
    Process,
    a_certificate,
    a_route,
    a_service,
    a_table,
    ask,
)

STREAMER = "10.88.1.9"
HEAD = "GET {path} HTTP/1.1\r\nHost: shop.example\r\n{more}\r\n"
streamer = partial(edge_network.listening, STREAMER, PORT)


@asynccontextmanager
async def client(edge: Edge) -> AsyncIterator[tuple[asyncio.StreamReader, asyncio.StreamWriter]]:
    """Yields a connection to the streaming task through the ingress."""
    await edge.serve(a_route(), a_service(STREAMER))
    reader, writer = await asyncio.open_connection("127.0.0.1", 80)
    try:
        yield reader, writer
    finally:
        writer.close()


async def test_events_arrive_one_by_one(edge: Edge) -> None:
    events = asyncio.Queue[bytes]()

    async def send_events(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        kind = "text/event-stream; charset=utf-8"
        head = f"HTTP/1.1 200 OK\r\nContent-Type: {kind}\r\nTransfer-Encoding: chunked\r\n\r\n"
        writer.write(head.encode())
        while event := await events.get():
            writer.write(b"%x\r\n%s\r\n" % (len(event), event))

    async with streamer(send_events), client(edge) as (reader, writer):
        writer.write(HEAD.format(path="/", more="").encode())
        await reader.readuntil(b"\r\n\r\n")
        for byte in b"data":
            events.put_nowait(bytes([byte]))
            assert await reader.readuntil(b"\r\n") == b"1\r\n"
            assert await reader.readuntil(b"\r\n") == bytes([byte]) + b"\r\n"
        events.put_nowait(b"")


async def test_an_upload_reaches_the_task_while_it_is_sent(edge: Edge) -> None:
    received = asyncio.Queue[bytes]()

    async def take(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        for _ in range(3):
            received.put_nowait(await reader.readexactly(5))
        writer.write(b"HTTP/1.1 204 No Content\r\n\r\n")

    async with streamer(take), client(edge) as (reader, writer):
        writer.write(b"PUT / HTTP/1.1\r\nHost: shop.example\r\nContent-Length: 15\r\n\r\n")
        for part in (b"first", b"secon", b"third"):
            writer.write(part)
            assert await received.get() == part
        assert (await reader.readuntil(b"\r\n")).startswith(b"HTTP/1.1 204")


async def test_a_websocket_outlives_changes_reloads_and_its_task_leaving(
    edge: Edge, process: Process
) -> None:
    async with streamer(edge_websockets.echo), edge_network.tasks(FIRST):
        await edge.serve(a_route(), a_service(STREAMER))
        async with edge_websockets.connected() as is_open:
            for number in range(12):
                table = a_table(a_route(), a_route(f"{number}.example"))
                await edge.serve(table, a_service(FIRST))
                assert await is_open()

            assert await process.reloads() == 12
            async with asyncio.timeout(10):  # Old processes without a connection exit.
                while (count := (await edge.ingress.figures()).old_processes) != 1:
                    assert count > 1
            assert (await ask()).task == FIRST


async def test_only_the_oldest_connections_end_when_old_processes_exceed_their_memory(
    process: Process,
) -> None:
    processes, edge = HAProxyProcesses(process.run_dir), Edge(process.driver())
    async with streamer(edge_websockets.echo), AsyncExitStack() as stack:
        await edge.serve(a_route(), a_service(STREAMER))
        sockets = []
        for number in range(2):
            sockets.append(await stack.enter_async_context(edge_websockets.connected()))
            await edge.serve(a_table(a_route(), a_route(f"{number}.example")), a_service(STREAMER))
        memory = sum(each.memory_bytes for each in await processes.old())

        edge.ingress = process.driver(old_memory_bytes=memory * 3 // 4)
        await edge.serve(a_route(), a_service(STREAMER))

        assert [await is_open() for is_open in sockets] == [False, True]


async def test_a_delay_is_reported_while_old_processes_use_much_memory(
    process: Process,
) -> None:
    edge = Edge(process.driver(old_memory_bytes=1024, reload_pause=0.01))
    async with streamer(edge_websockets.echo):
        await edge.serve(a_route(), a_service(STREAMER))
        async with edge_websockets.connected() as is_open:
            await edge.serve(a_table(a_route(), a_route("a.example")), a_service(STREAMER))
            table = a_table(a_route(), a_route("b.example"))
            wanted = plan.plan(
                table, {"web": a_service(STREAMER)}, plan.EdgeSecretValues(), edge.served
            )

            async with asyncio.timeout(10):
                while not (report := await edge.ingress.apply(wanted.served)).delay:
                    assert report.again_after is not None

            assert report.pending == ("web.routes[1]",)
            assert "open connections use most of the 1 KiB" in report.delay
            assert await is_open()


async def test_a_slot_can_change_only_its_port(edge: Edge, process: Process) -> None:
    async def close(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.close()  # The first port only passes HAProxy's check.

    async with edge_network.listening(FIRST, PORT, close), edge_network.tasks(FIRST, port=8081):
        await edge.serve(a_route(), a_service(FIRST))

        sockets = HAProxyProcesses(process.run_dir)
        await sockets.execute((f"set server web.routes.0/t1 addr {FIRST} port 8081",))

        async with asyncio.timeout(10):  # HAProxy 3.0 applies the change after its reply.
            while " 8081 " not in await sockets.query("show servers state web.routes.0"):
                continue
        assert (await ask()).task == FIRST


async def test_requests_wait_for_the_first_task(edge: Edge) -> None:
    async with edge_network.tasks(FIRST):
        await edge.serve(a_route(), a_service(vip=""))
        waiting = asyncio.create_task(ask())
        async with asyncio.timeout(10):
            while not (await edge.ingress.figures()).routes["web.routes[0]"].sessions:
                assert not waiting.done(), waiting.result()

        await edge.serve(a_route(), a_service(FIRST, vip=""))

        assert (await waiting).task == FIRST


async def test_only_reads_are_retried_when_a_task_closes_the_connection(edge: Edge) -> None:
    asked = []

    async def close(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if head := await reader.read(1000):
            asked.append(head.split(b" ")[0])

    async with streamer(close), edge_network.tasks(SECOND):
        await edge.serve(a_route(), a_service(STREAMER, SECOND))

        reads = [(await ask()).status for _ in range(4)]
        writes = sorted([(await ask(method="POST")).status for _ in range(2)])

    assert reads == [200] * 4
    assert writes == [200, 502]
    assert asked.count(b"POST") == 1


async def test_grpc_is_streamed_both_ways(edge: Edge) -> None:
    async def double(requests: AsyncIterator[bytes], _: Any) -> AsyncIterator[bytes]:
        async for request in requests:
            yield request * 2

    handler = grpc.stream_stream_rpc_method_handler(double)
    server = grpc.aio.server()
    server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler("a", {"b": handler}),))
    namespaces.run(f"ip address replace {STREAMER}/32 dev lo")
    server.add_insecure_port(f"{STREAMER}:{PORT}")
    await server.start()
    own = a_certificate("shop.example")
    route = Route(host="shop.example", protocol=RouteProtocol.H2)
    table = EdgeTable(
        routes={"r": EdgeRoute(id="r", route=route, service="web", target=PORT, certificate="own")}
    )
    secrets = plan.EdgeSecretValues(certificates={"own": own})
    assert await edge.serve(table, a_service(STREAMER), secrets=secrets) == {}

    trusted = own.pem.partition("-----BEGIN PRIVATE")[0].encode()
    channel = grpc.aio.secure_channel(
        "127.0.0.1:443",
        grpc.ssl_channel_credentials(trusted),
        options=(("grpc.ssl_target_name_override", "shop.example"),),
    )
    async with channel:
        call: Any = channel.stream_stream("/a/b")()  # type: ignore[call-arg]
        for word in (b"one", b"two"):
            await call.write(word)
            assert await call.read() == word * 2
        await call.done_writing()
    await server.stop(None)
