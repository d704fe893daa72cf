"""Tests the names, placeholders and volumes of a stateful service's slots on real hosts."""

from collections.abc import Iterator
from datetime import timedelta

import pytest
from warren.client import volumes
from warren.client.client import Client
from warren.client.waits import wait_service
from warren.model import manifest

from tests.hosts.support.volumes import IMAGE, MINUTE, remove_service

SCRIPT = """\
trap 'exit 0' TERM
echo "$ME" >> /data/starts
for name in 1.tasks.peers 2.tasks.peers peers.1 peers.2; do
  until busybox nc $name 9 2>&1 </dev/null | busybox grep -q refused; do busybox sleep 0.2; done
done
busybox touch /joined
while true; do busybox sleep 0.1; done
"""
"""A member that becomes healthy only after it has resolved all members, by both of their names."""
SERVICE = {
    "name": "peers",
    "image": IMAGE,
    "replicas": 2,
    "stateful": True,
    "placeholders": True,
    "command": ["busybox", "sh", "-c", SCRIPT],
    "env": {"ME": "$(WARREN_SERVICE) $(WARREN_SLOT) $(WARREN_NODE) $$(WARREN_SLOT) $(HOME)"},
    "mounts": [{"source": "peers-data", "target": "/data", "per_slot": True, "mode": "0777"}],
    "health": {
        "exec": {"command": ["busybox", "test", "-e", "/joined"]},
        "interval": "1s",
        "start_period": "1m",
    },
}


@pytest.fixture
def peers(client: Client) -> Iterator[None]:
    yield
    remove_service(client, "peers")
    for slot in (1, 2):
        volumes.remove(client, f"peers-data-{slot}", timeout=MINUTE)


@pytest.mark.usefixtures("peers")
def test_members_find_each_other_and_keep_their_data_through_scaling(client: Client) -> None:
    for replicas in (2, 1, 2):
        client.apply_service(*manifest.parse_service({**SERVICE, "replicas": replicas}))
        view = wait_service(client, "peers", timeout=MINUTE)

    nodes, address = view.node_names[:2], view.tasks[1].status.address
    lines = [f"peers {slot} {nodes[slot - 1]} $(WARREN_SLOT) $(HOME)" for slot in (1, 2)]
    assert nodes[0] != nodes[1]
    assert busybox(client, 1, "cat", "/data/starts").splitlines() == [lines[0]]
    assert busybox(client, 2, "cat", "/data/starts").splitlines() == [lines[1], lines[1]]
    assert "name = 2.tasks.peers.warren.internal" in busybox(client, 1, "nslookup", address)


def busybox(client: Client, slot: int, *words: str) -> str:
    done = client.execute(f"peers.{slot}", ("busybox", *words), timeout=timedelta(seconds=10))
    return done.stdout.decode()
