"""Tests the commands that show and enlarge the cluster's networks."""

import json
from dataclasses import replace


def test_cluster_update_adds_and_removes_task_networks(warren, manager):
    manager.store_conditions()
    update = ("cluster", "update", "--extra-task-networks")

    planned = warren(*update, "10.96.0.0/14", "--dry-run")
    after_plan = manager.state.cluster.spec.extra_task_networks
    warren(*update, "10.96.0.0/14,10.100.0.0/14")
    shown = warren("cluster", "info")
    data = json.loads(warren("cluster", "info", "-o", "json").out)
    warren(*update, "")

    nodes = len(manager.state.nodes)
    assert planned.out.startswith("demo: changed (dry run)\n  extra_task_networks")
    assert after_plan == ()
    assert (
        f"10.88.0.0/14, 10.96.0.0/14, 10.100.0.0/14, /24 per node ({nodes} of 3072 used)"
        in shown.out
    )
    assert {"network": "task", "used": nodes, "capacity": 3072} in data["networks"]
    assert manager.state.cluster.spec.extra_task_networks == ()


def test_cluster_info_warns_about_a_full_network(warren, manager):
    state = manager.state
    spec = replace(state.cluster.spec, mesh_network="10.86.0.0/30")
    manager.state = replace(state, cluster=replace(state.cluster, spec=spec))

    shown = warren("cluster", "info")

    assert (shown.code, shown.err.split(":")[:2]) == (0, ["warning", " mesh_network is full"])
