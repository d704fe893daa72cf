"""Tests that every host has a usage history. tests/hosts/dashboard checks its values."""

import json

from tests.harness.commands import run
from tests.harness.shared import FLEET, HOSTS


def test_every_host_reports_its_memory_within_its_capacity(client):
    nodes = client.get_usage_history(per_node=True).nodes

    printed = run("warren", "--context", FLEET, "usage", "--node", "w1", "-o", "json").stdout

    found = json.loads(printed)
    measured = [value for value in found["series"]["memory_bytes"] if value is not None]
    assert {each.node for each in nodes} == set(HOSTS)
    assert 0 < min(measured) <= max(measured) < found["bounds"]["memory_bytes"]["capacity"]
