"""Tests manager processes whose etcd is restored from an old snapshot, or lost."""

import shutil
from datetime import UTC, datetime

import pytest
from warren.bootstrap import node_files, recover
from warren.model.errors import FailedPrecondition, Unavailable
from warren.model.stores import StoreEngine

from tests.contract.support.etcd_servers import EtcdCluster
from tests.contract.support.manager_clusters import EVERYONE, apply, services, three_managers
from tests.contract.support.manager_processes import members, wait_until


@pytest.fixture
def etcd(tmp_path):
    with EtcdCluster(tmp_path / "etcd", 1) as made:
        yield made


@pytest.fixture
def three(tmp_path, etcd):
    with three_managers(tmp_path, etcd) as made:
        yield made


def error_of(host):
    with host.client() as client:
        return client.get_store().error


def recover_cluster(three):
    """Performs the steps of recover.yml on stopped managers, and returns the survivor's report."""
    reports = {host: recover.report(recover.inspect(host.config)) for host in three}
    survivor = max(three, key=lambda host: reports[host]["last_index"])
    for host in three:
        if host is not survivor:
            recover.set_aside(host.config, datetime.now(UTC))
    recover.force_single_member(survivor.config, [], datetime.now(UTC))
    for host in three:
        host.start()
    wait_until(lambda: members(survivor.cluster()) == EVERYONE, "all have rejoined")
    return reports[survivor]


def test_no_write_is_lost_when_etcd_is_restored_from_an_old_snapshot(three, etcd):
    apply(three[0], "early")
    snapshot = etcd.save_snapshot()
    apply(three[0], "late")

    etcd.restore(snapshot)
    for host in three:
        wait_until(lambda host=host: "restored" in error_of(host), "the restore is noticed")
    with (
        three[1].client(timeout=1) as client,
        pytest.raises(Unavailable, match="etcd was restored from an old snapshot"),
    ):
        client.list_services()
    for host in three:
        host.terminate()
    report = recover_cluster(three)

    assert report["store_error"].startswith("etcd was restored from an old snapshot")
    with three[0].client() as client:
        assert client.move_store(StoreEngine.ETCD).changed
    assert services(three[2]) == ["early", "late"]


def test_a_restored_etcd_provides_what_killed_managers_have_not_saved(three, etcd):
    apply(three[0], "web")
    for host in three:
        host.kill()
    assert recover.report(recover.inspect(three[0].config))["store_error"] == ""

    etcd.restore(etcd.save_snapshot(), "--initial-cluster-token=another")
    recover_cluster(three)

    assert services(three[1]) == ["web"]


def test_a_cluster_recovers_without_etcd_and_keeps_the_log_that_it_could_not_read(three, etcd):
    apply(three[0], "web")
    etcd.kill(1)
    for host in three:
        host.terminate()

    report = recover_cluster(three)

    assert report["store_error"].endswith("connection refused")
    assert services(three[1]) == ["web"]
    etcd.heal()
    with (
        three[0].client() as client,
        pytest.raises(FailedPrecondition, match="it holds another log of this cluster"),
    ):
        client.move_store(StoreEngine.ETCD)


def test_a_manager_without_any_state_does_not_found_an_empty_cluster(three, etcd):
    etcd.kill(1)
    three[0].terminate()
    shutil.rmtree(node_files.etcd_path(three[0].config))

    with pytest.raises(FailedPrecondition, match="has no state to recover from"):
        recover.force_single_member(three[0].config, [], datetime.now(UTC))
