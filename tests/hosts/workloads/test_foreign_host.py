"""Tests that a host which is not Debian joins the Debian cluster, with the portable runtime.

The host has Python 3.9, an old glibc and nft, and no package manager.
The tests run in order. tests/hosts/portable covers upgrades, and hosts without a bundle.
"""

import contextlib
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import timedelta
from functools import partial
from pathlib import Path

import pytest
from warren.client.client import Client, connect
from warren.client.waits import wait_service_gone
from warren.model.errors import NotFound
from warren.model.routes import Route, RouteTls
from warren.model.services import Placement, Port, ServiceSpec

from tests.harness.fleet import fleets
from tests.harness.shared import CLUSTER, FLEET, REGISTRY, inventory_with, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support import portable
from tests.hosts.support.ingress import request_via
from tests.hosts.support.tasks import run_in_task

HOST = "w5"
SERVICE = ServiceSpec(
    name="foreign",
    image=f"{REGISTRY}/hello:1",
    ports=(Port(name="http", target=8080),),
    routes=(Route(host="foreign.example", tls=RouteTls.OFF),),
    placement=Placement(constraints=(f"node.name == {HOST}",)),
)
Playbook = Callable[..., subprocess.CompletedProcess[str]]
shell = partial(on_host, HOST)


@pytest.fixture(scope="module")
def host() -> Iterator[str]:
    replace(CLUSTER, release="foreign").boot(HOST)
    yield HOST
    CLUSTER.fleet("kill", HOST)
    with connect(context=FLEET) as client, contextlib.suppress(NotFound):
        client.delete_node(HOST, force=True)


@pytest.fixture
def play(playbook: Playbook, host: str, tmp_path: Path) -> Callable[..., None]:
    def call(*arguments: str) -> None:
        done = playbook(*inventory_with(host, tmp_path), *arguments, "--limit", host)
        assert done.returncode == 0, done.stdout[-3000:]

    return call


def test_the_host_joins_and_serves_a_route(
    play: Callable[..., None], client: Client, addresses: dict[str, str]
) -> None:
    own = fleets.existing(FLEET).host(HOST).address

    play("site.yml")
    client.apply_service(SERVICE, ("name", "image", "ports", "routes", "placement"))

    for ingress in (own, addresses["m1"]):
        wait_until(partial(request_via, ingress, "http://foreign.example/"), seconds=60)
    assert "hello from" in request_via(own, "http://hello.example:8080/")
    assert "hello from" in run_in_task(client, "foreign", "busybox wget -qO- http://hello:8080/")
    assert "table ip warren" in shell("nft list ruleset")
    portable.assert_self_contained(shell)
    nodes = [each.node for each in client.list_nodes()]
    runtimes = {each.spec.name: each.description.host_runtime for each in nodes}
    assert (runtimes[HOST].is_portable, runtimes["m1"].is_portable) == (True, False)
    assert runtimes[HOST].updated is not None


def test_reset_leaves_nothing_behind(play: Callable[..., None], client: Client) -> None:
    play("reset.yml", "-e", "warren_reset_confirm=yes")
    client.delete_service(SERVICE.name)

    assert portable.leftovers(shell) == []
    wait_service_gone(client, SERVICE.name, timeout=timedelta(seconds=30))
