"""Tests the traffic policies and the statistics through real proxies.

Some tests cover several cases, because starting the proxies takes most of their time.
"""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import timedelta
from typing import Any

import grpc
import pytest
from warren.model.proxies import CircuitBreaker, ProxySettings, TrafficPolicy
from warren.model.proxy_stats import LATENCY_BOUNDS_MS, CallCounts, OutboundStats
from warren.model.services import Port

from tests.contract.support import namespaces, proxy_clients
from tests.contract.support.proxy_network import GRPC, HTTP, PORT, TCP, MeshTask, ServiceMesh

LONG_EJECTION = CircuitBreaker(ejection_time=timedelta(hours=1))
PORTS = range(PORT, PORT + 8)
"""Each port has its own circuit breaker and retry budget, so each case uses a new one."""


class Application:
    """Responds with `status`, except that `/broken` always fails and `/hold` waits for `gate`."""

    def __init__(self) -> None:
        self.status, self.requests = 200, 0
        self.gate = asyncio.Event()

    async def __call__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while True:
            path = (await proxy_clients.read_message(reader)).first_line.split(" ")[1]
            self.requests += 1
            if path == "/hold":
                await self.gate.wait()
            status = 503 if path == "/broken" else self.status
            writer.write(f"HTTP/1.1 {status} X\r\nContent-Length: 0\r\n\r\n".encode())


class Services:
    """A task of `web`, and tasks of `api`."""

    def __init__(self, web: MeshTask, api: list[MeshTask], applications: list[Application]) -> None:
        self.web, self.api, self.applications = web, api, applications
        self.port, self._unused_ports = PORT, iter(PORTS)

    def next_case(self, *statuses: int) -> None:
        """Moves to an unused port, and sets the status of each task."""
        self.port = next(self._unused_ports)
        for application, status in zip(self.applications, statuses, strict=True):
            application.status, application.requests = status, 0

    @property
    def received(self) -> list[int]:
        return [each.requests for each in self.applications]

    async def send(
        self, count: int, method: str = "GET", path: str = "/", *, connections: int = 1
    ) -> Counter[int]:
        """Sends requests on kept connections, and counts the statuses of the responses."""
        turns, statuses = iter(range(count)), Counter[int]()

        async def send_in_turn() -> None:
            connection = await self.web.connect(port=self.port)
            for _ in turns:
                status = (await connection.request(path, method=method)).status
                statuses[status] += 1

        await asyncio.gather(*(send_in_turn() for _ in range(connections)))
        return statuses

    async def stats(self) -> OutboundStats:
        return await stats_of(self.web, self.port)


async def start(mesh: ServiceMesh, tasks: int, ports: int = 1, **policy: Any) -> Services:
    declared = (replace(HTTP, target=port) for port in PORTS[:ports])
    traffic_policy = TrafficPolicy(**{"circuit_breaker": LONG_EJECTION, **policy})
    mesh.declare("api", *declared, allow_from=("web",), traffic_policy=traffic_policy)
    applications = [Application() for _ in range(tasks)]
    api = await asyncio.gather(*(mesh.start("api", each) for each in applications))
    return Services(await mesh.start("web"), api, applications)


async def stats_of(task: MeshTask, port: int = PORT) -> OutboundStats:
    return next(each for each in (await task.statistics()).outbound if each.port == port)


async def test_the_retry_table(mesh: ServiceMesh) -> None:
    services = await start(mesh, tasks=3, ports=8)

    services.next_case(503, 200, 200)
    assert (await services.send(150), services.received) == ({200: 150}, [5, 75, 75])
    stats = await services.stats()
    assert sum(stats.counts.latency_buckets) == 150
    assert len(stats.counts.latency_buckets) == len(LATENCY_BOUNDS_MS) + 1
    assert replace(stats, active=0, counts=replace(stats.counts, latency_buckets=())) == (
        OutboundStats(
            callee="api",
            port=PORT,
            counts=CallCounts(calls=150, retries=5, latency_sum_ms=stats.counts.latency_sum_ms),
            mtls_endpoints=3,
            ejected=(services.api[0].address,),
        )
    )

    services.next_case(502, 200, 200)
    assert await services.send(150, "HEAD", connections=24) == {200: 150}

    services.next_case(503, 200, 200)
    assert await services.send(60, "POST") == {200: 55, 503: 5}
    assert (sum(services.received), (await services.stats()).counts.failures) == (60, 5)

    services.next_case(500, 200, 200)
    assert await services.send(60) == {200: 55, 500: 5}

    services.next_case(503, 503, 200)
    assert (await services.send(60), services.received) == ({200: 60}, [5, 5, 60])

    services.next_case(503, 503, 503)
    assert await services.send(150) == {503: 150}
    assert 150 < sum(services.received) <= 1.25 * 150
    assert (await services.stats()).ejected == ()

    services.next_case(503, 503, 503)
    assert await services.send(400, connections=8) == {503: 400}
    assert sum(services.received) <= 1.25 * 400

    services.next_case(200, 200, 200)
    assert await services.send(40, "POST", "/broken") == {503: 40}
    assert (await services.stats()).ejected == ()


async def test_a_request_that_fails_on_a_reused_connection_is_retried_on_a_new_one(
    mesh: ServiceMesh,
) -> None:
    services = await start(mesh, tasks=1)
    services.next_case(200)
    await services.send(1)
    services.applications[0].status = 503
    await mesh.start("api")
    await mesh.apply()

    response = await services.web.request()

    assert response.seen["headers"] == {"Host": "test", "Warren-Caller": "web"}
    assert services.received == [2]


async def test_retries_and_the_circuit_breaker_can_be_turned_off(mesh: ServiceMesh) -> None:
    never = CircuitBreaker(consecutive_failures=0)
    services = await start(mesh, tasks=2, retries=0, circuit_breaker=never)
    services.next_case(503, 200)

    assert await services.send(20) == {200: 10, 503: 10}
    assert (await services.stats()).counts.failures == 10


async def test_an_ejected_task_returns(mesh: ServiceMesh) -> None:
    breaker = CircuitBreaker(consecutive_failures=2, ejection_time=timedelta(seconds=1))
    services = await start(mesh, tasks=2, circuit_breaker=breaker)
    services.next_case(503, 200)
    await services.send(4)
    assert (await services.stats()).ejected == (services.api[0].address,)
    services.applications[0].status = 200

    async with asyncio.timeout(30):
        while services.received[0] == 2:
            assert await services.send(1, "POST") == {200: 1}
            await asyncio.sleep(0.05)


async def test_the_last_task_is_never_ejected(mesh: ServiceMesh) -> None:
    services = await start(mesh, tasks=2)
    services.next_case(503, 200)
    await services.send(20)
    assert (await services.stats()).ejected == (services.api[0].address,)

    services.applications[0].status = 200
    mesh.withdraw(services.api[1])
    await mesh.apply()
    assert await services.send(1, "POST") == {200: 1}

    mesh.withdraw(services.api[0])
    await mesh.apply()
    response = await services.web.request()
    assert (response.status, response.body) == (
        503,
        b"Cannot connect to the called service: no task is ready.\n",
    )


async def test_a_timeout_is_not_retried_and_cuts_no_tunnel(mesh: ServiceMesh) -> None:
    async def upgrade(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await proxy_clients.read_message(reader)
        writer.write(b"HTTP/1.1 101 X\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n")
        await proxy_clients.echo(reader, writer)

    policy, application = TrafficPolicy(timeout=timedelta(milliseconds=500)), Application()
    ports = HTTP, replace(HTTP, target=8081), replace(TCP, target=8082)
    mesh.declare("api", *ports, allow_from=("web",), traffic_policy=policy)
    api = await mesh.start("api", None)
    for port, handler in zip(PORTS, (application, upgrade, proxy_clients.echo), strict=False):
        await api.listen(port, handler)
    web = await mesh.start("web")
    upgraded, database = await web.connect(port=8081), await web.connect(port=8082)
    await upgraded.request(headers={"Connection": "Upgrade", "Upgrade": "echo"})

    responses = [await web.request(path="/hold") for _ in range(2)]

    cause = "The called task was silent for its traffic_policy.timeout of 500ms."
    assert {(each.status, each.header("Warren-Error")) for each in responses} == {(504, cause)}
    assert application.requests == 2
    assert (await stats_of(web)).counts.latency_sum_ms >= 990
    for tunnel in (upgraded, database):
        tunnel.writer.write(b"open\n")
        assert await tunnel.reader.readline() == b"open\n"


async def test_the_concurrency_limit_covers_all_callers(mesh: ServiceMesh) -> None:
    services = await start(mesh, tasks=1, max_concurrent_requests=2)
    callers = [services.web, await mesh.start("web")]

    requests = [each.request(path="/hold", method="POST") for each in callers * 10]
    responses = asyncio.as_completed(requests)
    refused = [await next(responses) for _ in range(18)]
    services.applications[0].gate.set()

    cause = b"The called task is at its traffic_policy.max_concurrent_requests of 2.\n"
    assert {(each.status, each.body) for each in refused} == {(503, cause)}
    assert [(await each).status for each in responses] == [200, 200]
    assert services.received == [2]


@pytest.mark.parametrize("down", ["proxy", "application"])
async def test_a_failed_connection_is_retried_for_any_call(mesh: ServiceMesh, down: str) -> None:
    policy = TrafficPolicy(circuit_breaker=LONG_EJECTION)
    mesh.declare("api", HTTP, Port(target=8081), allow_from=("web",), traffic_policy=policy)
    gone, _ = await asyncio.gather(mesh.start("api", None), mesh.start("api"))
    web = await mesh.start("web")
    if down == "proxy":
        await gone.stop_proxy()

    for port in (8080, 8081):
        statuses = [(await web.request(port=port, method="POST")).status for _ in range(20)]
        stats = await stats_of(web, port)

        assert statuses == [200] * 20
        assert (stats.counts.calls, stats.counts.failures, stats.counts.retries) == (20, 0, 5)
        assert stats.ejected == (gone.address,)


async def test_a_full_proxy_says_so_and_still_makes_its_own_calls(mesh: ServiceMesh) -> None:
    mesh.declare("db", HTTP, allow_from=("api",))
    await mesh.start("db")
    web, api = await mesh.pair(TCP, proxy_clients.echo)
    mesh.declare("api", TCP, replace(HTTP, target=8081), traffic_policy=TrafficPolicy(retries=0))
    api.settings = ProxySettings(max_connections=16)
    await mesh.apply()
    for _ in range(16):
        session = await web.connect()
        session.writer.write(b"x")
        assert await session.reader.read(1) == b"x"
    assert await api.apply() == ""

    rejected = await web.request(port=8081)

    assert (rejected.status, b"proxy.max_connections" in rejected.body) == (503, True)
    assert (await api.request("db")).status == 200
    assert await api.apply() == (
        "it has rejected connections: raise proxy.max_connections, which is 16"
    )
    assert (await api.statistics()).overflows == 1


async def test_refusals_are_counted_by_the_callee(mesh: ServiceMesh) -> None:
    web, api = await mesh.pair()
    plaintext = await web.connect(api.address, 15006)
    with pytest.raises(ConnectionError):
        await plaintext.request()
    mesh.declare("api", allow_from=("other",))
    await api.apply()

    assert (await web.request()).status == 403
    assert (await api.statistics()).refused == 2


@asynccontextmanager
async def grpc_server(task: MeshTask, failing: set[str]) -> AsyncIterator[grpc.aio.Server]:
    """Responds with the task's address, fails while it is in `failing`, and holds `hold`."""

    async def call(request: bytes, context: Any) -> bytes:
        if request == b"hold":
            await asyncio.Event().wait()
        if task.address in failing:
            await context.abort(grpc.StatusCode.INTERNAL, "broken")
        return task.address.encode()

    methods = {"Call": grpc.unary_unary_rpc_method_handler(call)}
    server = grpc.aio.server(handlers=[grpc.method_handlers_generic_handler("test", methods)])
    with namespaces.entered(task.namespace):
        server.add_insecure_port(f"{task.address}:{PORT}")
    await server.start()
    try:
        yield server
    finally:
        await server.stop(None)


async def test_calls_on_one_grpc_connection(mesh: ServiceMesh) -> None:
    policy = TrafficPolicy(timeout=timedelta(seconds=1), circuit_breaker=LONG_EJECTION)
    mesh.declare("api", GRPC, allow_from=("web",), traffic_policy=policy)
    old, new = await asyncio.gather(*(mesh.start("api", None, weight=w) for w in (9000, 1000)))
    web, failing = await mesh.start("web"), set[str]()

    async def call(count: int, request: bytes = b"") -> Counter[str]:
        outcomes = Counter[str]()
        for _ in range(count):
            try:
                outcomes[(await channel.unary_unary("/test/Call")(request)).decode()] += 1
            except grpc.aio.AioRpcError as error:
                outcomes[f"{error.code().name}: {error.details()}"] += 1
        return outcomes

    async with (
        grpc_server(old, failing),
        grpc_server(new, failing) as canary,
        grpc.aio.insecure_channel(await web.grpc_target()) as channel,
    ):
        weighted = await call(200)
        assert weighted[new.address] in (19, 20, 21)
        assert weighted[old.address] + weighted[new.address] == 200

        silent = "The called task was silent for its traffic_policy.timeout of 1s."
        assert await call(1, b"hold") == {f"DEADLINE_EXCEEDED: {silent}": 1}

        await call(20)
        failing.add(old.address)
        assert await call(20) == {"INTERNAL: broken": 5, new.address: 15}

        await canary.stop(None)
        down = "The called task does not accept connections on this port."
        assert await call(1) == {f"UNAVAILABLE: {down}": 1}
    assert (await stats_of(web)).counts.failures == 7
