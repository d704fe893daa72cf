"""Tests that the import replaces a Swarm's proxy with routes, and plans who serves them."""

from typing import Any

import yaml
from warren.swarm import clusters, importer
from warren.swarm.importer import ImportResult

from tests.harness.password_hashes import BCRYPT
from tests.unit.swarm import answers
from tests.unit.swarm.pages import blocks, steps


def imported(middleware: str = "staff", **options: Any) -> ImportResult:
    """Imports a Swarm with Traefik, whose volume is on w1, and one stack behind it."""
    mounts = [
        {"Type": "bind", "Source": "/var/run/docker.sock", "Target": "/var/run/docker.sock"},
        {"Type": "volume", "Source": "front_acme", "Target": "/acme"},
    ]
    flags = ["--providers.swarm", "--entrypoints.web.address=:80"]
    port = {"Protocol": "tcp", "TargetPort": 80, "PublishedPort": 80}
    container = {"Image": "traefik:v3", "Args": flags, "Mounts": mounts}
    proxy = answers.service("front_traefik", "front", container, EndpointSpec={"Ports": [port]})
    proxy["Spec"]["Labels"]["traefik.http.middlewares.staff.basicauth.users"] = f"ann:{BCRYPT}"
    web = answers.service("shop_web", "shop", {"Image": "web:1"})
    web["Spec"]["Labels"] |= {
        "traefik.http.routers.web.rule": "Host(`shop.example`)",
        "traefik.http.routers.web.middlewares": f"{middleware}@swarm",
        "traefik.http.services.web.loadbalancer.server.port": "8080",
    }
    web["Spec"]["TaskTemplate"]["Placement"] = {"Constraints": ["node.role == manager"]}
    tasks = [answers.task("front_traefik", 1, "w1"), answers.task("shop_web", 1, "m1")]
    swarm = answers.swarm() | {"services": [proxy, web], "tasks": tasks}
    return importer.convert_swarm(clusters.parse(swarm), "/out", **options)


def test_labels_become_routes_with_the_middlewares_of_the_proxys_stack() -> None:
    found = imported()

    manifest = yaml.safe_load(found.files["shop/services.yml"])
    route = {"host": "shop.example", "port": 8080, "users_secret": "shop-staff-users", "tls": "off"}
    assert [each.name for each in found.stacks] == ["shop"]
    assert manifest["services"][0]["routes"] == [route]
    assert manifest["secrets"] == [{"name": "shop-staff-users", "src": "users/shop-staff-users"}]
    with_hash = [name for name, data in found.files.items() if BCRYPT.encode() in data]
    assert with_hash == ["shop/users/shop-staff-users"]


def test_the_proxy_keeps_its_ports_in_the_swarm_while_warrens_hosts_become_edge_nodes() -> None:
    plan = imported().files["PLAN.md"].decode()

    first, second, third = steps(plan)
    assert "front_traefik=0" not in plan
    assert all("warren_edges" in blocks(step, "yaml")[0] for step in (first, second, third))
    assert "Redirect clients that reach 443/tcp, 80/tcp through this host" in first
    assert ("Move **w1**" in second, "shop_web=0" in second) == (True, True)
    assert "Point the DNS records of `shop.example` at the Warren hosts" in third


def test_a_service_with_a_refused_router_needs_a_decision() -> None:
    assert imported("unknown").made["shop"].undecided == ("shop-web",)


def test_the_conversion_can_be_turned_off() -> None:
    found = imported(keep_proxy=True)

    assert [each.name for each in found.stacks] == ["front", "shop"]
    assert b"routes" not in found.files["shop/services.yml"]
    assert b"warren_edges" not in found.files["PLAN.md"]
