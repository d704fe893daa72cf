"""Tests that a node with a broken mesh reports it, fails site.yml and keeps its worker running."""

from datetime import timedelta

import pytest
from warren.client.readiness import node_readiness

from tests.harness.shared import on_host, warren
from tests.harness.waiting import wait_until

NODE = "w2"
CONFIG = "/etc/warren/warren.toml"
# This configures the worker to use a stopped wireguard-go, whichever driver the host had.
BREAK = (
    f"sed -i.good 's/^mesh_driver.*/mesh_driver = \"userspace\"/' {CONFIG};"
    "systemctl stop warren-wireguard; systemctl restart warren-worker"
)
REPAIR = (
    f"mv {CONFIG}.good {CONFIG}; systemctl start warren-wireguard; systemctl restart warren-worker"
)


@pytest.fixture
def dead_mesh(client):
    on_host(NODE, BREAK)
    yield
    on_host(NODE, REPAIR)
    node_readiness.wait_ready(client, NODE, timeout=timedelta(minutes=2), conditions=True)


def test_a_dead_mesh_is_shown_and_fails_site(client, dead_mesh, playbook):
    def worker_process():
        return on_host(NODE, "systemctl show --property MainPID warren-worker")

    def is_failing():
        conditions = client.get_node(NODE).node.conditions
        return any(each.summary.startswith("mesh is failing") for each in conditions)

    worker = worker_process()
    wait_until(is_failing, seconds=90)

    listed = warren("node", "ls")
    measured = warren("mesh", "status")
    # The tag leaves out the roles that would repair the node.
    only_wait = ("--limit", NODE, "--tags", "cluster", "-e", "warren_cluster_wait_timeout=1")
    played = playbook("site.yml", *only_wait)

    cause = "mesh is failing: wireguard-go is not responding"
    assert cause in listed.stdout
    assert measured.returncode == 1
    assert played.returncode != 0
    assert cause in " ".join(played.stdout.split())
    assert worker_process() == worker
