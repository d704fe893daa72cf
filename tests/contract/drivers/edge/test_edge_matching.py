"""Tests `path_match`, `subpaths_only` and the catch-all passthrough route with a real HAProxy."""

from dataclasses import replace

import pytest
from warren.model.edges import EdgeRoute
from warren.model.routes import Route, RouteTls

from tests.contract.support import edge_certificates, edge_network
from tests.contract.support.edge_certificates import Authority, common_name
from tests.contract.support.edge_network import FIRST, PORT, SECOND, a_service, a_table, ask
from tests.contract.support.edge_recipes import apply, web

TLS = edge_certificates.client()
OPEN = {"host": "shop.example", "tls": "off"}
CLOSED = {**OPEN, "allow": ["192.0.2.7"]}


@pytest.fixture(autouse=True)
async def tasks(private_network):
    async with edge_network.tasks(FIRST, SECOND):
        yield


async def statuses(expected):
    return {path: (await ask(path=path)).status for path in expected}


async def test_a_restricted_prefix_covers_longer_segments_in_any_spelling(edge):
    await apply(edge, web(OPEN, {**CLOSED, "path": "/admin", "path_match": "prefix"}))

    closed = ("/admin", "/admin/a", "/admin.php", "//admin.php", "/%41dmins", "/a/../admins")
    expected = dict.fromkeys(closed, 403) | dict.fromkeys(("/", "/admi", "/a/admin"), 200)
    assert await statuses(expected) == expected


async def test_an_exact_path_opens_nothing_below_it(edge):
    exact = {**OPEN, "path_match": "exact"}
    await apply(edge, web(exact, {**exact, "path": "/a/up"}, {**CLOSED, "path": "/a"}))

    expected = dict.fromkeys(("/", "/?a=b", "/a/up", "/a/up?a=b"), 200) | {"/b": 404}
    expected |= dict.fromkeys(("/a", "/a/up/", "/a/up/b", "/a/ups", "/a/up/%3F", "/a/up/../b"), 403)
    assert await statuses(expected) == expected


@pytest.mark.parametrize("host", ["shop.example", "*.example", "*"])
async def test_open_subpaths_leave_their_path_to_a_restricted_route(edge, host):
    public = {**OPEN, "path": "/a/", "subpaths_only": True}
    await apply(edge, web({**CLOSED, "host": host}, public))

    closed = ("/", "/a", "/a?b=/", "/ab", "/a;b", "/A", "/%61", "/a%2f", "/a%3F", "/a/../a")
    expected = dict.fromkeys(closed, 403) | dict.fromkeys(("/a/", "/a/?b", "/a/b", "/a/b/"), 200)
    assert await statuses(expected) == expected


async def test_restricted_subpaths_are_covered_in_any_spelling(edge):
    await apply(edge, web(OPEN, {**CLOSED, "path": "/a", "subpaths_only": True}))

    closed = ("/a/", "/a/b", "//a/b", "/A/", "/%61/b", "/a%2fb", "/a;b/c", "/b/../a/")
    expected = dict.fromkeys(closed, 403) | dict.fromkeys(("/", "/a", "/a?b", "/ab"), 200)
    assert await statuses(expected) == expected


async def test_subpaths_are_stripped_and_leave_their_path_to_the_wildcard(edge):
    below = {**OPEN, "subpaths_only": True, "strip_path": True}
    wildcard = {**CLOSED, "host": "*.example", "path": "/b"}
    await apply(edge, web({**below, "path": "/a"}, {**below, "path": "/b"}, wildcard))

    assert await statuses(("/a", "/b", "/B")) == {"/a": 404, "/b": 403, "/B": 403}
    assert [(await ask(path=path)).heard["path"] for path in ("/a/", "/b/c")] == ["/", "/c"]


async def test_the_catch_all_routes_get_what_no_other_route_serves(edge):
    routes = (
        {"host": "*", "tls": "off"},
        {"host": "*", "tls": "passthrough", "port": 8443},
        {"host": "shop.example"},
    )
    declaration = web(*routes)
    declaration["service"]["ports"].append({"target": 8443})
    task = edge_certificates.server(Authority().issue("the task"))

    async with edge_network.tasks(FIRST, port=8443, tls=task):
        assert await apply(edge, declaration) == {}
        servers = [
            common_name((await ask(host, tls=TLS)).server)
            for host in ("own.example", "127.0.0.1", "shop.example")
        ]

    assert servers == ["the task", "the task", "shop.example"]
    assert [(await ask(host)).status for host in ("own.example", "shop.example")] == [200, 308]


async def test_the_catch_all_service_answers_its_own_acme_challenges(edge):
    routes = (
        Route(host="*", tls=RouteTls.OFF),
        Route(host="*", tls=RouteTls.PASSTHROUGH),
        Route(host="shop.example"),
    )
    table = a_table(
        *(
            EdgeRoute(id=f"web.routes[{index}]", route=route, service="web", target=PORT)
            for index, route in enumerate(routes)
        )
    )
    await edge.serve(replace(table, thumbprint="sum"), a_service(FIRST))

    path = "/.well-known/acme-challenge/token"
    assert (await ask("shop.example", path)).body == "token.sum"
    assert (await ask("own.example", path)).task == FIRST
