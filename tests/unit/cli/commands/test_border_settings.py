"""Tests the flags for border nodes and links against an in-memory manager."""

import json

from tests.unit.cli.command import Run


def test_a_node_becomes_a_border_node_and_a_third_is_refused(warren: Run) -> None:
    warren("node", "update", "m1", "--border")
    changed = warren("node", "update", "m2", "--border", "--border-address", "192.0.2.7")
    again = warren("node", "update", "m2", "--border")
    third = warren("node", "update", "m3", "--border")

    node = json.loads(warren("node", "inspect", "m2", "-o", "json").out)
    assert (changed.out, again.out) == ("m2: changed\n", "m2: unchanged\n")
    assert (node["border"], node["border_address"]) == (True, "192.0.2.7")
    assert warren("node", "ls").out.count(",border") == 2
    assert "warren node update m1 --no-border" in third.err


def test_the_link_settings_are_checked_and_can_be_reset(warren: Run) -> None:
    changed = warren("cluster", "update", "--link-network", "172.30.0.0/16", "--border-port", "9")
    refused = warren("cluster", "update", "--link-network", "10.92.0.0/16")
    reset = warren("cluster", "update", "--link-network", "", "--border-port", "0")

    for result in changed, reset:
        assert "link_network" in result.out
        assert "border_port" in result.out
    assert "overlaps vip_network 10.92.0.0/16" in refused.err
