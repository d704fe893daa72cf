"""Tests the probe that keeps a restore from founding a second copy of a running cluster."""

from dataclasses import replace

import pytest
from warren.bootstrap import restore

from tests.harness.in_memory.fixtures import start_manager

__all__ = ["start_manager"]


@pytest.mark.parametrize(("listening", "responding"), [("c1", ("127.0.0.1",)), ("other", ())])
def test_only_a_manager_of_the_same_cluster_counts(start_manager, listening, responding):
    port = int(start_manager(listening).listen_join().rpartition(":")[2])
    state = start_manager("c1").state  # This has the same cluster ID and another CA.
    cluster = replace(state.cluster, spec=replace(state.cluster.spec, join_port=port))

    found = restore.responding_managers(replace(state, cluster=cluster), ["127.0.0.1"])

    assert found == responding
