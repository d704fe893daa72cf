"""Tests warren_route, and `routes` in warren_service and warren_apply."""

from warren.model.routes import NamedRoute, Route, RouteTls

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task

SHOP = {
    "name": "shop",
    "image": "shop:1",
    "ports": [{"target": 8080}],
    "routes": [{"host": "Shop.example", "tls": False, "response_headers": {"Server": None}}],
}
WWW = {"name": "www", "host": "www.shop.example", "redirect": "https://shop.example"}


def test_a_route_is_kept(call: Call, manager: InMemoryManager) -> None:
    played = call(
        task("warren_route", WWW, check=True, diff=True),
        task("warren_route", WWW, diff=True),
        task("warren_route", WWW),
        task("warren_route", {**WWW, "tls": "off", "idle_timeout": "2m"}, diff=True),
        task("warren_route", {"name": "www", "state": "absent"}, check=True),
        task("warren_route", {"name": "www", "state": "absent"}, diff=True),
        task("warren_route", {"name": "www", "state": "absent"}),
    )

    results = played.results
    assert [each["changed"] for each in results] == [True, True, False, True, True, True, False]
    created = "host: www.shop.example\nname: www\nredirect: https://shop.example\n"
    assert [each["diff"]["after"] for each in results[:2]] == [created, created]
    assert results[3]["diff"]["before"] == "tls: auto\ntimeout: 1m\n"
    assert results[3]["diff"]["after"] == "tls: off\ntimeout: 2m\n"
    assert (results[3]["route"]["tls"], results[3]["route"]["problems"]) == (
        "off",
        ["there is no edge node"],
    )
    assert results[5]["diff"]["before"] == "name: www\n"
    assert manager.state.routes == {}


def test_services_and_their_routes_are_applied_together(
    call: Call, manager: InMemoryManager
) -> None:
    """Includes routes that point to a service created by the same task, or that take over a
    host.
    """
    api = {"name": "api", "image": "api:1", "ports": [{"target": 80}]}
    old = {"name": "old", "host": "old.example", "service": "api"}
    moved = [{**SHOP, "routes": []}, {**api, "routes": [{"host": "shop.example"}]}]
    both = {"services": [SHOP, api], "routes": [WWW, old]}
    played = call(
        task("warren_apply", both, check=True, diff=True),
        task("warren_apply", both),
        task("warren_apply", both),
        task("warren_apply", {"services": moved}, check=True, diff=True),
        task("warren_apply", {"services": moved}),
        task("warren_apply", {"services": [SHOP], "routes": {"new": {"host": "www.shop.example"}}}),
    )

    planned, applied, again, check, over, refused = played.results
    assert [each["changed"] for each in played.results[:5]] == [True, True, False, True, True]
    assert [each["after_header"] for each in planned["diff"]] == [
        "service shop",
        "service api",
        "route www",
        "route old",
        "exposure",
    ]
    assert "tls: 'off'" in planned["diff"][0]["after"]
    assert applied["summary"][2:] == [
        "route www: changed, for www.shop.example/",
        "route old: changed, for old.example/",
    ]
    assert again["routes"][1]["route"]["service"] == "api"
    assert check["diff"][0]["before"].startswith("routes[0]")
    assert over["services"][1]["service"]["revision"] == 1
    assert refused["msg"] == "shop.routes[0]: shop.example/ is already used by service api"
    assert manager.state.services["api"].spec.routes == (Route(host="shop.example"),)
    assert manager.state.routes["old"].spec == NamedRoute(
        name="old", host="old.example", service="api"
    )


def test_a_duplicate_route_is_rejected(call: Call, manager: InMemoryManager) -> None:
    twice = call(task("warren_apply", {"services": [SHOP], "routes": [WWW, WWW]})).result

    assert twice["msg"] == "www.name: is declared more than once"
    assert manager.state.services == {}


def test_a_service_is_reached_as_its_routes_say(call: Call, manager: InMemoryManager) -> None:
    played = call(task("warren_service", SHOP), task("warren_service", SHOP))

    assert [each["changed"] for each in played.results] == [True, False]
    assert manager.state.services["shop"].spec.routes == (
        Route(host="shop.example", tls=RouteTls.OFF, response_headers={"Server": None}),
    )


def test_ingress_options_and_settings_are_kept(call, manager):
    options = {
        "forward_auth": {"service": "auth", "port": 4180, "headers": ["X-User"]},
        "allow_preflight": True,
        "hsts": {"max_age": "365d"},
        "max_body_size": "1MiB",
        "error_pages": {503: "<h1>Soon</h1>"},
    }
    route = {"name": "www", "host": "www.example", "service": "shop", **options}
    cluster = {"trusted_proxies": ["fd00::/8"], "ingress": {"max_header_size": "64KiB"}}
    steps = [task("warren_route", route), task("warren_cluster", cluster)]

    played = call(task("warren_service", SHOP), *steps, *steps)

    assert [each["changed"] for each in played.results] == [True, True, True, False, False]
    assert played.results[1]["warnings"][0] == "route www: there is no edge node"
    assert manager.state.routes["www"].spec.error_pages == {"503": "<h1>Soon</h1>"}
    assert manager.state.cluster.spec.ingress.max_header_size == 65536
