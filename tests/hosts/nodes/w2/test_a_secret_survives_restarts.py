"""Tests that a task keeps its secret when its worker and its process restart."""

import uuid
from collections.abc import Iterator
from datetime import timedelta

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model.secrets import SecretReference, SecretSpec
from warren.model.services import Placement, ServiceSpec

from tests.harness.shared import REGISTRY
from tests.harness.waiting import wait_until
from tests.hosts.support.markers import Marker
from tests.hosts.support.tasks import restart_worker, run_in_task

IMAGE = f"{REGISTRY}/hello:1"
MINUTE = timedelta(minutes=1)
HERE = Placement(constraints=("node.name == w2",))


@pytest.fixture
def name(client: Client) -> Iterator[str]:
    """Yields a name for a service and a secret, and removes both afterwards."""
    name = f"scratch-{uuid.uuid4().hex[:6]}"
    yield name
    client.delete_service(name)
    wait_service_gone(client, name, timeout=MINUTE)
    client.delete_secret(name)


def test_a_task_keeps_its_secret_without_managers(client: Client, name: str) -> None:
    """Neither restarting the worker nor restarting the killed process requires a manager."""
    marker = Marker()
    client.apply_secret(SecretSpec(name=name), (), marker.value)
    secrets = (SecretReference(name=name, target="db/password"),)
    spec = ServiceSpec(name=name, image=IMAGE, secrets=secrets, placement=HERE)
    client.apply_service(spec, ("name", "image", "secrets", "placement"))
    wait_service(client, name, timeout=MINUTE)
    began = client.get_service(name).tasks[0].status.since

    restart_worker(client, name)
    run_in_task(client, name, "busybox kill -9 1; busybox killall busybox")

    wait_until(lambda: client.get_service(name).tasks[0].status.since > began, seconds=30)
    wait_service(client, name, timeout=MINUTE)
    read = run_in_task(client, name, "busybox cat /run/secrets/db/password")
    assert read.encode() == marker.value
