"""Tests routes that fail over to a peered cluster, the readiness URL, and a peer's challenges."""

import asyncio
from dataclasses import replace

import pytest
from warren.model.assignments import Endpoint, ImportedTraffic
from warren.model.edges import EdgeRoute
from warren.model.ingress import READY_PATH
from warren.model.routes import Route, RouteTls

from tests.contract.support import edge_certificates, edge_network
from tests.contract.support.edge_network import FIRST, PORT, a_route, a_service, a_table, ask
from tests.contract.support.edge_recipes import AUTHORITY

LINK = "10.94.0.2"
OWN, PEERS = "o" * 43, "p" * 43


@pytest.fixture(autouse=True)
async def tasks(private_network):
    async with edge_network.tasks(FIRST, LINK):
        yield


def imported(*addresses, share=0):
    link = Endpoint(address=LINK, task_id="", node_id="border", slot=0)
    peer = ImportedTraffic(peering="west", endpoints=(link,), open_ports=True, share=share)
    return a_service(*addresses, imported=peer)


async def readiness(host):
    return (await ask("192.0.2.1", f"{READY_PATH}?host={host}")).status


async def test_a_route_fails_over_and_back_without_a_reload_or_a_lost_request(edge, process):
    await edge.serve(a_route(), imported(FIRST))
    answers, states = [], []

    async def load():
        while True:
            answers.append((await ask()).task)

    loading = asyncio.create_task(load())
    for traffic in (imported(), imported(FIRST)):
        await edge.serve(a_route(), traffic)
        states.append(((await ask()).task, await readiness("shop.example")))
    loading.cancel()

    assert states == [(LINK, 503), (FIRST, 200)]
    assert set(answers) <= {FIRST, LINK}
    assert await process.reloads() == 0


async def test_a_waiting_request_goes_to_the_peer_once_it_can_serve(edge):
    edge_network.with_address(edge_network.VIP)  # It refuses connections, as on a node.
    await edge.serve(a_route(), a_service())
    waiting = asyncio.create_task(ask())

    await edge.serve(a_route(), imported())

    answer = await waiting
    assert answer.task == LINK, answer


async def test_a_share_of_the_requests_goes_to_the_peer(edge):
    await edge.serve(a_route(), imported(FIRST, share=25))

    answers = [(await ask()).task for _ in range(40)]

    assert answers.count(LINK) == pytest.approx(10, abs=1)


async def test_a_passthrough_route_fails_over(edge):
    route = EdgeRoute(
        id="routes.a", route=a_route(tls=RouteTls.PASSTHROUGH), service="web", target=8443
    )
    server = edge_certificates.server(AUTHORITY.issue("shop.example"))
    async with edge_network.tasks(LINK, port=8443, tls=server):
        await edge.serve(a_table(route), imported())

        assert (await ask(tls=edge_certificates.client())).task == LINK
    assert await readiness("shop.example") == 503


async def test_the_readiness_url_names_a_host_in_any_spelling(edge):
    closed = a_route("closed.example", maintenance=True)
    routes = (Route(host="shop.example"), a_route("*.apps.example", allow=("192.0.2.7",)), closed)
    await edge.serve(a_table(*routes), a_service(FIRST))
    expected = {
        "shop.example": 200,
        "SHOP.example.:443": 200,
        "shop.example%3A80&x=y": 200,
        "a.apps.example": 200,
        "closed.example": 503,
        "a.b.apps.example": 404,
        "other.example": 404,
        "%00%0a": 404,
    }

    assert {host: await readiness(host) for host in expected} == expected
    by_header = await ask("Shop.example.:80", READY_PATH)
    assert (by_header.status, by_header.body) == (200, "Ready.")
    assert (await ask("a.apps.example", f"{READY_PATH}?host=localhost")).status == 404
    assert (await ask("a.apps.example", f"{READY_PATH}/more")).status == 403


async def test_a_peers_challenges_are_answered_only_for_its_hosts(edge, process):
    shared = Route(host="shop.example", tls_from="west")
    route = EdgeRoute(id="routes.shop", route=shared, service="web", target=PORT)

    async def answers(thumbprint):
        table = a_table(replace(route, thumbprint=thumbprint), a_route("b.example"), thumbprint=OWN)
        await edge.serve(table, a_service(FIRST))
        hosts = ("SHOP.example:80", "b.example")
        return [(await ask(host, "/.well-known/acme-challenge/t")).body for host in hosts]

    assert await answers("") == [f"t.{OWN}", f"t.{OWN}"]
    assert await answers(PEERS) == [f"t.{PEERS}", f"t.{OWN}"]
    assert await answers("x; show env\n".ljust(43, "x")) == [f"t.{OWN}", f"t.{OWN}"]
    assert await process.reloads() == 0
