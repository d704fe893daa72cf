"""Tests which data under an etcd prefix a new log may replace."""

import pytest
from warren.store.etcd.records_pb2 import Owner
from warren.store.etcd.seeding import is_obsolete
from warren.store.locations import LogLocation

SOURCE = LogLocation(log_id="current", source_id="previous")
NEW = Owner(cluster_id="c1", log_id="new", source_id="current", state_index=10)
ATTEMPT = {"cluster_id": "c1", "log_id": "old", "source_id": "current", "state_index": 9}


@pytest.mark.parametrize(
    ("difference", "was_used", "expected"),
    [
        pytest.param({}, False, True, id="an earlier attempt"),
        pytest.param({}, True, False, id="an attempt that has had a leader"),
        pytest.param({"state_index": 10}, False, False, id="an attempt that may still commit"),
        pytest.param({"source_id": "other"}, False, False, id="an attempt from another log"),
        pytest.param({"cluster_id": "c2"}, False, False, id="an attempt of another cluster"),
        pytest.param({"log_id": "previous"}, True, True, id="the log that the cluster has left"),
        pytest.param({"state_index": 0}, False, True, id="an interrupted creation"),
        pytest.param({"state_index": 0}, True, False, id="a created log"),
    ],
)
def test_only_data_that_nobody_can_use_is_replaced(difference, was_used, expected):
    assert is_obsolete(Owner(**ATTEMPT | difference), NEW, SOURCE, was_used=was_used) is expected
