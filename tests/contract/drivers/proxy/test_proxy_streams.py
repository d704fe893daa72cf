"""Tests that applications do not notice the proxies, whatever they send."""

import asyncio

import grpc
from warren.model.proxies import AppProtocol
from warren.model.services import Port

from tests.contract.support import edge_websockets, proxy_clients, proxy_grpc
from tests.contract.support.proxy_network import GRPC, HTTP, ServiceMesh

Reader, Writer = asyncio.StreamReader, asyncio.StreamWriter


async def greet_and_count(reader: Reader, writer: Writer) -> None:
    """Speaks first, and responds only after the client has closed its side."""
    writer.write(b"220 ready\r\n")
    writer.write(str(len(await reader.read())).encode())


async def test_a_port_that_is_declared_http_but_is_not(mesh: ServiceMesh) -> None:
    web, _ = await mesh.pair(HTTP, greet_and_count)

    response = await web.request(method="POST")
    connection = await web.connect()
    connection.writer.write(b"\x00\x00\x00\x08\x04\xd2\x16\x2f")  # PostgreSQL's SSLRequest
    rejection = await connection.response()

    assert (response.status, rejection.status) == (502, 400)
    assert b"not http" in response.body


async def test_headers_trailers_and_bodies_arrive(mesh: ServiceMesh) -> None:
    web, _ = await mesh.pair()
    connection = await web.connect()
    headers = {"Cookie": "c" * 20_000, "api_key": "1", "Content-Type": "a/b", "X-Own": "Value"}

    response = await connection.request(headers=headers)
    assert response.seen["headers"] == {
        **{name.replace("X-Own", "x-own"): value for name, value in headers.items()},
        "Host": "test",
        "Warren-Caller": "web",
    }
    assert list(response.headers) == ["Content-Length"]

    expecting = {"Expect": "100-continue", "Transfer-Encoding": "chunked"}
    assert (await connection.request(method="PUT", headers=expecting)).status == 100
    connection.writer.write(b"3\r\nabc\r\n0\r\nsum: 1\r\n\r\n")
    seen = (await connection.response()).seen
    assert (seen["bytes"], seen["trailers"]) == (3, {"sum": "1"})


async def test_a_post_of_100_mb(mesh: ServiceMesh) -> None:
    web, _ = await mesh.pair()

    response = await web.request(method="POST", body=bytes(100_000_000))

    assert response.seen["bytes"] == 100_000_000


async def test_long_connections_outlast_reloads_of_both_proxies(mesh: ServiceMesh) -> None:
    ports = (GRPC, Port(target=80, app_protocol=AppProtocol.HTTP), Port(target=5432))
    mesh.declare("api", *ports, allow_from=("web",))
    api, web = await mesh.start("api", None), await mesh.start("web")
    await proxy_grpc.serve(api)
    await api.listen(80, edge_websockets.echo)
    await api.listen(5432, proxy_clients.echo)
    stream = (await proxy_grpc.channel(web)).stream_stream("/test/Echo")(
        metadata=(("large", "x" * 7000),)
    )
    websocket, database = await web.connect(port=80), await web.connect(port=5432)
    key = "A" * 22 + "=="
    upgrade = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Key": key}
    assert (await websocket.request(headers=upgrade)).status == 101

    for port in (9001, 9002, None):
        await stream.write(b"message")
        assert await stream.read() == b"message"
        for connection in (websocket, database):
            connection.writer.write(b"x")
            assert await connection.reader.read(1) == b"x"
        if port is not None:
            mesh.declare("api", *ports, Port(target=port))
            await mesh.apply()

    await stream.done_writing()
    assert await stream.code() is grpc.StatusCode.OK
    assert (await stream.trailing_metadata())["caller"] == "web"
