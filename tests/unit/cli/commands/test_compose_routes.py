"""Tests `warren compose up` with a proxy's labels, and with the ports of the edge nodes."""

from dataclasses import replace
from pathlib import Path

import pytest
from warren.state.versions import COMMANDS_VERSION

from tests.harness.documented import blocks_in
from tests.harness.in_memory.manager import InMemoryManager
from tests.harness.password_hashes import BCRYPT
from tests.unit.cli.command import CliResult, Run

SHOP, SWITCH, SITE = blocks_in("deploy/compose-proxies.md")
DIRECTORY = """
name: shop
services:
  web:
    image: web:1
    expose: [8080]
    labels: ["traefik.http.routers.a.rule=Host(`shop.example`) && PathPrefix(`/a/`)"]
"""


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def add_edge(warren: Run, manager: InMemoryManager) -> None:
    name = min(node.spec.name for node in manager.state.nodes.values())
    assert warren("node", "update", name, "--edge").code == 0


def compose(warren: Run, text: str, *arguments: str) -> CliResult:
    Path("compose.yaml").write_text(text)
    return warren("compose", *(arguments or ("up", "-d")))


def addresses(manager: InMemoryManager, name: str) -> list[str]:
    return [route.address for route in manager.state.services[name].spec.routes]


def test_labels_become_routes_once(warren: Run, manager: InMemoryManager) -> None:
    first, second = compose(warren, SHOP), compose(warren, SHOP, "up", "--dry-run")
    printed = compose(warren, SHOP, "convert")

    assert addresses(manager, "shop-web") == ["shop.example/", "shop.example/admin"]
    assert "shop-web: no changes" in second.out
    assert BCRYPT not in f"{first} {second} {printed}"
    assert "docker.sock" in compose(warren, SHOP + SWITCH).err


@pytest.mark.parametrize("older", ["manager", "edge node"])
def test_a_route_narrows_to_subpaths_after_the_upgrade_and_restarts_nothing(
    warren: Run, manager: InMemoryManager, older: str
) -> None:
    def set_features(features: tuple[str, ...]) -> None:
        node = replace(edge, description=replace(edge.description, features=features))
        manager.state = replace(manager.state, nodes={**manager.state.nodes, edge.id: node})

    def up() -> tuple[int, bool, list[bool]]:
        result = compose(warren, DIRECTORY)
        routes = manager.state.services["shop-web"].spec.routes
        return result.code, "also gets" in result.err, [each.subpaths_only for each in routes]

    add_edge(warren, manager)
    edge = next(node for node in manager.state.nodes.values() if node.spec.edge)
    if older == "manager":
        manager.downgrade_managers(6)
    else:
        set_features(tuple(each for each in edge.description.features if "subpaths" not in each))

    before, tasks = up(), set(manager.state.tasks)
    manager.downgrade_managers(COMMANDS_VERSION)
    set_features(edge.description.features)
    after = up()

    assert (before, after) == ((0, True, [False]), (0, False, [True]))
    assert {key for key, task in manager.state.tasks.items() if task.wanted} == tasks != set()


def test_ports_stay_published_without_edge_nodes(warren: Run, manager: InMemoryManager) -> None:
    assert compose(warren, SITE).code == 0

    assert [port.published for port in manager.state.services["site-web"].spec.ports] == [80, 443]


def test_one_project_gets_the_catch_all_routes(warren: Run, manager: InMemoryManager) -> None:
    add_edge(warren, manager)
    other = SITE.replace("name: site", "name: blog")

    first, second = compose(warren, SITE), compose(warren, SITE, "up", "--dry-run")
    refused = compose(warren, other, "up", "--dry-run")
    named = compose(warren, f"{other}    x-warren: {{routes: [{{host: blog.example}}]}}\n")

    assert "80 becomes a route" in first.err
    assert addresses(manager, "site-web") == ["*/", "*:443"]
    assert "site-web: no changes" in second.out
    assert "is already used by service site-web, which gets port 80" in refused.err
    assert (named.code, addresses(manager, "blog-web")) == (0, ["blog.example/"])


def test_a_port_on_one_address_is_not_opened_to_all(warren: Run, manager: InMemoryManager) -> None:
    add_edge(warren, manager)

    refused = compose(warren, SITE.replace('"80:', '"192.0.2.7:80:'))
    compose(warren, SITE.replace('"80:', '"127.0.0.1:80:'))

    assert (refused.code, "192.0.2.7:80 is used by the edge nodes" in refused.err) == (1, True)
    assert manager.state.services["site-web"].spec.routes[0].allow == ("127.0.0.0/8", "::1/128")


def test_a_port_on_loopback_gets_the_offer_of_a_route(warren: Run) -> None:
    text = SITE.replace('"80:8080", "443:8443"', '"127.0.0.1:3000:8080"')

    assert "{routes: [{host: app.example, port: 8080}]}" in compose(warren, text, "convert").err
