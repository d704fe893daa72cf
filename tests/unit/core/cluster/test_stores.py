"""Tests the preconditions of a move between storage engines, and the warnings about etcd."""

import pytest
from warren.core.cluster import managers, stores
from warren.core.cluster.managers import ManagerSet
from warren.model.errors import FailedPrecondition
from warren.model.nodes import NodeRole
from warren.model.stores import EtcdEndpointView, EtcdView
from warren.testing.builders import a_node, a_state

STATE = a_state(nodes=[a_node(name, roles=(NodeRole.MANAGER,)) for name in ("m1", "m2", "m3")])
ALONE = ManagerSet(voters=frozenset(STATE.nodes), reachable=frozenset({"m1"}), needs_majority=False)


def test_a_move_names_the_missing_managers():
    with pytest.raises(FailedPrecondition, match="no contact with m2, m3"):
        stores.check_managers(STATE, ALONE)


def test_one_survivor_may_remove_the_others_but_not_itself():
    managers.check_removal(STATE, STATE.nodes["m2"], ALONE, force=True)

    with pytest.raises(FailedPrecondition, match="would leave 0 of 2 managers reachable"):
        managers.check_removal(STATE, STATE.nodes["m1"], ALONE, force=True)


def test_managers_must_agree_on_the_etcd_cluster():
    with pytest.raises(FailedPrecondition, match="m1 and m2 are configured for different etcd cl"):
        stores.common_target({"m1": (1, "/p"), "m2": (2, "/p")})


def test_warnings_start_at_70_percent_of_the_quota():
    down = EtcdEndpointView(endpoint="https://a:2379", error="no response")
    calm = EtcdView(prefix="/p", size_bytes=69 << 20, quota_bytes=100 << 20)
    troubled = EtcdView(
        prefix="/p",
        size_bytes=70 << 20,
        quota_bytes=100 << 20,
        alarms=("CORRUPT",),
        endpoints=(down,),
    )

    assert list(stores.warnings(calm)) == []
    assert list(stores.warnings(troubled)) == [
        "etcd uses 70% of its quota of 100 MiB: compact and defragment it",
        "etcd has raised the alarm CORRUPT",
        "cannot use etcd at https://a:2379: no response",
    ]
