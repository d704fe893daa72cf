"""Tests three real managers with 100 simulated nodes and the default timeouts."""

from pathlib import Path

import pytest

from tests.bench.scale import cluster
from tests.bench.scale.runner import Runner

pytestmark = pytest.mark.alone


def test_killing_the_leader_of_100_nodes_takes_no_node_down_and_loses_no_task(
    tmp_path: Path,
) -> None:
    with cluster.running(tmp_path, 100, tasks_per_node=10) as running:
        connected, killed = Runner(running, limit=60).run_all(["connect", "kill"])
        progress = running.progress()

    assert (connected.failure, killed.failure) == ("", "")
    assert not connected.has_caused_damage
    assert killed.common["elections"] >= 1
    assert (killed.common["nodes_down"], killed.common["tasks_lost"]) == (0, 0)
    assert (progress.sessions, progress.running_tasks) == (100, 1000)
