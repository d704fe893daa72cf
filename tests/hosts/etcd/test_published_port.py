"""Upgrades a cluster in which a service has already taken a port of Warren's etcd."""

from collections.abc import Iterator
from http.client import HTTPException
from pathlib import Path

import pytest
import yaml

from tests.harness.cluster import Cluster
from tests.harness.commands import run
from tests.harness.waiting import wait_until
from tests.harness.web import get

RELEASE = "fde201a"
"""Release 0.3.0, which publishes a port of etcd as soon as the member stops."""
PEER_PORT = 2380
"""A single member works without this port. Without the client port, no upgrade could begin."""


@pytest.fixture
def cluster(warm: Path) -> Iterator[Cluster]:
    cluster = Cluster(
        name="etcdport",
        managers=("m1",),
        variables={"warren_store": "etcd"},
        groups={"warren_etcd": ("m1",)},
        ansible_playbook=warm,
    )
    with cluster.bare():
        yield cluster


def reaches_the_service(cluster: Cluster, port: int) -> bool:
    try:
        return bool(get(cluster.address("m1"), port))
    except (OSError, HTTPException):
        return False


def test_the_node_gives_the_port_back_to_etcd(cluster: Cluster, tmp_path: Path) -> None:
    old = cluster.at_commit(RELEASE, tmp_path)
    run("examples/hello/build.sh", old.registry)
    old.play("bundle.yml")
    old.play("site.yml")
    ports = [{"target": 8080, "published": each} for each in (8080, PEER_PORT)]
    manifest = tmp_path / "web.yml"
    spec = {"image": f"{old.registry}/hello:1", "ports": ports}
    manifest.write_text(yaml.safe_dump({"services": {"web": spec}}))
    old.warren("apply", "-f", str(manifest))
    wait_until(lambda: reaches_the_service(old, 8080), seconds=60)
    old.ssh("m1", "systemctl stop warren-etcd")
    wait_until(lambda: reaches_the_service(old, PEER_PORT), seconds=60)
    old.ssh("m1", "systemctl start warren-etcd")
    assert reaches_the_service(old, PEER_PORT)

    cluster.play("bundle.yml")
    cluster.play("upgrade.yml")

    wait_until(lambda: not reaches_the_service(cluster, PEER_PORT), seconds=60)
    assert reaches_the_service(cluster, 8080)
    with cluster.client() as client:
        (warning,) = client.get_service("web").status.warnings
    assert f"port {PEER_PORT}/tcp is not served on node m1: the cluster's etcd" in warning
    cluster.ssh("m1", "systemctl stop warren-etcd && systemctl restart warren-worker")
    assert reaches_the_service(cluster, 8080)
    assert not reaches_the_service(cluster, PEER_PORT)
