"""Tests the inventory plugin `warren.core.cluster` as Ansible loads it."""

import json
import subprocess
from pathlib import Path
from typing import Any

import pytest
from ansible.template import is_trusted_as_template
from ansible_collections.warren.core.plugins.inventory import cluster
from warren.model.services import ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager

EVERYONE = ["m1", "m2", "m3"]


@pytest.fixture
def source(manager: InMemoryManager, tmp_path: Path) -> Path:
    """Writes an inventory file for the in-memory manager, where m1 has a task."""
    manager.put(ServiceSpec(name="web-shop", image="web:1"))
    endpoint = manager.listen_unix(tmp_path / "warren.sock")
    path = tmp_path / "lab.warren.yml"
    options = {
        "plugin": "warren.core.cluster",
        "endpoints": [endpoint],
        "compose": {"ansible_user": "'admin'"},
        "groups": {"busy": "warren_services | length > 0"},
        "keyed_groups": [{"key": "warren_node.availability", "prefix": "is"}],
        "cache": True,
        "cache_plugin": "ansible.builtin.jsonfile",
        "cache_connection": str(tmp_path / "cache"),
    }
    path.write_text(json.dumps(options))
    return path


def listed(source: Path, settings: dict[str, str]) -> dict[str, Any]:
    command = ["ansible-inventory", "-i", str(source), "--list"]
    ran = subprocess.run(command, env=settings, capture_output=True, text=True, check=True)
    assert ran.stderr == ""
    found: dict[str, Any] = json.loads(ran.stdout)
    return found


def test_nodes_are_hosts_in_groups_and_asked_for_once_while_the_cache_is_good(
    source: Path, settings: dict[str, str], manager: InMemoryManager
) -> None:
    first = listed(source, settings)
    asked = list(manager.calls)
    second = listed(source, settings)

    variables = first["_meta"]["hostvars"]["m1"]
    groups = {name: each["hosts"] for name, each in first.items() if "hosts" in each}
    assert groups == {
        "busy": ["m1"],
        "is_active": EVERYONE,
        "warren_managers": EVERYONE,
        "warren_workers": EVERYONE,
        "warren_leader": ["m1"],
        "warren_state_ready": EVERYONE,
        "warren_service_web_shop": ["m1"],
    }
    assert (variables["ansible_host"], variables["ansible_user"]) == ("192.0.2.1", "admin")
    assert variables["warren_services"] == ["web-shop"]
    assert variables["warren_node"]["leader"] is True
    assert (second, manager.calls) == (first, asked)


def test_labels_become_groups_with_names_that_ansible_takes() -> None:
    node = {"name": "w1", "roles": ["worker"], "edge": True, "leader": False, "state": "down"}

    found = cluster.groups(
        {"warren_node": {**node, "labels": {"zone": "north-1"}}, "warren_services": []}
    )

    assert found == [
        "warren_workers",
        "warren_edges",
        "warren_state_down",
        "warren_label_zone_north_1",
    ]


def test_what_could_be_a_template_stays_text() -> None:
    kept = cluster.trusted({"plain": "north", "other": "{{ lookup('pipe', 'id') }}"})

    assert {key: is_trusted_as_template(value) for key, value in kept.items()} == {
        "plain": True,
        "other": False,
    }
