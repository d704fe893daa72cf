"""Tests that maintain.yml drains a host and holds the maintenance lease while it reboots the
host.
"""

import subprocess
import uuid
from collections.abc import Callable, Iterator
from datetime import timedelta
from functools import partial

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model.nodes import Availability, NodeState
from warren.model.services import Placement, ServiceSpec

from tests.harness.commands import run
from tests.harness.shared import REGISTRY

NODE = "w2"
MINUTE = timedelta(minutes=1)
Playbook = Callable[..., subprocess.CompletedProcess[str]]


@pytest.fixture
def name(client: Client) -> Iterator[str]:
    """Yields the name of a temporary service that has one task on w2 and one on m2."""
    name = f"moves-{uuid.uuid4().hex[:6]}"
    spec = ServiceSpec(
        name=name,
        image=f"{REGISTRY}/hello:1",
        placement=Placement(constraints=(f"node.name in {NODE}, m2",)),
        replicas=2,
    )
    client.apply_service(spec, ("image", "placement", "replicas"))
    wait_service(client, name, timeout=MINUTE)
    yield name
    client.delete_service(name)
    wait_service_gone(client, name, timeout=MINUTE)


def test_a_host_reboots_without_tasks_under_a_lease(
    client: Client, playbook: Playbook, fleet: Callable[..., str], name: str
) -> None:
    boot = partial(fleet, "ssh", NODE, "systemctl show -p UserspaceTimestamp --value")
    before = boot()
    assert set(client.get_service(name).node_names) == {NODE, "m2"}

    maintain = ("maintain.yml", "-e", f"maintain_nodes={NODE}")
    with_lease = run("warren", "cluster", "lease", "take", "--reason", "another play")
    refused = playbook(*maintain, "-e", "maintain_lease_timeout=1")
    run("warren", "cluster", "lease", "release", with_lease.stdout.strip())
    unchanged = boot()
    done = playbook(*maintain)

    assert refused.returncode != 0
    assert "for 'another play'" in refused.stdout
    assert unchanged == before
    assert done.returncode == 0, done.stdout
    assert boot() != before
    (node,) = (v.node for v in client.list_nodes() if v.node.spec.name == NODE)
    assert (node.spec.availability, node.status.state) == (Availability.ACTIVE, NodeState.READY)
    view = client.get_service(name)
    assert view.node_names[:2] == ("m2", "m2")
    assert client.list_leases() == ()
