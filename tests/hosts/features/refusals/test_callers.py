"""Tests `allow_from` on real hosts."""

import uuid
from collections.abc import Iterator
from datetime import timedelta

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model.services import Port, ServiceSpec

from tests.harness.shared import REGISTRY
from tests.hosts.support.tasks import run_in_task

IMAGE = f"{REGISTRY}/hello:1"
MINUTE = timedelta(minutes=1)


@pytest.fixture
def names(client: Client) -> Iterator[tuple[str, str, str]]:
    """Yields names for a service, an allowed caller and a denied caller."""
    mark = uuid.uuid4().hex[:6]
    names = (f"db-{mark}", f"shop-{mark}", f"other-{mark}")
    yield names
    for name in names:
        client.delete_service(name)
    for name in names:
        wait_service_gone(client, name, timeout=MINUTE)


def test_a_service_accepts_only_the_callers_in_allow_from(
    client: Client, names: tuple[str, str, str]
) -> None:
    db, shop, other = names
    for name, allow_from in ((db, (shop,)), (shop, ()), (other, ())):
        spec = ServiceSpec(
            name=name, image=IMAGE, ports=(Port(target=8080),), allow_from=allow_from
        )
        client.apply_service(spec, ("name", "image", "ports", "allow_from"))
    for name in names:
        wait_service(client, name, timeout=MINUTE)
    address = client.get_service(db).service.vip
    ask = (
        f"printf 'GET / HTTP/1.0\\r\\n\\r\\n' | busybox nc -w 2 {address} 8080 | busybox tail -n 1"
    )

    answers = [run_in_task(client, name, ask) for name in (shop, other, db)]

    assert answers == [f"hello from {db}.1, version 1", "", f"hello from {db}.1, version 1"]
