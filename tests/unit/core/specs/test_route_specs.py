"""Tests that an invalid or conflicting route is rejected in one line, with the field and a fix."""

from dataclasses import replace
from typing import Any

import pytest
from warren.core.plans import services
from warren.core.specs import route_specs
from warren.model.errors import FailedPrecondition, InvalidInput, WarrenError
from warren.model.manifest import parse_route, parse_service
from warren.model.routes import NamedRoute, Route
from warren.model.services import Port, Protocol, ServiceSpec
from warren.state.cluster import ClusterState
from warren.testing.builders import a_node, a_secret, a_service, a_state

PORTS = (Port(target=8080, name="http"), Port(target=53, protocol=Protocol.UDP, name="dns"))
SHOP = {"host": "shop.example"}


def a_shop_state(**more: Any) -> ClusterState:
    """Returns a state in which service shop has shop.example and route www has www.shop.example."""
    shop = a_service("shop", ports=PORTS, routes=(Route(host="shop.example"),))
    www = NamedRoute(name="www", host="www.shop.example", service="shop")
    old = a_service("old", ports=PORTS, routes=(Route(host="old.example"),), removing=True)
    return a_state(services=[shop, old], routes=[www], secrets=[a_secret("users")], **more)


def web(*routes: Any, **more: Any) -> ServiceSpec:
    """Returns the spec of web, parsed from a manifest."""
    ports = [{"target": 8080, "name": "http"}, {"target": 53, "protocol": "udp", "name": "dns"}]
    data = {"name": "web", "image": "web:1", "ports": ports, "routes": list(routes), **more}
    return parse_service(data)[0]


def refusal_of(*routes: Any, **more: Any) -> str:
    with pytest.raises(WarrenError) as refused:
        services.check(web(*routes, **more), a_shop_state())
    return str(refused.value)


@pytest.mark.parametrize(
    ("route", "refusal"),
    [
        ({}, "web.routes[0].host: is required"),
        ({"host": ""}, "web.routes[0].host: must not be empty"),
        (
            {"host": "a.example,b.example"},
            "web.routes[0].host: 'a.example,b.example' contains several host names; add a route "
            "for each",
        ),
        (
            {"host": "https://shop.example/x"},
            "web.routes[0].host: 'https://shop.example/x' is a URL; use host: shop.example and "
            "path: /x",
        ),
        (SHOP, "web.routes[0]: shop.example/ is already used by service shop"),
        ({"host": "Shop.Example."}, "web.routes[0]: shop.example/ is already used by service shop"),
        (
            {"host": "www.shop.example"},
            "web.routes[0]: www.shop.example/ is already used by route www",
        ),
        (
            {"host": "a.example", "port": "https"},
            "web.routes[0].port: service web has no port https (available: http)",
        ),
        (
            {"host": "a.example", "port": 53},
            "web.routes[0].port: service web has no port 53 (available: http)",
        ),
        (
            {"host": "a.example", "users_secret": "staff"},
            "web.routes[0].users_secret: secret staff not found",
        ),
        (
            {"host": "a.example", "tls": False, "tls_secret": "users"},
            "web.routes[0].tls_secret: requires tls: auto, but tls is off",
        ),
        (
            {"host": "192.0.2.7"},
            "web.routes[0].host: 192.0.2.7 is an IP address, which clients do not send in SNI: "
            "set tls: off",
        ),
        (
            {"host": "a.example", "timeout": "0s"},
            "web.routes[0].timeout: 0s is not between 1s and 1d",
        ),
        (
            {"host": "a.example", "request_headers": {"X Canary": "yes"}},
            "web.routes[0].request_headers: 'X Canary' is not a valid header name; use letters, "
            "digits and hyphens (X-Canary)",
        ),
        (
            {"host": "a.example", "request_headers": {"X-A": "1", "x-a": None}},
            "web.routes[0].request_headers: x-a and X-A are the same header",
        ),
        (
            {"host": "a.example", "response_headers": {"Content-Length": "1"}},
            "web.routes[0].response_headers: Content-Length is set by the edge node itself",
        ),
        (
            {"host": "a.example", "allow": ["shop"]},
            "web.routes[0].allow[0]: 'shop' is not an address or network, such as "
            "192.0.2.0/24 or fd00::/8",
        ),
    ],
)
def test_an_invalid_route_is_rejected_in_one_line(route: Any, refusal: str) -> None:
    assert refusal_of(route) == refusal


def test_a_service_cannot_use_an_address_twice() -> None:
    routes = ({"host": "a.example"}, {"host": "A.example", "path": "/"})

    assert refusal_of(*routes) == "web.routes[1]: a.example/ is already used by routes[0]"


def test_a_route_requires_a_tcp_port() -> None:
    assert refusal_of({"host": "a.example"}, ports=[]) == (
        "web.routes[0].port: service web has no TCP port: add one, such as ports: [{target: 8080}]"
    )


def test_an_unused_address_is_accepted() -> None:
    """Covers another path, a route of a service that is being removed, and its own route."""
    free = web({**SHOP, "path": "/api"}, {"host": "old.example"}, {"host": "*.shop.example"})

    services.check(free, a_shop_state())
    services.check(a_shop_state().services["shop"].spec, a_shop_state())


def test_null_removes_a_header_and_off_is_no_boolean() -> None:
    route = web({**SHOP, "tls": False, "response_headers": {"Server": None, "X-A": ""}}).routes[0]

    assert route == replace(
        Route(host="shop.example"), tls=route.tls, response_headers={"Server": None, "X-A": ""}
    )
    assert route.tls.value == "off"


def object_refusal(**given: Any) -> str:
    try:
        spec, fields = parse_route({"name": "news", "host": "news.example", **given})
        merged = route_specs.merge(None, spec, fields)
        route_specs.check_standalone(merged, a_shop_state())
    except WarrenError as error:
        return str(error)
    return ""


@pytest.mark.parametrize(
    ("given", "refusal"),
    [
        ({}, "news: requires exactly one of service and redirect"),
        (
            {"service": "shop", "redirect": "https://shop.example"},
            "news: requires exactly one of service and redirect",
        ),
        ({"service": "nobody"}, "news.service: service nobody not found"),
        ({"service": "old"}, "news.service: service old not found"),
        (
            {"service": "shop", "port": "x"},
            "news.port: service shop has no port x (available: http)",
        ),
        (
            {"redirect": "shop.example"},
            "news.redirect: 'shop.example' is not a valid URL, such as https://shop.example",
        ),
        (
            {"redirect": "https://news.example/today"},
            "news.redirect: https://news.example/today matches this route, which would cause a "
            "redirect loop",
        ),
        (
            {"service": "shop", "host": "shop.example"},
            "routes.news: shop.example/ is already used by service shop",
        ),
        (
            {"service": "shop", "host": "www.shop.example"},
            "routes.news: www.shop.example/ is already used by route www",
        ),
    ],
)
def test_an_invalid_named_route_is_rejected_in_one_line(given: Any, refusal: str) -> None:
    assert object_refusal(**given) == refusal


def test_ports_of_ingress_nodes_are_reserved_for_routes() -> None:
    spec = replace(web(), ports=(Port(target=8080, published=443),))

    services.check(spec, a_state(nodes=[a_node("w1")]))
    with pytest.raises(FailedPrecondition) as refused:
        services.check(spec, a_state(nodes=[a_node("w1"), a_node("w2", edge=True)]))

    assert str(refused.value) == (
        "web.ports[0].published: 443/tcp is used by the ingress nodes (w2); remove the published "
        'port and use routes: [{host: "*", port: 8080, tls: passthrough}] (or --routes '
        "'host=*,port=8080,tls=passthrough'), or a host name in place of \"*\""
    )


def test_an_api_request_is_validated_like_a_manifest() -> None:
    spec = replace(web(), routes=(Route(host="a b"),))

    with pytest.raises(InvalidInput, match=r"^web\.routes\[0\]\.host: 'a b' contains several host"):
        services.check(spec, a_state())
