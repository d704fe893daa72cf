"""Tests two stacks that each call their own database `db`, on an undeclared port."""

from collections.abc import Iterator
from datetime import timedelta

import pytest
from warren.client import stacks
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model.services import ServiceSpec

from tests.harness.waiting import wait_until
from tests.hosts.support.web_load import SPEC, WAIT_TIMEOUT, all_nodes, image

NAMES = ("blog", "shop")
FIELDS = ("image", "stack", "aliases", "open_ports")


@pytest.fixture
def applications(client: Client, all_nodes: None) -> Iterator[None]:
    """Runs both stacks, and removes them afterwards."""
    services = [f"{stack}-{part}" for stack in NAMES for part in ("db", "web")]
    for name in services:
        client.apply_service(a_part(name), FIELDS)
    for name in services:
        wait_service(client, name, timeout=WAIT_TIMEOUT)
    yield
    for stack in NAMES:
        stacks.remove(client, stack)
    for name in services:
        wait_service_gone(client, name, timeout=WAIT_TIMEOUT)


def a_part(name: str, *aliases: str) -> ServiceSpec:
    """Returns a service that declares no ports. Its tasks listen on port 8080."""
    stack = name.partition("-")[0]
    return ServiceSpec(name=name, image=SPEC.image, stack=stack, aliases=aliases, open_ports=True)


def reached_service(client: Client, caller: str, name: str) -> str:
    """Returns the service that the caller's task reaches under this name, or "" if there is
    none.
    """
    asked = ("/busybox", "wget", "-q", "-O", "-", f"http://{name}:8080/")
    done = client.execute(f"{caller}.1", asked, timeout=timedelta(seconds=10))
    return done.stdout.decode().partition(".")[0]


def test_each_application_reaches_its_own_database(client: Client, applications: None) -> None:
    found = {stack: reached_service(client, f"{stack}-web", "db") for stack in NAMES}

    assert found == {"blog": "blog-db", "shop": "shop-db"}
    assert reached_service(client, "blog-web", "shop-db") == "shop-db"


def test_an_alias_is_found_without_a_restart(client: Client, applications: None) -> None:
    before = [task.id for task in client.get_service("shop-db").tasks]

    client.apply_service(a_part("shop-db", "my_db.local"), FIELDS)

    wait_until(lambda: reached_service(client, "shop-web", "my_db.local") == "shop-db", seconds=10)
    assert reached_service(client, "blog-web", "my_db.local") == ""
    assert [task.id for task in client.get_service("shop-db").tasks] == before
