"""Tests the check that the cluster's networks have room for the hosts of a run."""

from typing import Any

import pytest
from ansible_collections.warren.core.plugins.filter import room_for_hosts as plugin
from warren.core.cluster import capacity

ADD = "add a network to warren_cluster_extra_task_networks"


def check(members: int, new: int, *extra: str, mesh: str = "10.86.0.0/16") -> dict[str, list[str]]:
    """Checks a run with one member and `new` bare hosts, in a task network for four nodes."""
    hostvars: dict[str, Any] = {
        "m0": {"ansible_facts": {"warren_host": {"member": {"name": "m0"}}}}
    }
    hostvars |= {f"w{n}": {"ansible_facts": {"warren_host": {"member": {}}}} for n in range(new)}
    found: dict[str, list[str]] = plugin.room_for_hosts(
        list(hostvars),
        hostvars,
        task_networks=["10.88.0.0/22", *extra],
        task_subnet_prefix="24",
        mesh_network=mesh,
        nodes=[{"name": f"m{n}"} for n in range(members)],
    )
    return found


@pytest.mark.parametrize(("members", "new"), [(2, 1), (4, 0)])
def test_says_nothing_if_there_is_room_or_no_host_joins(members: int, new: int) -> None:
    assert check(members, new) == {"problems": [], "notes": []}


def test_counts_the_nodes_that_are_not_in_the_run() -> None:
    assert check(3, 2) == {
        "problems": [f"the cluster would have 5 nodes, and its task network has room for 4: {ADD}"],
        "notes": [],
    }


def test_counts_extra_networks_and_warns_as_early_as_the_cluster() -> None:
    assert plugin.WARNING_PERCENT == capacity.WARNING_PERCENT
    assert check(3, 1, "10.96.0.0/24") == {
        "problems": [],
        "notes": [f"the cluster would have 4 nodes, and its task network has room for 5: {ADD}"],
    }


def test_checks_the_mesh_network() -> None:
    (problem,) = check(2, 1, mesh="10.86.0.0/30")["problems"]

    assert problem.startswith("the cluster would have 3 nodes, and its mesh network has room for 2")
