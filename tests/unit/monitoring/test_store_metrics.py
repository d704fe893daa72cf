"""Tests the metrics of the storage engine."""

from dataclasses import replace

from warren.manager.metrics import manager_metrics
from warren.model.stores import EtcdView, StoreEngine
from warren.store.log import LogStatus
from warren.testing.builders import a_state

from tests.unit.monitoring.every_metric import ETCD, LOG


def samples(engine: StoreEngine, etcd: EtcdView | None) -> dict[tuple[str, ...], float]:
    metrics = manager_metrics(
        replace(LOG, etcd=etcd), LogStatus(engine=engine), a_state(), version="1", locked=False
    )
    return {
        (sample.name, *sample.labels.values()): sample.value
        for metric in metrics
        for sample in metric.samples
        if sample.name.startswith(("warren_store", "warren_etcd"))
    }


def test_raft_has_no_etcd_metrics() -> None:
    assert samples(StoreEngine.RAFT, None) == {("warren_store_info", "raft"): 1}


def test_etcd_has_its_size_alarms_and_members() -> None:
    assert samples(StoreEngine.ETCD, ETCD) == {
        ("warren_store_info", "etcd"): 1,
        ("warren_etcd_size_bytes",): 700,
        ("warren_etcd_quota_bytes",): 1000,
        ("warren_etcd_alarm", "CORRUPT"): 0,
        ("warren_etcd_alarm", "NOSPACE"): 1,
        ("warren_etcd_endpoint_up", "https://e1:2379"): 1,
        ("warren_etcd_endpoint_up", "https://e2:2379"): 0,
    }


def test_an_unknown_size_is_not_reported_as_zero() -> None:
    found = samples(StoreEngine.ETCD, replace(ETCD, size_bytes=0))

    assert ("warren_etcd_size_bytes",) not in found
