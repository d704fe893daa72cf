"""Tests the validation of `warren_ingress_addresses`, and the wait for their holders."""

from typing import Any

import pytest
from ansible_collections.warren.core.plugins.filter.floating_addresses import floating_addresses
from ansible_collections.warren.core.plugins.filter.inventory_problems import inventory_problems
from ansible_collections.warren.core.plugins.filter.unsettled_addresses import unsettled_addresses
from warren.model.views import NodeView
from warren.reports import node_reports
from warren.testing.builders import a_floating_node, a_node

GROUPS = {"warren_managers": ["m1"], "warren_workers": ["w1", "w2"], "warren_edges": ["m1", "w1"]}


def problems(addresses: Any, groups: Any = GROUPS, **of_w1: Any) -> list[str]:
    shared = {"warren_ingress_addresses": addresses}
    return inventory_problems(groups, {"m1": shared, "w1": shared | of_w1, "w2": shared})


@pytest.mark.parametrize(
    "value",
    [
        ["192.0.2.10", "2001:db8::10"],
        " 192.0.2.10, 2001:DB8:0::10",
        [{"address": "192.0.2.10", "prefer": None}, {"address": "2001:db8::10"}],
    ],
)
def test_all_spellings_give_the_same_settings(value: Any) -> None:
    found = floating_addresses(value)

    assert [each["address"] for each in found] == ["192.0.2.10", "2001:db8::10"]
    assert found[1:] == floating_addresses("2001:db8::10")
    assert problems(value) == []


def test_the_long_form_applies_to_the_named_host() -> None:
    entry = {"address": "192.0.2.10", "interface": "bond0", "router_id": "61", "prefer": "M1"}

    assert floating_addresses([entry], ["m1.example", "m1"], "hook") == [
        {**entry, "router_id": 61, "prefer": "m1", "preferred": True, "has_hook": True}
    ]
    assert not floating_addresses([entry], ["w1"])[0]["preferred"]


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        ("shop.example", "'shop.example' is not an IP address"),
        ("192.0.2.10/24", "without a prefix length"),
        ("127.0.0.2", "127.0.0.2 is not an address that clients can connect to"),
        (["192.0.2.10", {"address": "192.0.2.10"}], "192.0.2.10 is listed twice"),
        ([{"adress": "192.0.2.10"}], "unknown key adress"),
        ([{"address": "192.0.2.10", "router_id": 0}], "expected 1 to 255"),
        ([{"address": "192.0.2.10", "interface": "a\n}"}], "is not the name of an interface"),
        ([{"address": "192.0.2.10", "prefer": "w2"}], "w2, which is not an ingress node"),
        ([{"address": f"192.0.2.{n}", "router_id": 7} for n in (1, 2)], "the same router_id 7"),
    ],
)
def test_an_invalid_value_gets_one_line(value: Any, reason: str) -> None:
    (line,) = problems(value)

    assert line.startswith("warren_ingress_addresses: ")
    assert reason in line


def test_the_ingress_nodes_must_exist_agree_and_have_their_hook() -> None:
    assert problems("192.0.2.10", {**GROUPS, "warren_edges": []}) == [
        "warren_ingress_addresses is set, but no host is in warren_edges"
    ]
    assert problems("192.0.2.10", warren_ingress_addresses=[]) == [
        "warren_ingress_addresses differs on m1 and w1: set it for all hosts"
    ]
    assert problems("192.0.2.10", warren_ingress_addresses=[], warren_ingress="no") == []
    assert problems("192.0.2.10", warren_ingress_takeover_hook="missing.sh") == [
        "warren_ingress_takeover_hook: missing.sh is not a file on the control node"
    ]


@pytest.mark.parametrize(
    ("own", "reason"),
    [
        (a_floating_node("w1"), ""),
        (a_floating_node("w1", held=True), "is held by w1 and w2: allow VRRP"),
        (a_floating_node("w1", pending=True), "is still pending"),
        (a_floating_node("w1", problem="it stops"), "192.0.2.100 on w1: it stops"),
        (a_node("w1"), "w1 does not report 192.0.2.100"),
    ],
)
def test_the_playbook_waits_for_one_holder(own: Any, reason: str) -> None:
    nodes = [node_reports.report(NodeView(node=n)) for n in (own, a_floating_node("w2", held=True))]

    lines = unsettled_addresses(nodes, "w1", floating_addresses("192.0.2.100"))

    assert [reason in line for line in lines] == ([True] if reason else [])
