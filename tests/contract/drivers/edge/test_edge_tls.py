"""Tests certificate selection, TLS to tasks, and certificates that HAProxy rejects."""

import ssl
from dataclasses import replace

import pytest
from cryptography.hazmat.primitives.asymmetric import rsa
from warren.core.edge import plan
from warren.drivers.edge import rejections
from warren.model.assignments import PinnedSources
from warren.model.edges import EdgeRoute
from warren.model.ingress import CaBundle
from warren.model.routes import Route, RouteTls

from tests.contract.support import edge_certificates, edge_network
from tests.contract.support.edge_certificates import Authority, common_name, unchecked
from tests.contract.support.edge_network import (
    FIRST,
    PORT,
    SECOND,
    a_route,
    a_service,
    a_table,
    ask,
)
from tests.contract.support.edge_recipes import AUTHORITY, apply, recipe, web

TLS = edge_certificates.client()
REFUSED = (ssl.SSLError, ConnectionError)
WEAK = AUTHORITY.issue("old.example", key=rsa.generate_private_key(65537, 1024))


@pytest.fixture(autouse=True)
async def tasks(private_network):
    async with edge_network.tasks(FIRST, SECOND):
        yield


def with_certificate(name):
    route = Route(host=f"{name}.example")
    return EdgeRoute(id=f"routes.{name}", route=route, service="web", target=PORT, certificate=name)


def certificates(version=1, **pems):
    return plan.EdgeSecretValues(
        certificates={
            name: unchecked(pem, f"{name}.example", version=version) for name, pem in pems.items()
        }
    )


async def test_a_hosts_own_rsa_certificate_precedes_an_ecdsa_wildcard(edge):
    secrets = {
        "pay": AUTHORITY.issue("pay.shop.example", key=rsa.generate_private_key(65537, 2048))
    }
    routes = ({"host": "pay.shop.example", "tls_secret": "pay"}, {"host": "*.shop.example"})
    await apply(edge, web(*routes), secrets)

    answers = [await ask(host, tls=TLS) for host in ("pay.shop.example", "a.shop.example")]

    assert [common_name(each.server) for each in answers] == ["pay.shop.example", "*.shop.example"]
    with pytest.raises(REFUSED):
        await ask(tls=TLS, sni="")


async def test_the_recipe_of_a_catch_all_route(edge):
    declaration = recipe("A catch-all route")
    declaration["service"]["routes"].append({"host": "a.example", "allow": ["192.0.2.7"]})
    for name in ("fallback", "renewed"):
        secrets = {"fallback-tls": AUTHORITY.issue(name, "a.example")}
        assert await apply(edge, declaration, secrets) == {}

        any_, none = await ask("any.example", tls=TLS), await ask("10.0.0.1", tls=TLS, sni="")
        own = await ask("a.example", tls=TLS)

        assert [(common_name(each.server), each.status) for each in (any_, none, own)] == [
            (name, 200),
            (name, 200),
            ("a.example", 403),
        ]
    assert (await ask("any.example")).headers["location"] == "https://any.example/"


async def test_the_recipe_of_https_to_tasks(edge, process):
    internal = Authority("Internal")
    declaration = recipe("HTTPS to tasks")
    route = declaration["service"]["routes"][0]
    task = edge_certificates.server(internal.issue("web.internal"))

    async def status(ca=internal.pem):
        assert await apply(edge, declaration, {"internal-ca": ca}) == {}
        return (await ask(tls=TLS)).status

    async with edge_network.tasks(FIRST, edge_network.VIP, port=8443, tls=task):
        assert await status() == 200
        assert await status(Authority("Internal").pem) == 503
        assert (await process.wait_logged('"status":503'))["task_error"].startswith("SSL")
        del route["task_server_name"]
        assert await status() == 503
        del route["task_ca_secret"]
        assert await status() == 200


async def test_the_recipe_of_tls_passthrough(edge):
    declaration = recipe("TLS passthrough")
    other = web({"host": "shop.example"})["service"] | {"name": "shop"}
    declaration = {"services": [declaration["service"], other]}
    route = declaration["services"][0]["routes"][0]
    task = edge_certificates.server(Authority().issue("the task"))

    async with edge_network.tasks(FIRST, port=8443, tls=task, proxied=True):
        assert await apply(edge, declaration) == {}
        passed = await ask("vault.example", tls=TLS, sni="Vault.example", source="127.0.0.9")
        terminated = await ask(tls=TLS, source="127.0.0.9")
        plain = await ask("vault.example")
        misdirected = await ask("vault.example", tls=TLS, sni="shop.example")
        for option in ({"allow": ["192.0.2.7"]}, {"allow": [], "maintenance": True}):
            route |= option
            await apply(edge, declaration)
            with pytest.raises(REFUSED):
                await ask("vault.example", tls=TLS)

    assert (common_name(passed.server), passed.heard["client"]) == ("the task", "127.0.0.9")
    heard = terminated.heard["headers"]
    assert (heard["x-forwarded-for"], heard["x-forwarded-proto"]) == ("127.0.0.9", "https")
    assert (plain.status, misdirected.status) == (308, 421)


async def test_a_passthrough_route_follows_its_tasks_and_their_rollout(edge, process):
    route = Route(host="*.example", tls=RouteTls.PASSTHROUGH)
    table = a_table(EdgeRoute(id="routes.any", route=route, service="web", target=8443))
    pin = PinnedSources(networks=("127.0.7.0/24",), headers={"X-Canary": "yes"}, revision=2)
    trial = a_service(FIRST, new=(SECOND,), pin=pin)
    trial = replace(trial, endpoints=(trial.endpoints[0], replace(trial.endpoints[1], weight=0)))
    task = edge_certificates.server(Authority().issue("the task"))

    async with edge_network.tasks(FIRST, SECOND, port=8443, tls=task):
        await edge.serve(table, a_service(pin=pin))
        await edge.serve(table, trial)
        during = [(await ask(tls=TLS, source=s)).task for s in ("127.0.7.1", "127.0.8.1")]
        reloads = await process.reloads()
        await edge.serve(table, a_service(SECOND, pin=pin))

        assert during == [SECOND, FIRST]
        assert (await ask(tls=TLS, source="127.0.8.1")).task == SECOND
    assert await process.reloads() == reloads
    assert (await process.driver().kept()).pools == edge.served.pools


@pytest.mark.parametrize("is_named", [True, False])
async def test_a_certificate_that_haproxy_rejects_affects_only_its_route(
    edge, monkeypatch, is_named
):
    if not is_named:
        monkeypatch.setattr(rejections, "_named", lambda *_: None)
    secrets = certificates(shop=AUTHORITY.issue("shop.example"), old=WEAK)
    routes = (with_certificate("shop"), with_certificate("old"))

    first = await edge.serve(a_table(*routes), a_service(FIRST), secrets=secrets)
    more = a_table(*routes, a_route("new.example"))
    later = await edge.serve(more, a_service(SECOND), secrets=secrets)

    assert first == later
    assert first.keys() == {"routes.old"}
    assert first["routes.old"].startswith("HAProxy rejected version 1 of secret old: ")
    assert "\n" not in first["routes.old"]
    assert [(await ask(tls=TLS)).task, (await ask("new.example")).task] == [SECOND, SECOND]
    assert (await ask("old.example")).status == 503


async def test_a_rejected_renewal_leaves_the_previous_certificate_in_use(edge, process):
    table = a_table(with_certificate("old"), with_certificate("shop"))
    good = {name: AUTHORITY.issue(f"{name} 1") for name in ("old", "shop")}
    await edge.serve(table, a_service(FIRST), secrets=certificates(**good))

    async def served():
        hosts = ("old.example", "shop.example")
        return [common_name((await ask(host, tls=TLS)).server) for host in hosts]

    rotated = certificates(2, old=WEAK, shop=AUTHORITY.issue("shop 2"))
    problems = await edge.serve(table, a_service(FIRST), secrets=rotated)
    assert problems["routes.old"].startswith("HAProxy rejected version 2 of secret old: ")
    assert await served() == ["old 1", "shop 2"]

    edge.ingress = process.driver()  # The agent restarts.
    assert (await edge.serve(table, a_service(SECOND), secrets=rotated)).keys() == {"routes.old"}
    assert await served() == ["old 1", "shop 2"]

    fixed = certificates(3, old=AUTHORITY.issue("old 3"), shop=AUTHORITY.issue("shop 3"))
    assert await edge.serve(table, a_service(SECOND), secrets=fixed) == {}
    assert await served() == ["old 3", "shop 3"]


async def test_a_route_that_is_left_out_does_not_fall_back_to_an_open_one(edge):
    shop = with_certificate("shop")
    admin = Route(host="shop.example", path="/admin", client_ca_secret="ca")
    table = a_table(shop, replace(shop, id="routes.admin", route=admin))
    secrets = certificates(shop=AUTHORITY.issue("shop.example"))
    broken = CaBundle(pem="-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")

    for bundles, reason in (
        ({}, "secret ca not found"),
        ({"ca": broken}, "HAProxy rejected the route: "),
    ):
        problems = await edge.serve(
            table, a_service(FIRST), secrets=replace(secrets, ca_bundles=bundles)
        )

        assert {key: text[: len(reason)] for key, text in problems.items()} == {
            "routes.admin": reason
        }
        paths = ("/", "/admin", "/admin;x")
        assert [(await ask(path=path, tls=TLS)).status for path in paths] == [200, 503, 400]
