"""Tests which task a call reaches through real proxies, and what its application sees."""

import asyncio
from collections import Counter
from dataclasses import replace

import grpc
import pytest
from warren.model.assignments import PinnedSources, SlotHolder
from warren.model.proxies import AppProtocol, MtlsMode
from warren.model.services import Affinity, Port

from tests.contract.support import namespaces, proxy_grpc
from tests.contract.support.proxy_clients import describe_requests
from tests.contract.support.proxy_network import GRPC, HTTP, PORT, SOURCE, TCP, ServiceMesh


async def test_the_application_learns_its_caller(mesh: ServiceMesh) -> None:
    web, api = await mesh.pair()

    seen = (await web.request(headers={"warren-caller": "admin", "Warren_Caller": "admin"})).seen

    assert seen["headers"] == {"Host": "test", "Warren-Caller": "web"}
    assert (seen["task"], seen["source"]) == (api.address, SOURCE)
    assert "config :" not in web.log.read_text() + api.log.read_text()
    # The service calls itself, and the proxies keep their connection for the next client.
    assert (await api.request()).seen["headers"]["Warren-Caller"] == "api"
    for _ in range(5):
        await web.request()
    assert "\nCumSslConns: 1\n" in await web.sockets.query("show info")


async def test_weights_and_pins_apply_to_each_request(mesh: ServiceMesh) -> None:
    mesh.declare("api", HTTP, allow_from=("web",))
    old = await mesh.start("api", weight=9_000_000)
    new = await mesh.start("api", weight=1_000_000, pinned=True, proxied=False)
    web = await mesh.start("web")
    connection = await web.connect()

    async def reached(count: int) -> Counter[str]:
        await mesh.apply()
        return Counter([(await connection.request()).seen["task"] for _ in range(count)])

    assert (await reached(100))[new.address] in range(9, 12)
    mesh.declare("api", pin=PinnedSources(networks=(f"{web.address}/32",), revision=2))
    assert await reached(20) == {new.address: 20}
    mesh.declare("api", pin=PinnedSources(networks=("192.0.2.0/24",), revision=2))
    assert (await reached(20))[old.address] >= 17
    mesh.declare("api", affinity=Affinity.SOURCE)
    await mesh.apply()
    connection = await web.connect()
    assert len(await reached(30)) == 1


async def test_a_canary_gets_its_share_of_one_grpc_connection(mesh: ServiceMesh) -> None:
    mesh.declare("api", GRPC, allow_from=("web",))
    old, new = await mesh.start("api", None, weight=90), await mesh.start("api", None, weight=10)
    await proxy_grpc.serve(old)
    await proxy_grpc.serve(new)
    channel = await proxy_grpc.channel(await mesh.start("web"))

    reached = Counter([await proxy_grpc.where(channel) for _ in range(100)])

    assert reached[new.address] in range(9, 12)


async def test_ranges_and_the_longest_names(mesh: ServiceMesh) -> None:
    callee, caller = "a" * 63, "w" * 63
    ranges = (
        Port(target=7000, target_end=7002),
        Port(target=8000, target_end=8002, app_protocol=AppProtocol.HTTP),
    )
    mesh.declare(callee, *ranges, allow_from=(caller,))
    tasks = (await mesh.start(callee), await mesh.start(callee, proxied=False))
    web = await mesh.start(caller)
    await mesh.apply()

    for port in (7000, 7002, 8001, 8002):
        seen = [(await web.request(callee, port=port)).seen for _ in tasks]
        assert {(each["task"], each["port"]) for each in seen} == {(t.address, port) for t in tasks}
    with pytest.raises(ConnectionRefusedError):
        await web.connect(callee, 7003)


async def test_a_callee_that_comes_later_and_has_no_endpoint_at_first(mesh: ServiceMesh) -> None:
    web = await mesh.start("web")
    mesh.declare("api", HTTP, Port(target=5432), allow_from=("web",))
    await mesh.apply()

    assert (await web.request()).status == 503
    with pytest.raises(ConnectionRefusedError):
        await web.connect(port=5432)

    workers, api = web.workers()[-1:], await mesh.start("api")
    await mesh.apply()

    assert (await web.request()).seen["task"] == api.address
    assert (await web.request(port=5432)).seen["task"] == api.address
    assert web.workers()[-1:] == workers


async def test_calls_succeed_while_the_proxies_disagree_on_a_protocol(mesh: ServiceMesh) -> None:
    web, api = await mesh.pair(TCP)
    http2 = replace(HTTP, app_protocol=AppProtocol.HTTP2)

    for task, port in ((api, HTTP), (web, HTTP), (web, http2), (web, HTTP), (api, TCP)):
        mesh.declare("api", port)
        await task.apply()
        # The first request may use a connection to the callee's old process.
        _, last = [(await web.request(method="POST", body=b"x")).seen for _ in range(2)]

        assert last["headers"].get("Warren-Caller") == (None if port is TCP else "web")


@pytest.mark.parametrize("port", [TCP, HTTP, GRPC], ids=["tcp", "http", "grpc"])
async def test_each_member_of_a_strict_stateful_service_is_called_with_mutual_tls(
    mesh: ServiceMesh, port: Port
) -> None:
    holders = (SlotHolder(slot=1, task_id="t"),)
    mesh.declare("api", port, allow_from=("web",), mtls=MtlsMode.STRICT, holders=holders)
    members = [await mesh.start("api", None) for _ in range(2)]
    web = await mesh.start("web")
    for each in members:
        await (proxy_grpc.serve(each) if port is GRPC else each.listen(PORT, describe_requests))
    mesh.withdraw(members[1])  # A member that is not ready has a name too.
    mesh.declare("api", starting=(members[1].endpoint,))
    await mesh.apply()

    async def reached(to: str) -> str:
        if port is GRPC:
            return await proxy_grpc.where(await proxy_grpc.channel(web, to))
        return (await web.request(to)).seen["task"]

    addresses = [each.address for each in members]
    assert [await reached(each) for each in (*addresses * 2, "api")] == [
        *addresses * 2,
        addresses[0],
    ]
    (stats,) = (await web.statistics()).outbound
    assert (stats.counts.calls, stats.mtls_endpoints, stats.plaintext_endpoints) == (5, 1, 0)
    await members[1].stop_proxy()
    with pytest.raises((AssertionError, ConnectionError, grpc.aio.AioRpcError)):
        await reached(addresses[1])


async def test_new_grpc_calls_reach_the_replacement_of_a_lost_task(mesh: ServiceMesh) -> None:
    web, lost = await mesh.pair(GRPC, None)
    await proxy_grpc.serve(lost)
    stream = (await proxy_grpc.channel(web)).stream_stream("/test/Echo")()
    await stream.write(b"x")
    await stream.read()

    namespaces.silence(lost.namespace)
    mesh.withdraw(lost)
    await web.apply()  # The node does not reset the connection in this test.
    stream.cancel()
    replacement = await mesh.start("api", None)
    await proxy_grpc.serve(replacement)
    await web.apply()

    channel = await proxy_grpc.channel(web)
    assert {await proxy_grpc.where(channel) for _ in range(4)} == {replacement.address}


async def test_concurrent_grpc_calls_reuse_their_connections(mesh: ServiceMesh) -> None:
    web, api = await mesh.pair(GRPC, None)
    await proxy_grpc.serve(api)
    channel = await proxy_grpc.channel(web)

    for _ in range(20):
        await asyncio.gather(*(proxy_grpc.where(channel) for _ in range(5)))

    info = await web.sockets.query("show info")
    assert int(info.partition("\nCumSslConns: ")[2].split()[0]) <= 10
