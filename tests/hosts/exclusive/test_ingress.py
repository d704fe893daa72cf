"""Tests routes on real hosts, all of which are ingress nodes."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from warren.client.client import Client
from warren.model.routes import Route, RouteTls
from warren.model.secrets import SecretSpec

from tests.harness.waiting import wait_until
from tests.hosts.support.ingress import all_answer, own_certificate, request_via

READY_WITHIN = 3.0
"""The time limit for a new route to respond, in seconds. Dedicated hosts need less than one, but
here five hosts share the same CPUs.
"""
PLAIN, SAFE = "plain.example", "safe.example"
SECRET = "safe-certificate"


@pytest.fixture
def routes(client: Client) -> Iterator[None]:
    """Removes the service's routes and the secret after the test."""
    yield
    set_routes(client)
    client.delete_secret(SECRET)


def test_a_new_route_responds_on_every_node_promptly(
    client: Client, routes: None, addresses: dict[str, str]
) -> None:
    set_routes(client, Route(host=PLAIN, tls=RouteTls.OFF))

    took = wait_until(lambda: all_answer(addresses.values(), f"http://{PLAIN}/"), seconds=10)

    print(f"\n  the route answered after {took:.2f} s")
    assert took <= READY_WITHIN


def test_a_custom_certificate_is_served_and_replaced(
    client: Client, routes: None, addresses: dict[str, str], tmp_path: Path
) -> None:
    first, second = (own_certificate(tmp_path, SAFE, name) for name in ("first", "second"))
    client.apply_secret(SecretSpec(name=SECRET), (), first.pem)
    set_routes(client, Route(host=SAFE, tls_secret=SECRET))

    def is_served(path: Path) -> bool:
        return all_answer(addresses.values(), f"https://{SAFE}/", "--cacert", str(path))

    wait_until(lambda: is_served(first.path), seconds=10)
    location = request_via(
        addresses["w1"], f"http://{SAFE}/a?b=c", "--write-out", "%{redirect_url}"
    )
    client.apply_secret(SecretSpec(name=SECRET), (), second.pem)
    wait_until(lambda: is_served(second.path), seconds=10)

    assert location == f"https://{SAFE}/a?b=c"


def set_routes(client: Client, *routes: Route) -> None:
    spec = client.get_service("hello").service.spec
    client.apply_service(replace(spec, routes=routes), ("routes",))
