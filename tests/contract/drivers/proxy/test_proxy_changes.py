"""Tests that changes reach real proxies without losing a call, and mostly without a reload."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import timedelta

import pytest
from warren.model.errors import DriverError, ProxyUnreachable
from warren.model.proxies import AppProtocol
from warren.model.services import Port

from tests.contract.support import namespaces, proxy_clients, proxy_grpc
from tests.contract.support.proxy_network import (
    GRPC,
    HTTP,
    PORT,
    MeshTask,
    ServiceMesh,
    a_ca,
    an_identity,
)

Call = Callable[[], Awaitable[object]]


def posting(task: MeshTask, port: int = PORT) -> Call:
    """Returns a client that keeps its connection until a response closes it, and never retries."""
    kept: list[proxy_clients.Connection] = []

    async def post() -> None:
        connection = kept.pop() if kept else await task.connect(port=port)
        response = await connection.request(method="POST", body=b"x")
        assert response.seen["bytes"] == 1
        if response.header("connection") == "close":
            connection.writer.close()
        else:
            kept.append(connection)

    return post


@asynccontextmanager
async def under_load(*calls: Call) -> AsyncIterator[None]:
    """Repeats each call during the block, and a few more times after it."""
    ended = False

    async def repeat(call: Call) -> None:
        while not ended:
            await call()
            await asyncio.sleep(0.002)
        for _ in range(3):
            await call()

    async with asyncio.TaskGroup() as group:
        for call in calls:
            group.create_task(repeat(call))
        yield
        ended = True


async def test_renewals_and_new_cas_lose_no_call(mesh: ServiceMesh) -> None:
    mesh.declare("api", GRPC, Port(target=80, app_protocol=AppProtocol.HTTP), allow_from=("web",))
    api, web = await mesh.start("api", None), await mesh.start("web")
    await proxy_grpc.serve(api)
    await api.listen(80, proxy_clients.describe_requests)
    channel = await proxy_grpc.channel(web)

    async def issue(trusted: str) -> None:
        for task in mesh.tasks:
            task.identity = replace(an_identity(mesh.ca, task.service), trusted_cas=trusted)
        await mesh.apply()

    posts = (posting(web, 80) for _ in range(3))
    async with under_load(*posts, *(lambda: proxy_grpc.where(channel),) * 3):
        for _ in range(2):
            workers = [task.workers()[-1] for task in mesh.tasks]
            for _ in range(3):
                await issue(mesh.ca.certificate)
            assert [task.workers()[-1] for task in mesh.tasks] == workers
            new = a_ca()
            both = mesh.ca.certificate + new.certificate
            await issue(both)
            mesh.ca = new
            await issue(both)
            await issue(new.certificate)

    async with asyncio.timeout(30):
        while len(api.workers()) > 1:  # noqa: ASYNC110 - no event
            await asyncio.sleep(0.05)


async def test_a_renewal_replaces_the_connections_of_the_old_certificate(mesh: ServiceMesh) -> None:
    web, _ = await mesh.pair()
    await web.request()

    web.identity = an_identity(mesh.ca, "web", remaining=timedelta(minutes=-1))
    await web.apply()
    assert (await web.request()).status in (502, 503)

    web.identity = an_identity(mesh.ca, "web")
    await web.apply()
    assert (await web.request()).status == 200


async def test_a_renewal_costs_one_handshake_and_not_one_for_each_request(
    mesh: ServiceMesh,
) -> None:
    web, _ = await mesh.pair()

    for _ in range(3):
        web.identity = an_identity(mesh.ca, "web")
        await web.apply()
        for _ in range(10):
            await web.request()

    assert "\nCumSslConns: 3\n" in await web.sockets.query("show info")


async def test_an_old_process_follows_the_endpoints_of_the_new_one(mesh: ServiceMesh) -> None:
    web, first = await mesh.pair()
    kept = await web.connect()
    await kept.request()
    mesh.declare("later", HTTP, allow_from=("web",))
    await mesh.apply()
    second = await mesh.start("api")
    mesh.withdraw(first)
    await mesh.apply()
    await first.stop_proxy()

    response = await kept.request(method="POST", body=b"x")

    assert response.seen["task"] == second.address
    assert response.seen["headers"]["Warren-Caller"] == "web"
    assert response.header("connection") == "close"


async def test_an_old_process_retries_its_connection_to_the_new_one(mesh: ServiceMesh) -> None:
    web, api = await mesh.pair()
    kept = await web.connect()
    await kept.request()
    mesh.declare("later", HTTP, allow_from=("web",))
    await mesh.apply()
    # The real failure needs a race in HAProxy, so the kernel refuses one connection instead.
    once = f"ip daddr {web.resolve('api')} tcp flags syn limit rate 1/day burst 1 packets"
    rules = (
        "add table ip fault",
        "add chain ip fault calls { type filter hook output priority -200; }",
        f"add rule ip fault calls {once} counter reject with tcp reset",
    )
    namespaces.run("nft -f -", text="\n".join(rules), netns=web.namespace)

    response = await kept.request(method="POST", body=b"x")

    assert response.status == 200
    assert (response.seen["task"], response.seen["bytes"]) == (api.address, 1)
    assert "counter packets 1 " in namespaces.run("nft list table ip fault", netns=web.namespace)


async def test_turning_a_callees_proxy_on_and_off_loses_no_call(mesh: ServiceMesh) -> None:
    mesh.declare("api", HTTP, allow_from=("web",), proxied=False)
    plain, web = await mesh.start("api", proxied=False), await mesh.start("web")

    async def reached() -> tuple[str, str | None]:
        await mesh.apply()
        seen = (await web.request()).seen
        return seen["task"], seen["headers"].get("Warren-Caller")

    assert await reached() == (plain.address, None)
    mesh.declare("api", proxied=True)
    assert await reached() == (plain.address, None)
    async with under_load(posting(web), posting(web), web.request):
        workers, proxied = web.workers()[-1:], await mesh.start("api")
        mesh.withdraw(plain)
        assert await reached() == (proxied.address, "web")
        mesh.declare("api", proxied=False, endpoints=(plain.endpoint, proxied.endpoint))
        await mesh.apply()
        assert web.workers()[-1:] == workers
        mesh.withdraw(proxied)
        assert await reached() == (plain.address, None)


async def test_a_new_agent_adopts_a_proxy_without_a_reload(mesh: ServiceMesh) -> None:
    web, first = await mesh.pair()
    mesh.declare("aaa", HTTP, allow_from=("web",))  # Its listener is not the first one.
    second = await mesh.start("api", proxied=False)
    await mesh.apply()
    before = (web.workers()[-1], first.workers()[-1], web.rule_loads)

    mesh.restart_agent()
    mesh.withdraw(first)
    web.identity = an_identity(mesh.ca, "web")
    await mesh.apply()

    assert {(await web.request()).seen["task"] for _ in range(4)} == {second.address}
    assert (web.workers()[-1], first.workers()[-1], web.rule_loads) == before


async def test_a_proxy_restarts_from_its_files_and_calls_are_refused_meanwhile(
    mesh: ServiceMesh,
) -> None:
    web, first = await mesh.pair()
    await web.stop_proxy()
    with pytest.raises(ConnectionRefusedError):
        await web.request()
    assert "redirect" in namespaces.run("nft list ruleset", netns=web.namespace)
    mesh.declare("later", HTTP, allow_from=("web",))
    later, second = await mesh.start("later"), await mesh.start("api")
    mesh.withdraw(first)

    with pytest.raises(ProxyUnreachable):
        await web.apply()
    await web.start_proxy(prepare=False)

    assert (await web.request()).seen["task"] == second.address
    assert (await web.request("later")).seen["task"] == later.address


async def test_only_open_calls_make_a_proxy_busy(mesh: ServiceMesh) -> None:
    mesh.declare("api", HTTP, Port(target=5432), allow_from=("web",))
    await mesh.start("api")
    web = await mesh.start("web")
    await mesh.apply()

    async def wait_busy(*, expected: bool) -> None:
        async with asyncio.timeout(20):
            for task in mesh.tasks:
                while await mesh.driver.is_busy(task.id) is not expected:  # noqa: ASYNC110
                    await asyncio.sleep(0.02)

    kept = await web.connect()
    await kept.request()
    await wait_busy(expected=False)
    kept.writer.write(b"POST / HTTP/1.1\r\nHost: test\r\nContent-Length: 1\r\n\r\n")
    await wait_busy(expected=True)
    kept.writer.write(b"x")
    await wait_busy(expected=False)
    await web.connect(port=5432)
    await wait_busy(expected=True)


async def test_failed_changes_keep_the_proxy_running_and_are_repeated(mesh: ServiceMesh) -> None:
    web, api = await mesh.pair()
    squatter = await web.listen(15101, proxy_clients.echo)
    mesh.declare("later", HTTP, allow_from=("web",))
    later = await mesh.start("later")

    with pytest.raises(DriverError, match="cannot load its new configuration"):
        await web.apply()
    assert (await web.request()).seen["task"] == api.address
    squatter.close()

    async def fail() -> None:
        raise DriverError("the runtime is busy")

    with pytest.raises(DriverError, match="busy"):
        await mesh.driver.apply(web.id, web.desired(), fail)
    mesh.restart_agent()
    await web.apply()
    assert (await web.request("later")).seen["task"] == later.address
