"""Tests the heartbeat interval and the workers' timeout."""

from datetime import timedelta

import pytest
from warren.core.cluster import heartbeats
from warren.model.clusters import ClusterSpec

SECOND = timedelta(seconds=1)


@pytest.mark.parametrize(
    ("nodes", "down_after", "seconds"),
    [(1, 5, 1), (300, 5, 1), (450, 5, 1.5), (1000, 5, 2), (1200, 30, 4), (1000, 2, 1)],
)
def test_the_interval_grows_with_the_cluster_within_the_node_timeout(nodes, down_after, seconds):
    spec = ClusterSpec(node_down_after=down_after * SECOND)

    assert heartbeats.interval(spec, nodes) == seconds * SECOND


@pytest.mark.parametrize("nodes", [1, 500, 10_000])
def test_a_worker_notices_a_broken_connection_before_it_is_marked_down(nodes):
    spec = ClusterSpec()

    timeout = heartbeats.silence_timeout(spec.heartbeat_interval, heartbeats.interval(spec, nodes))

    assert timeout <= spec.node_down_after - SECOND


def test_the_timeout_doubles_up_to_a_limit():
    found = [heartbeats.silence_timeout(SECOND, SECOND, count) // SECOND for count in range(6)]

    assert found == [3, 6, 12, 24, 24, 24]
