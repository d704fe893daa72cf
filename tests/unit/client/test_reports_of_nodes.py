"""Tests the node reports that `-o json` and the modules return."""

from dataclasses import replace

from warren.model.views import NodeView
from warren.reports import node_reports
from warren.testing.builders import NOON, a_mesh_key, a_node


def test_a_node_report_has_the_mesh_settings_and_the_key_time() -> None:
    node = a_node("w1")
    rotated = replace(node, mesh=replace(node.mesh, key_since=NOON, seen_address="198.51.100.7"))

    shown = node_reports.report(NodeView(node=rotated, leader=False, reachable=False, tasks=0))

    assert shown["mesh"] == {
        "address": "10.86.0.1",
        "subnet": "10.88.1.0/24",
        "endpoint": "192.0.2.1:51820",
        "seen_address": "198.51.100.7",
        "public_key": a_mesh_key("w1"),
        "key_since": "2026-06-01T12:00:00.000Z",
        "rotating": False,
    }
