"""Tests that ingress nodes serve their routes after a reboot while no manager is running."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service_gone
from warren.model.routes import Route
from warren.model.secrets import SecretSpec
from warren.model.views import ServiceView

from tests.harness.waiting import wait_until
from tests.hosts.support.ingress import all_answer, own_certificate
from tests.hosts.support.web_load import HOST, SPEC, WAIT_TIMEOUT, WEB, all_nodes, deploy, image

MANAGERS = ("m1", "m2", "m3")
EDGES = ("w1", "w2")
"""The ingress nodes to reboot, on Debian 13 and 12."""
UP_WITHIN = 60
"""The time limit in seconds, measured from the start of the hosts."""
SAFE = "safe.example"
SECRET = "safe-certificate"
Fleet = Callable[..., str]


@pytest.fixture
def certificate(client: Client, all_nodes: None, tmp_path: Path) -> Iterator[Path]:
    """Deploys the web service with a TLS route and yields its certificate. Cleans up afterwards."""
    made = own_certificate(tmp_path, SAFE, "own")
    client.apply_secret(SecretSpec(name=SECRET), (), made.pem)
    routes = (*SPEC.routes, Route(host=SAFE, tls_secret=SECRET))
    deploy(client, replace(SPEC, routes=routes))
    yield made.path
    client.delete_service(WEB)
    wait_service_gone(client, WEB, timeout=WAIT_TIMEOUT)
    client.delete_secret(SECRET)


def test_edges_that_start_without_managers_serve_as_before(
    certificate: Path, fleet: Fleet, client: Client, addresses: dict[str, str]
) -> None:
    edges = [addresses[name] for name in EDGES]

    def serve() -> bool:
        trusted = ("--cacert", str(certificate))
        return all_answer(edges, f"http://{HOST}/") and all_answer(
            edges, f"https://{SAFE}/", *trusted
        )

    wait_until(serve, seconds=10)
    for name in MANAGERS:
        fleet("ssh", name, "systemctl stop warren-manager")
    try:
        for name in EDGES:
            fleet("kill", name)
        for name in EDGES:
            fleet("start", name)
        took = wait_until(serve, seconds=UP_WITHIN)
    finally:
        for name in MANAGERS:
            fleet("ssh", name, "systemctl start warren-manager")

    print(f"\n  both answered {took:.1f} s after they had started")
    wait_until(lambda: managers_reachable(client), seconds=30)
    assert took <= UP_WITHIN


def managers_reachable(client: Client) -> bool:
    return all(manager.reachable for manager in client.get_cluster().managers)
