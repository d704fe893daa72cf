"""Tests `warren route` and the `--routes` option of services against an in-memory manager."""

import json
import re
from datetime import timedelta
from pathlib import Path

from warren.model.ingress_settings import IngressSettings
from warren.model.routes import ForwardAuth, Hsts, NamedRoute, RateLimit, Route, RouteTls

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

SHOP = ("service", "create", "shop", "shop:1", "--detach", "-p", "8080", "--routes")


def test_a_route_is_created_listed_changed_and_removed(
    warren: Run, manager: InMemoryManager
) -> None:
    created = warren(
        *("route", "create", "www", "--host", "WWW.shop.example", "-l", "team=a", "--detach"),
        *("--redirect", "https://shop.example", "--response-headers", "Server="),
    )
    stored = manager.state.routes["www"].spec
    again = warren("route", "create", "www", "--host", "x.example", "--redirect", "https://a.b")
    same = warren("route", "update", "www", "--redirect", "https://shop.example")
    planned = warren("route", "update", "www", "--path", "/old", "--dry-run")
    changed = warren("route", "update", "www", "--path", "/old", "--tls", "off")
    listed = warren("route", "ls")
    removed = warren("route", "rm", "www")
    twice = warren("route", "rm", "www")

    to = "-> https://shop.example"
    assert created == CliResult(0, "www: created\n", "")
    assert stored == NamedRoute(
        name="www",
        host="www.shop.example",
        redirect="https://shop.example",
        response_headers={"Server": None},
        labels={"team": "a"},
    )
    assert again == CliResult(
        1, "", "warren: route www already exists; use warren route update to change it\n"
    )
    assert same == CliResult(0, "www: unchanged\n", "")
    assert planned == CliResult(0, "www: changed (dry run)\n  path  / -> /old\n", "")
    assert changed == CliResult(0, "www: changed\n", "route www: there is no edge node\n")
    assert [re.split("  +", line) for line in listed.out.splitlines()] == [
        ["NAME", "HOST", "PATH", "SERVICE", "TLS", "EXPIRES", "PROBLEM"],
        ["www", "www.shop.example", "/old", to, "off", "-", "there is no edge node"],
    ]
    assert removed == CliResult(0, "www: removed\n", "")
    assert twice == CliResult(1, "", "warren: route www not found\n")


def test_options_set_the_routes_of_a_service(warren: Run, manager: InMemoryManager) -> None:
    created = warren(
        *SHOP,
        "host=shop.example,tls=off,allow=10.0.0.0/8,allow=192.0.2.7,rate_limit.requests=9",
        *("--routes", "host=shop.example,path=/api,request_headers.X-Old="),
    )
    spec = manager.state.services["shop"].spec
    listed = json.loads(warren("route", "ls", "-o", "json").out)
    taken = warren("route", "create", "shop", "--host", "shop.example", "--service", "shop")
    removed = warren("route", "rm", "shop.routes[0]")

    assert created.code == 0, created.err
    assert spec.routes == (
        Route(
            host="shop.example",
            tls=RouteTls.OFF,
            allow=("10.0.0.0/8", "192.0.2.7"),
            rate_limit=RateLimit(requests=9, per=timedelta(seconds=10)),
        ),
        Route(host="shop.example", path="/api", request_headers={"X-Old": None}),
    )
    assert [(route["id"], route["service"], route["certificate"]) for route in listed] == [
        ("shop.routes[0]", "shop", None),
        ("shop.routes[1]", "shop", "wanted"),
    ]
    assert taken == CliResult(
        1, "", "warren: routes.shop: shop.example/ is already used by service shop\n"
    )
    assert removed == CliResult(
        1,
        "",
        (
            "warren: name: shop.routes[0] is defined in service shop: change the service's routes "
            "instead\n"
        ),
    )


FILE = """
services:
  shop: {image: "shop:1", ports: [{target: 8080}], routes: [{host: shop.example}]}
routes:
  www: {host: www.shop.example, redirect: "https://shop.example"}
  old: {host: old.example, service: shop}
"""


def test_a_file_has_services_and_routes(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    file = tmp_path / "shop.yml"
    file.write_text(FILE)

    planned = warren("apply", "-f", str(file), "--dry-run")
    applied = warren("apply", "-f", str(file), "--detach")
    again = warren("apply", "-f", str(file), "--dry-run")

    assert "route www: will be created\n" in planned.out
    assert applied.out.splitlines()[1:] == ["route www: created", "route old: created"]
    assert again.out.splitlines() == [
        "service shop: no changes",
        "route www: no changes",
        "route old: no changes",
    ]
    assert sorted(manager.state.routes) == ["old", "www"]


def test_a_node_is_made_an_edge_node(warren: Run, manager: InMemoryManager) -> None:
    name = next(iter(manager.state.nodes.values())).spec.name
    warren(*SHOP[:5], "-p", "80:8080")
    refused = warren("node", "update", name, "--edge")
    warren("service", "rm", "shop")
    made = warren("node", "update", name, "--edge")

    assert refused.err == (
        f"warren: {name}.edge: port 80/tcp is published by service shop; replace that published "
        "port with a route\n"
    )
    assert made == CliResult(0, f"{name}: changed\n", "")
    assert warren("route", "ls").out == "NAME  HOST  PATH  SERVICE  TLS  EXPIRES  PROBLEM\n"


def test_nested_options_are_flags_of_routes_and_of_services(warren, manager):
    auth = "forward_auth.service=auth,forward_auth.port=80,forward_auth.headers=A"
    warren(*SHOP, f"host=shop.example,{auth},forward_auth.headers=B,hsts.max_age=1d")
    warren(
        *("route", "create", "www", "--host", "www.example", "--service", "shop"),
        *("--forward-auth-service", "auth", "--forward-auth-port", "80", "--hsts-max-age", "1d"),
        *("--forward-auth-headers", "A", "--forward-auth-headers", "B"),
    )

    found = (manager.state.services["shop"].spec.routes[0], manager.state.routes["www"].spec)
    wanted = (
        ForwardAuth(service="auth", port=80, headers=("A", "B")),
        Hsts(max_age=timedelta(days=1)),
    )
    assert [(route.forward_auth, route.hsts) for route in found] == [wanted, wanted]


def test_cluster_update_changes_only_the_given_settings(warren, manager):
    update = ("cluster", "update")
    warren(*update, "--access-log", "--proxy-protocol-from", "192.0.2.0/28,2001:db8::/32")
    planned = warren(*update, "--no-access-log", "--dry-run")
    warren(*update, "--error-pages", "404=<h1>No</h1>", "--trusted-proxies", "fd00::/8")
    both = manager.state.cluster.spec
    warren(*update, "--proxy-protocol-from=", "--trusted-proxies=", "--error-pages", "404=")
    cleared = manager.state.cluster.spec
    refused = warren(*update, "--max-header-size", "1KiB")

    assert planned.out == "demo: changed (dry run)\n  ingress.access_log  true -> false\n"
    assert (both.trusted_proxies, both.ingress) == (
        ("fd00::/8",),
        IngressSettings(
            access_log=True,
            proxy_protocol_from=("192.0.2.0/28", "2001:db8::/32"),
            error_pages={"404": "<h1>No</h1>"},
        ),
    )
    assert (cleared.trusted_proxies, cleared.ingress) == ((), IngressSettings(access_log=True))
    assert "max_header_size: 1KiB is not between 16KiB and 256KiB" in refused.err
