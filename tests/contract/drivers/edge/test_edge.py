"""Tests HAProxy on an edge node with real client requests."""

import asyncio
import re
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from dataclasses import replace
from datetime import timedelta
from random import Random
from typing import Any

import pytest
from warren.core.edge import plan
from warren.drivers.edge.haproxy import HAProxy
from warren.drivers.edge.master import HAProxyProcesses
from warren.drivers.edge.protocols import IngressReport
from warren.drivers.host import commands
from warren.model.assignments import PinnedSources
from warren.model.edges import EdgeRoute, EdgeTable
from warren.model.errors import DriverError
from warren.model.ingress import ProxyConfig
from warren.model.routes import RateLimit, RouteAffinity, RouteTls
from warren.testing.fake_edge import FakeIngress, FakeResponse
from warren.worker.network import edge_secrets

from tests.contract.support import edge_network
from tests.contract.support.edge_network import (
    FIRST,
    SECOND,
    THIRD,
    VIP,
    Edge,
    Process,
    a_certificate,
    a_route,
    a_service,
    a_table,
    ask,
    trust,
)


@pytest.fixture(autouse=True)
async def tasks(private_network: None) -> AsyncIterator[None]:
    async with edge_network.tasks(FIRST, SECOND, THIRD, VIP):
        yield


Ask = Callable[..., Awaitable[FakeResponse]]


@pytest.fixture(params=["fake", "real"])
def either(request: pytest.FixtureRequest, edge: Edge) -> Edge:
    """Provides the fake and the real ingress in turn."""
    return Edge(FakeIngress()) if request.param == "fake" else edge


@pytest.fixture
def asked(either: Edge) -> Ask:
    """Provides a function that sends a request to either ingress and returns the response."""

    async def of_fake(*words: str, **values: Any) -> FakeResponse:
        assert isinstance(either.ingress, FakeIngress)
        return either.ingress.ask(*words, **values)

    async def of_real(*words: str, **values: Any) -> FakeResponse:
        answer = await ask(*words, **values)
        location = answer.headers.get("location", "")
        return FakeResponse(status=answer.status, task=answer.task, location=location)

    return of_fake if isinstance(either.ingress, FakeIngress) else of_real


async def test_hosts_and_paths_route_to_services(either: Edge, asked: Ask) -> None:
    def to(name: str, host: str, path: str = "/") -> EdgeRoute:
        route = a_route(host, path=path)
        return EdgeRoute(id=f"{name}.routes[0]", route=route, service=name, target=8080)

    www = EdgeRoute(id="routes.www", route=a_route("www.a.example"), redirect="https://b.example/")
    table = a_table(
        to("web", "shop.example"), to("api", "shop.example", "/api"), to("any", "*.example"), www
    )
    services = (a_service(FIRST), a_service(SECOND, name="api"), a_service(THIRD, name="any"))
    assert await either.serve(table, *services) == {}

    found = {
        address: await asked(*address)
        for address in (
            ("shop.example", "/"),
            ("SHOP.example", "/apix"),
            ("shop.example", "/api"),
            ("shop.example", "/api/x"),
            ("blog.example", "/api"),
            ("a.b.example", "/"),
            ("www.a.example", "/x"),
        )
    }
    assert found == {
        ("shop.example", "/"): FakeResponse(status=200, task=FIRST),
        ("SHOP.example", "/apix"): FakeResponse(status=200, task=FIRST),
        ("shop.example", "/api"): FakeResponse(status=200, task=SECOND),
        ("shop.example", "/api/x"): FakeResponse(status=200, task=SECOND),
        ("blog.example", "/api"): FakeResponse(status=200, task=THIRD),
        ("a.b.example", "/"): FakeResponse(status=404),
        ("www.a.example", "/x"): FakeResponse(status=308, location="https://b.example/x"),
    }


async def test_the_next_agent_learns_the_pools_but_not_the_sites(
    either: Edge, process: Process
) -> None:
    await either.serve(a_route(), a_service(FIRST, SECOND))
    is_fake = isinstance(either.ingress, FakeIngress)
    ingress = either.ingress if is_fake else process.driver()

    kept = await ingress.kept()

    assert (kept.pools, kept.sites) == (either.served.pools, {})


async def test_each_route_has_metrics(either: Edge, asked: Ask) -> None:
    await either.serve(a_route(), a_service(FIRST))
    await asked("shop.example")

    figures = await either.ingress.figures()

    assert list(figures.routes) == [site.route.id for site in either.served.sites.values()]
    assert [route.requests for route in figures.routes.values()] == [1]


async def test_maintenance_or_a_missing_certificate_gives_503(either: Edge, asked: Ask) -> None:
    await either.serve(a_route(), a_service(FIRST))
    assert await asked("shop.example") == FakeResponse(status=200, task=FIRST)

    await either.serve(a_route(maintenance=True), a_service(FIRST))
    assert await asked("shop.example") == FakeResponse(status=503)

    await either.serve(a_route(tls=RouteTls.AUTO), a_service(FIRST))
    assert await asked("shop.example") == FakeResponse(status=503)  # No certificate exists.


async def test_pinned_clients_always_reach_new_tasks(either: Edge, asked: Ask) -> None:
    service = replace(
        a_service(FIRST, new=(SECOND,)),
        pin=PinnedSources(networks=("127.0.7.0/24",), revision=2),
    )
    endpoints = (service.endpoints[0], replace(service.endpoints[1], weight=0))
    await either.serve(a_route(), replace(service, endpoints=endpoints))

    pinned = {(await asked("shop.example", source=f"127.0.7.{n}")).task for n in range(1, 9)}
    others = {(await asked("shop.example", source=f"127.0.8.{n}")).task for n in range(1, 9)}
    assert (pinned, others) == ({SECOND}, {FIRST})


async def test_tasks_change_without_a_reload(edge: Edge, process: Process) -> None:
    await edge.serve(a_route(), a_service(FIRST))
    before = await process.reloads()

    for address in (SECOND, THIRD, FIRST, SECOND):
        await edge.serve(a_route(), a_service(address))
        assert (await ask()).task == address

    assert await process.reloads() == before


async def test_tasks_change_during_a_reload(edge: Edge, process: Process) -> None:
    await edge.serve(a_route(), a_service(FIRST))
    more = a_table(a_route(), a_route("other.example"))
    began = plan.plan(more, {"web": a_service(FIRST)}, plan.EdgeSecretValues(), edge.served).served
    changed = plan.plan(more, {"web": a_service(SECOND)}, plan.EdgeSecretValues(), began).served

    report = await edge.ingress.apply(began)
    late = await edge.ingress.apply(changed)
    meanwhile = (await ask()).task
    await edge.serve(more, a_service(SECOND))

    assert report.again_after is not None, "nobody waits for the reload"
    assert (report.lags, late.lags) == (False, True), "the new process begins with the old task"
    assert meanwhile == SECOND
    assert {(await ask()).task, (await ask("other.example")).task} == {SECOND}
    assert SECOND in (process.directory / "current" / "haproxy.cfg").read_text()
    assert FIRST not in (process.directory / "current" / "haproxy.cfg").read_text()


async def test_the_edge_lags_until_it_answers_challenges_for_a_new_account(
    edge: Edge, process: Process
) -> None:
    await edge.serve(a_route(), a_service(FIRST))

    report = await edge.ingress.apply(replace(edge.served, thumbprint="new"))
    await edge.serve(replace(a_table(a_route()), thumbprint="new"), a_service(FIRST))

    assert report.lags, "the leader would have the CA validate before the reload"
    assert not (await edge.ingress.apply(edge.served)).lags
    assert (await ask(path="/.well-known/acme-challenge/token")).body == "token.new"


async def test_a_removed_task_gets_no_requests_and_the_virtual_ip_is_the_fallback(
    edge: Edge,
) -> None:
    await edge.serve(a_route(), a_service("10.88.9.9"))

    assert (await ask()).task == VIP


async def test_forwarded_headers_identify_the_client_and_protocol(edge: Edge) -> None:
    route = a_route(
        path="/api",
        strip_path=True,
        request_headers={"X-Shop": 'it\'s "%[src]" \\ $HOME  #1; {yes}', "X-Secret": None},
        response_headers={"Server": None, "X-Frame-Options": "DENY"},
    )
    await edge.serve(route, a_service(FIRST))

    given = {"X-Forwarded-For": "1.2.3.4", "X-Secret": "a", "Forwarded": "for=1.2.3.4"}
    given |= {"warren-caller": "admin", "Warren_Caller": "admin"}
    answer = await ask(path="/api/items?a=%2F", headers=given, source="127.0.0.9")

    assert answer.heard["path"] == "/items?a=%2F"
    heard = answer.heard["headers"]
    assert heard == {
        "host": "shop.example",
        "x-forwarded-for": "127.0.0.9",
        "x-forwarded-proto": "http",
        "x-forwarded-host": "shop.example",
        "x-forwarded-prefix": "/api",
        "x-real-ip": "127.0.0.9",
        "x-shop": 'it\'s "%[src]" \\ $HOME  #1; {yes}',
    }
    assert answer.headers["x-frame-options"] == "DENY"
    assert "server" not in answer.headers
    assert (await ask(path="/api", method="POST")).heard["path"] == "/"


async def test_clients_reach_new_tasks_by_weight_and_stay_with_them(edge: Edge) -> None:
    service = a_service(FIRST, new=(SECOND,))
    await edge.serve(a_route(), service)

    sources = [f"127.0.{n // 250}.{1 + n % 250}" for n in range(500)]
    first = [(await ask(source=source)).task for source in sources]
    again = [(await ask(source=source)).task for source in sources[:100]]

    assert 25 < first.count(SECOND) < 80
    assert again == first[:100]

    await edge.serve(a_route(), a_service(SECOND))
    assert (await ask()).task == SECOND


async def test_headers_and_cookies_lead_to_new_tasks(edge: Edge) -> None:
    odd = "it's } #1 $HOME \\ %[src], yes"
    pin = PinnedSources(
        networks=(), headers={"X-Canary": odd}, cookies={"canary": "yes"}, revision=2
    )
    service = replace(a_service(FIRST, new=(SECOND,)), pin=pin)
    endpoints = (service.endpoints[0], replace(service.endpoints[1], weight=0))
    await edge.serve(a_route(), replace(service, endpoints=endpoints))

    given: tuple[dict[str, str], ...] = (
        {"X-Canary": odd},
        {"Cookie": "a=b; canary=yes"},
        {"X-Canary": "yes"},
        {},
    )
    assert [(await ask(headers=headers)).task for headers in given] == [
        SECOND,
        SECOND,
        FIRST,
        FIRST,
    ]


async def test_only_allowed_clients_are_served(edge: Edge) -> None:
    users = edge_secrets.read_users("team", 1, b"ann:p:w\n\nbob:x")
    assert not isinstance(users, str)
    table = a_table(
        a_route("inner.example", path="/closed", allow=("127.0.7.0/24",)),
        a_route("inner.example"),
        a_route("team.example", users_secret="team"),
    )
    secrets = plan.EdgeSecretValues(users={"team": users})
    await edge.serve(table, a_service(FIRST), secrets=secrets)

    def closed(path: str, source: str) -> asyncio.Task[edge_network.HttpResponse]:
        return asyncio.create_task(ask("inner.example", path, source=source))

    assert (await closed("/closed", "127.0.7.1")).status == 200
    assert (await closed("/open", "127.0.8.1")).status == 200
    tricks = ("/closed", "/open/../closed", "/x/%2e%2e/closed", "//closed", "/%63losed/a")
    statuses = {path: (await closed(path, "127.0.8.1")).status for path in tricks}
    assert statuses == dict.fromkeys(tricks, 403)
    assert (await closed("/x%2f..%2fclosed", "127.0.8.1")).status == 400
    assert (await ask("team.example")).status == 401
    ann, eve = "Basic YW5uOnA6dw==", "Basic ZXZlOng="
    assert (await ask("team.example", headers={"Authorization": ann})).status == 200
    assert (await ask("team.example", headers={"Authorization": eve})).status == 401


async def test_a_client_is_rate_limited(edge: Edge, process: Process) -> None:
    limit = RateLimit(requests=3, per=timedelta(seconds=60))
    await edge.serve(a_route(rate_limit=limit), a_service(FIRST))

    assert [(await ask()).status for _ in range(5)] == [200, 200, 200, 429, 429]
    assert (await ask(source="127.0.0.2")).status == 200


async def test_rate_limit_counters_survive_a_reload(edge: Edge, process: Process) -> None:
    limited = a_route(rate_limit=RateLimit(requests=3, per=timedelta(seconds=60)))
    await edge.serve(limited, a_service(FIRST))
    assert [(await ask()).status for _ in range(3)] == [200] * 3
    # HAProxy has received no peer data, so it waits five seconds before it shares its own.
    await _wait_told(process, "show peers", "resync_timeout=<")

    await edge.serve(a_table(limited, a_route("other.example")), a_service(FIRST))

    await _wait_told(process, "show table web.routes.0:rate", "http_req_rate(60000)=3")
    assert (await ask()).status == 429


async def test_only_trusted_proxies_can_set_the_client_address(edge: Edge) -> None:
    planned = plan.plan(
        a_table(a_route(allow=("192.0.2.7",))),
        {"web": a_service(FIRST)},
        plan.EdgeSecretValues(),
        ProxyConfig(),
    )
    trusting = plan.with_trusted_proxies(planned, ("127.0.7.0/24",))
    await edge.ingress.apply(trusting.served)
    header = {"X-Forwarded-For": "198.51.100.1, 192.0.2.7"}

    trusted = await ask(headers=header, source="127.0.7.1")
    other = await ask(headers=header, source="127.0.8.1")

    assert trusted.heard["headers"]["x-forwarded-for"] == "192.0.2.7"
    assert other.status == 403


async def test_concurrent_requests_per_task_are_limited(edge: Edge, process: Process) -> None:
    here, released = [0], asyncio.Event()

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        here[0] += 1
        await released.wait()
        writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
        writer.close()

    async with await asyncio.start_server(answer, FIRST, 8081):
        route = replace(a_table(a_route(max_requests=2)).routes["web.routes[0]"], target=8081)
        await edge.serve(a_table(route), a_service(FIRST))

        clients = [asyncio.create_task(ask()) for _ in range(3)]
        await _wait_told(process, "show stat web.routes.0 2 -1", "web.routes.0,BACKEND,1,")
        meanwhile = here[0]
        released.set()

        assert [(await client).status for client in clients] == [200, 200, 200]
    assert meanwhile <= 2


async def _wait_told(process: Process, command: str, words: str) -> None:
    sockets = HAProxyProcesses(process.run_dir)
    async with asyncio.timeout(20):
        while words not in await sockets.query(command):  # noqa: ASYNC110 - nothing tells
            await asyncio.sleep(0.02)


async def test_a_cookie_keeps_a_client_with_its_task(edge: Edge) -> None:
    await edge.serve(a_route(affinity=RouteAffinity.COOKIE), a_service(FIRST, SECOND, THIRD))
    answer = await ask()
    cookie = {"Cookie": answer.headers["set-cookie"].partition(";")[0]}

    assert {(await ask(headers=cookie)).task for _ in range(9)} == {answer.task}


async def test_maintenance_begins_and_ends_without_a_reload(edge: Edge, process: Process) -> None:
    await edge.serve(a_route(), a_service(FIRST))
    before = await process.reloads()

    await edge.serve(a_route(maintenance=True), a_service(FIRST))
    assert (await ask()).status == 503
    await edge.serve(a_route(), a_service(FIRST))
    assert (await ask()).status == 200

    assert await process.reloads() == before


async def test_a_certificate_is_replaced_under_load(edge: Edge, process: Process) -> None:
    route = EdgeRoute(
        id="web.routes[0]",
        route=a_route(tls=RouteTls.AUTO),
        service="web",
        target=8080,
        certificate="own",
    )
    table = EdgeTable(routes={route.id: route}, thumbprint="sum")
    await edge.serve(table, a_service(FIRST))
    assert (await ask()).status == 503
    assert (await ask(path="/.well-known/acme-challenge/token")).body == "token.sum"

    old, new = a_certificate("shop.example"), a_certificate("shop.example", version=2)
    await edge.serve(
        table, a_service(FIRST), secrets=plan.EdgeSecretValues(certificates={"own": old})
    )
    before = await process.reloads()
    assert (await ask(tls=trust(old))).heard["headers"]["x-forwarded-proto"] == "https"
    assert (await ask(path="/a")).headers["location"] == "https://shop.example/a"

    await edge.serve(
        table, a_service(FIRST), secrets=plan.EdgeSecretValues(certificates={"own": new})
    )
    assert (await ask(tls=trust(new))).status == 200
    assert await process.reloads() == before


async def test_headers_that_are_too_large_are_a_502_with_a_reason(
    edge: Edge, process: Process
) -> None:
    await edge.serve(a_route(), a_service(FIRST))

    answer = await ask(path="/large-headers")

    assert answer.status == 502
    assert "larger than ingress.max_header_size" in answer.body
    line = await process.wait_logged("large-headers")
    told = {key: line[key] for key in ("path", "route", "task", "status", "end")}
    assert told == {
        "path": "/large-headers",
        "route": "web.routes.0",
        "task": FIRST,
        "status": 502,
        "end": "PH",
    }


async def test_a_restarted_agent_continues_without_a_reload(edge: Edge, process: Process) -> None:
    await edge.serve(a_route(), a_service(FIRST, SECOND))
    await edge.serve(a_route(), a_service(SECOND, THIRD))
    before = await process.reloads()

    again = Edge(process.driver())
    again.served = await again.ingress.kept()
    await again.serve(a_route(), a_service(THIRD))

    assert {(await ask()).task for _ in range(5)} == {THIRD}
    assert (await process.reloads(), process.starts) == (before, 1)


async def test_a_removed_user_is_rejected_across_an_agent_restart(
    edge: Edge, process: Process
) -> None:
    def users(lines: bytes) -> plan.EdgeSecretValues:
        read = edge_secrets.read_users("team", 1, lines)
        assert not isinstance(read, str)
        return plan.EdgeSecretValues(users={"team": read})

    async def statuses() -> list[int]:
        words = ("Basic YW5uOng=", "Basic Ym9iOng=")  # ann:x, bob:x
        return [(await ask(headers={"Authorization": each})).status for each in words]

    route = a_route(users_secret="team")
    await edge.serve(route, a_service(FIRST), secrets=users(b"ann:x"))
    assert await statuses() == [200, 401]
    before = await process.reloads()

    again = Edge(process.driver())
    again.served = await again.ingress.kept()
    await again.serve(route, a_service(FIRST), secrets=users(b"bob:x"))

    assert await statuses() == [401, 200]
    assert await process.reloads() == before


async def test_haproxy_starts_with_the_last_configuration_without_the_agent(
    edge: Edge, process: Process
) -> None:
    await edge.serve(a_route(), a_service(FIRST))
    await edge.serve(a_route(), a_service(SECOND))

    await process.restart()
    await HAProxyProcesses(process.run_dir).wait_ready()

    assert (await ask()).task == SECOND
    await edge.serve(a_route(), a_service(THIRD))
    assert (await ask()).task == THIRD


async def test_a_route_that_haproxy_rejects_is_skipped_and_reported(
    edge: Edge, process: Process, caplog: pytest.LogCaptureFixture
) -> None:
    good = EdgeRoute(id="web.routes[0]", route=a_route(), service="web", target=8080)
    bad = EdgeRoute(id="web.routes[1]", route=a_route("b.example"), service="web", target=-1)

    problems = await edge.serve(a_table(bad, good), a_service(FIRST))

    assert problems.keys() == {"web.routes[1]"}
    assert problems["web.routes[1]"].startswith("HAProxy rejected the route: ")
    assert {vars(r).get("service") for r in caplog.records if "rejected" in r.message} == {"web"}
    assert [(await ask(host)).status for host in ("shop.example", "b.example")] == [200, 503]


async def test_a_port_in_use_is_reported_in_one_line(process: Process) -> None:
    edge = Edge(process.driver())
    other = await asyncio.start_server(lambda *_: None, "0.0.0.0", 80)
    async with other:
        report = await edge.ingress.apply(ProxyConfig())

    assert re.fullmatch(
        r"this node serves no routes: port 80 on this ingress node is in use by \S+ "
        r"\(pid \d+\): stop that program, or remove the host from warren_edges",
        report.down,
    )
    assert process.starts == 0


PIECES = (
    *"'\"`%[]{}()<>$\\#;,:|&*?!~^@= \t",
    *("%%", "%[src]", "$HOME", "${HOME}", "\\n", " if TRUE", " unless ", "//", "é", "語", "a", "0"),
    *("-- ", "str(x)", "<<", "EOF", ":new", "\\x41"),
)
TOKEN = "!#$%&'*+.^_`|~-aZ9"
IN_PATHS = "!$&'()*+,;=:@-._~%aZ0|\\^`{}[]\"<>"


def pieces(random: Random, of: Sequence[str], most: int = 8) -> str:
    return "".join(random.choices(of, k=random.randint(1, most)))


@pytest.mark.parametrize("seed", range(4))
async def test_user_input_cannot_inject_configuration(edge: Edge, seed: int) -> None:
    random = Random(seed)
    request = {f"X-{n}": pieces(random, PIECES) for n in range(30)}
    response = {f"Y{n}{pieces(random, TOKEN)}": pieces(random, PIECES) for n in range(30)}
    paths = [f"/{n}{pieces(random, IN_PATHS)}" for n in range(10)]
    away = f"https://a.example/{pieces(random, IN_PATHS)}x"
    table = a_table(
        a_route(request_headers=request, response_headers=response),
        *(a_route("paths.example", path=path, strip_path=True) for path in paths),
        EdgeRoute(id="routes.www", route=a_route("www.example"), redirect=away),
    )

    assert await edge.serve(table, a_service(FIRST)) == {}

    answer = await ask()
    heard = answer.heard["headers"]
    for name, value in request.items():
        assert heard[name.lower()].encode("latin-1") == value.strip(" \t").encode(), name
    for name, value in response.items():
        assert answer.headers[name.lower()] == value.strip(" \t"), name
    for path in paths:
        assert (await ask("paths.example", f"{path}/x")).heard["path"] == "/x", path
    assert (await ask("www.example", "/y")).headers["location"] == f"{away}/y"


async def test_an_ingress_that_cannot_start_is_reported_as_down(process: Process) -> None:
    async def refuse() -> None:
        raise DriverError("cannot start warren-edge.service: no such unit")

    ingress = HAProxy(process.directory, process.run_dir, restart=refuse)

    assert await ingress.apply(ProxyConfig()) == IngressReport(
        down="this node serves no routes: cannot start warren-edge.service: no such unit"
    )


async def test_a_failed_reload_is_reported_until_one_succeeds_and_blames_no_route(
    edge, monkeypatch
):
    await edge.serve(a_route(), a_service(FIRST))
    more = a_table(a_route(), a_route("other.example"))
    wanted = plan.plan(
        more, {"web": a_service(SECOND)}, plan.EdgeSecretValues(), edge.served
    ).served

    async def killed(_):
        return -9, "", ""

    with monkeypatch.context() as patched:
        patched.setattr(commands, "run_with_stderr", killed)
        async with asyncio.timeout(10):
            while not (report := await edge.ingress.apply(wanted)).failure:
                assert report.again_after is not None
        again = await edge.ingress.apply(wanted)
        meanwhile = (await ask()).task
    async with asyncio.timeout(10):
        while (last := await edge.ingress.apply(wanted)).again_after:
            assert last.refused == {}

    assert report.failure == again.failure == "haproxy -c exited with code -9: "
    assert (meanwhile, last) == (SECOND, IngressReport())
    assert (await ask("other.example")).task == SECOND
