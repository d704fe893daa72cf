"""Tests the move to an existing etcd, and the recovery from the loss of its data.

The tests share one cluster and run in order. It has two managers, which only etcd allows.
"""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from unittest import mock

import pytest
from warren.client.client import Client
from warren.model.clusters import ClusterSpec
from warren.model.errors import WarrenError
from warren.model.stores import StoreEngine

from tests.contract.support import etcd_servers
from tests.contract.support.etcd_servers import EtcdCluster
from tests.harness.cluster import Cluster
from tests.harness.commands import run
from tests.harness.waiting import wait_until
from tests.harness.web import get

HOSTS = Cluster(name="etcdrec", managers=("m1", "m2"))
ETCD_PORT = 5379
"""Hosts can reach test servers only on the ports 5000 to 5999."""


class BridgeEtcd(EtcdCluster):
    """An etcd that listens on this machine's address in the fleet's network."""

    def address(self, number: int) -> str:
        return HOSTS.gateway


@pytest.fixture(scope="module")
def hosts(warm: Path) -> Iterator[Cluster]:
    with replace(HOSTS, ansible_playbook=warm).bare() as hosts:
        yield hosts


@pytest.fixture(scope="module")
def etcd(hosts: Cluster) -> Iterator[EtcdCluster]:
    with (
        mock.patch.object(etcd_servers, "CLIENT_PORT", ETCD_PORT),
        BridgeEtcd(hosts.directory / "etcd", members=1) as running,
    ):
        yield running


@pytest.fixture(scope="module")
def cluster(hosts: Cluster, etcd: EtcdCluster) -> Cluster:
    hosts.set_variables(
        {
            "warren_store": "etcd",
            "warren_etcd_endpoints": etcd.endpoints,
            "warren_etcd_ca_file": str(etcd.ca_file),
            "warren_etcd_cert_file": str(etcd.cert_file),
            "warren_etcd_key_file": str(etcd.key_file),
        }
    )
    run("examples/hello/build.sh", hosts.registry, "1")
    hosts.play("site.yml")
    port = {"name": "http", "target": 8080, "published": 8080}
    hello = {"name": "hello", "image": f"{hosts.registry}/hello:1", "replicas": 2, "ports": [port]}
    hosts.play("deploy-service.yml", service=hello)
    return hosts


@pytest.fixture
def client(cluster: Cluster) -> Iterator[Client]:
    with cluster.client() as connected:
        yield connected


def test_stopped_managers_are_only_started_if_etcd_is_intact(
    cluster: Cluster, client: Client
) -> None:
    for host in cluster.managers:
        cluster.ssh(host, "systemctl stop warren-manager")

    output = cluster.play("recover.yml", warren_recover_confirm="yes")

    assert "no recovery is needed" in unwrapped(output)
    assert client.get_store().engine is StoreEngine.ETCD


def test_no_write_is_lost_when_etcd_is_restored_from_an_old_snapshot(
    cluster: Cluster, client: Client, etcd: EtcdCluster
) -> None:
    before, snapshot = tasks(client), etcd.save_snapshot()
    set_task_history(client, 7)

    etcd.restore(snapshot)
    wait_until(lambda: "run recover.yml" in client.get_store().error, seconds=60)
    with pytest.raises(WarrenError, match=r"^.*run recover\.yml.*$"):
        set_task_history(client, 8)
    assert get(cluster.address("m1"))
    preview = cluster.refusal("recover.yml")
    recovered = cluster.play("recover.yml", warren_recover_confirm="yes")

    assert "the recovered cluster uses raft" in unwrapped(preview)
    assert "run move-store.yml to return to etcd" in unwrapped(recovered)
    assert client.get_store().engine is StoreEngine.RAFT
    assert (client.get_cluster().spec.task_history, tasks(client)) == (7, before)


def test_only_the_move_playbook_returns_the_cluster_to_etcd(
    cluster: Cluster, client: Client
) -> None:
    before = tasks(client)

    assert "uses the storage engine raft, not etcd" in cluster.play("site.yml")
    assert "verified by m1, m2" in unwrapped(cluster.play("move-store.yml", "--check", "--diff"))
    assert client.get_store().engine is StoreEngine.RAFT
    cluster.play("move-store.yml")

    assert (client.get_store().engine, tasks(client)) == (StoreEngine.ETCD, before)


def test_a_backup_is_restored_only_to_an_unused_prefix(
    cluster: Cluster, etcd: EtcdCluster, tmp_path: Path
) -> None:
    cluster.play("backup.yml", warren_backup_dest=tmp_path)
    (archive,) = tmp_path.glob("*.backup")
    cluster.play("reset.yml", warren_reset_confirm="yes")

    refused = cluster.refusal("restore.yml", warren_restore_archive=archive)
    assert "restore.copy" not in cluster.ssh("m1", "ls /var/lib/warren")
    cluster.set_variables({"warren_etcd_prefix": "/warren/restored"})
    cluster.play("restore.yml", warren_restore_archive=archive)

    assert "/warren/etcdrec" in refused.rpartition("fatal:")[2]
    assert etcd.keys("/warren/restored/")
    with cluster.client() as restored:
        assert restored.get_store().engine is StoreEngine.ETCD
        wait_until(lambda: restored.get_service("hello").status.converged, seconds=120)
    assert get(cluster.address("m2"))


def test_one_manager_recovers_the_cluster_when_etcd_is_gone(
    cluster: Cluster, client: Client, etcd: EtcdCluster
) -> None:
    set_task_history(client, 9)
    leader = client.get_cluster().leader
    (follower,) = set(cluster.managers) - {leader}
    etcd.kill(1)
    cluster.destroy_host(follower)

    assert "cannot use etcd at" in unwrapped(cluster.refusal("recover.yml"))
    cluster.play("recover.yml", warren_recover_confirm="yes")

    view = client.get_cluster()
    assert (view.leader, view.spec.task_history) == (leader, 9)
    assert client.get_store().engine is StoreEngine.RAFT


def unwrapped(output: str) -> str:
    """Removes the line breaks that Ansible adds to long messages."""
    return " ".join(output.split())


def set_task_history(client: Client, count: int) -> None:
    client.apply_cluster(ClusterSpec(task_history=count), ("task_history",))


def tasks(client: Client) -> dict[str, object]:
    """Returns values that change if a task is replaced or restarts."""
    found = client.get_service("hello").tasks
    return {task.id: (task.status.state, task.status.since) for task in found}
