"""Tests that a manager process keeps and enforces every extension kind on both storage engines."""

from warren.model.stores import StoreEngine

from tests.contract.support import extension_objects
from tests.contract.support.manager_clusters import configure_etcd
from tests.contract.support.manager_processes import form_cluster, hosts, wait_until


def test_extension_objects_survive_a_replay_of_etcd_and_a_snapshot_in_raft(tmp_path, etcd):
    def restart_and_check():
        host.kill()
        host.start()
        wait_until(host.cluster, "m1 serves")
        with host.client() as client:
            extension_objects.check(client, stored)

    with hosts(tmp_path, 1) as made:
        configure_etcd(made, etcd)
        host = form_cluster(made, StoreEngine.ETCD)
        with host.client() as client:
            stored = extension_objects.store(client)

        restart_and_check()
        with host.client(timeout=30) as client:
            assert client.move_store(StoreEngine.RAFT).changed  # The new log is only a snapshot.
        restart_and_check()
