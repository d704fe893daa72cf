"""A label or variable may have a name that Ansible's JSON decoders take for a type marker."""

import json
import subprocess

import pytest
from warren.client import connect
from warren.model.nodes import NodeSpec
from warren.model.services import ServiceSpec

from tests.modules.conftest import task

STORED = {"__ansible_type": "a", "__ansible_unsafe": "b", "__ansible_vault": "c", "tier": "d"}
RETURNED = {"__ansible_type.": "a", "__ansible_unsafe.": "b", "__ansible_vault.": "c", "tier": "d"}


@pytest.fixture
def inventory(environment, tmp_path):
    """Returns a cached inventory of a cluster whose node has the reserved labels."""
    with connect(endpoints=[environment["WARREN_ENDPOINTS"]]) as client:
        client.apply_node("m1", NodeSpec(name="m1", labels=STORED), ("labels",))
    path = tmp_path / "lab.warren.yml"
    options = {
        "plugin": "warren.core.cluster",
        "cache": True,
        "cache_plugin": "ansible.builtin.jsonfile",
        "cache_connection": str(tmp_path / "cache"),
    }
    path.write_text(json.dumps(options))
    return str(path)


def test_one_service_with_reserved_keys_does_not_fail_the_list_of_all(play, manager):
    manager.put(ServiceSpec(name="odd", image="web:1", labels=STORED, env=STORED))
    manager.put(ServiceSpec(name="web", image="web:1"))

    played = play(task("warren_service_info", {}))

    odd, web = (each["service"] for each in played.result["services"])
    assert (odd["labels"], odd["env"], web["name"]) == (RETURNED, RETURNED, "web")
    assert "the key __ansible_type is returned as '__ansible_type.'" in played.output


def test_a_service_with_reserved_keys_can_be_changed(play, manager):
    manager.put(ServiceSpec(name="odd", image="web:1", labels=STORED))

    played = play(task("warren_service", {"name": "odd", "replicas": 2}, diff=True))

    assert (played.result["changed"], played.result["failed"]) == (True, False)
    assert manager.state.services["odd"].spec.labels == STORED


def test_the_result_of_a_failed_rollout_keeps_its_own_error(play, manager):
    manager.put(ServiceSpec(name="odd", image="web:1", labels=STORED))
    options = {"name": "odd", "image": "fails:2", "update": {"monitor": "0s"}, "show_values": True}

    result = play(task("warren_service", options)).result

    assert (result["failed"], result["service"]["labels"]) == (True, RETURNED)


def test_an_escaped_key_does_not_replace_another_key(play, manager):
    labels = {"__ansible_type": "a", "__ansible_type.": "b"}
    manager.put(ServiceSpec(name="odd", image="web:1", labels=labels))

    (odd,) = play(task("warren_service_info", {})).result["services"]

    assert odd["service"]["labels"] == {"__ansible_type.": "a", "__ansible_type..": "b"}


def test_the_inventory_cache_holds_a_node_with_reserved_labels(play, inventory):
    show = {"ansible.builtin.debug": {"msg": "{{ hostvars.m1.warren_node.labels }}"}}

    first, cached = (play(show, flags=("-i", inventory)).result["msg"] for _ in range(2))

    assert (first, cached) == (RETURNED, RETURNED)


def test_the_exported_inventory_can_be_imported_as_awx_does(play, environment, inventory, tmp_path):
    exported = tmp_path / "exported.json"
    command = ["ansible-inventory", "-i", inventory, "--host", "m1", "--output", str(exported)]
    subprocess.run(command, env=environment, check=True, stdin=subprocess.DEVNULL)
    show = {"ansible.builtin.debug": {"msg": "{{ warren_node.labels }}"}}

    played = play(show, flags=("-e", f"@{exported}"))

    assert played.result["msg"] == RETURNED
