"""Tests how the CLI and the modules report node conditions."""

from dataclasses import replace

from warren.cli.commands import node
from warren.client import redaction
from warren.model.nodes import NodeState
from warren.model.views import NodeView
from warren.reports import node_reports
from warren.testing.builders import a_condition, a_node

CONDITIONS = (
    a_condition("mesh", "failing", "no WireGuard"),
    a_condition("balancer"),
    a_condition("dns", "starting"),
)


def test_the_list_shows_failing_conditions_of_a_ready_node() -> None:
    ready, down = a_node(), a_node(state=NodeState.DOWN, message="no heartbeat for 5s")

    rows = [node._row(NodeView(node=replace(n, conditions=CONDITIONS))) for n in (ready, down)]

    assert [row[-1] for row in rows] == [
        "mesh is failing: no WireGuard; dns is starting",
        "no heartbeat for 5s",
    ]


def test_the_report_has_every_condition_and_the_node_stays_ready() -> None:
    report = node_reports.report(NodeView(node=replace(a_node(), conditions=CONDITIONS)))

    shown = redaction.without_secrets(report, set())

    assert (shown["state"], len(shown["conditions"])) == ("ready", 3)
    assert shown["conditions"][0] == {
        "subsystem": "mesh",
        "state": "failing",
        "since": report["joined_at"],
        "message": "no WireGuard",
    }


def test_a_silent_node_is_listed_as_silent_and_reported_as_ready() -> None:
    silent = a_node(silent_since=a_node().joined_at, message="no heartbeat")

    row = node._row(NodeView(node=silent))
    shown = redaction.without_secrets(node_reports.report(NodeView(node=silent)), set())

    assert (row[2].split()[0], row[-1]) == ("silent", "no heartbeat")
    assert (shown["state"], shown["silent_since"]) == ("ready", shown["joined_at"])
