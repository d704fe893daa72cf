"""Tests which task a call reaches through real proxies, and what its application sees."""

from collections import Counter
from dataclasses import replace

import pytest
from warren.model.assignments import PinnedSources
from warren.model.proxies import AppProtocol
from warren.model.services import Affinity, Port

from tests.contract.support import proxy_grpc
from tests.contract.support.proxy_network import GRPC, HTTP, TCP, ServiceMesh


async def test_the_application_learns_its_caller(mesh: ServiceMesh) -> None:
    web, api = await mesh.pair()

    seen = (await web.request(headers={"warren-caller": "admin", "Warren_Caller": "admin"})).seen

    assert seen["headers"] == {"Host": "test", "Warren-Caller": "web"}
    assert (seen["task"], seen["source"]) == (api.address, api.address)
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
