"""Tests warren_mesh_info, warren_mesh_keys and rotate-mesh-keys.yml."""

from warren.testing.builders import a_mesh_key

from tests.harness.in_memory.manager import InMemoryManager
from tests.harness.in_memory.workers import rotated
from tests.modules.conftest import Call, Play, task


def test_the_mesh_is_reported_as_a_matrix_with_its_problems(
    call: Call, manager: InMemoryManager
) -> None:
    manager.hosts.cut_links = {("m1", "m3")}

    found = call(task("warren_mesh_info", {})).result

    assert (found["changed"], found["mtu"]) == (False, 1420)
    assert [node["name"] for node in found["nodes"]] == ["m1", "m2", "m3"]
    assert [(link["source"], link["target"], link["reachable"]) for link in found["links"]] == [
        ("m1", "m2", True),
        ("m1", "m3", False),
        ("m2", "m1", True),
        ("m2", "m3", True),
        ("m3", "m1", True),
        ("m3", "m2", True),
    ]
    assert found["links"][0] == {
        "source": "m1",
        "target": "m2",
        "reachable": True,
        "latency_ms": 0.5,
        "mtu": 1420,
        "handshake_age_s": 7.0,
        "endpoint": "192.0.2.2:51820",
        "received_bytes": 0,
        "sent_bytes": 0,
    }
    assert found["problems"] == [
        "no traffic passes from m1 to m3 through the mesh (endpoint 192.0.2.3:51820)"
    ]


def test_only_the_links_of_named_nodes_are_reported(call: Call) -> None:
    found = call(task("warren_mesh_info", {"nodes": ["m3"]})).result

    links = [(link["source"], link["target"]) for link in found["links"]]
    assert links == [("m1", "m3"), ("m2", "m3"), ("m3", "m1"), ("m3", "m2")]
    assert (found["sampled"], found["skipped_nodes"]) == (False, [])


def test_keys_that_are_old_are_replaced_once(call: Call, manager: InMemoryManager) -> None:
    checked, first, second = call(
        task("warren_mesh_keys", {"max_age": "1h"}, check=True),
        task("warren_mesh_keys", {"max_age": "1h"}),
        task("warren_mesh_keys", {"max_age": "1h"}),
    ).results

    assert [each["nodes"] for each in (checked, first, second)] == [
        ["m1", "m2", "m3"],
        ["m1", "m2", "m3"],
        [],
    ]
    assert [each["changed"] for each in (checked, first, second)] == [True, True, False]
    assert manager.state.nodes["m2"].mesh.public_key == rotated(a_mesh_key("m2"))


def test_a_rotation_that_does_not_end_says_what_it_waits_for(
    call: Call, manager: InMemoryManager
) -> None:
    manager.hosts.rotate_keys = False

    failed = call(task("warren_mesh_keys", {"nodes": ["m2"], "wait_timeout": 0.5})).result

    assert failed["error"] == "WaitFailed"
    assert failed["msg"] == (
        "mesh key rotation not finished after 500ms: m2 has not generated a new key yet"
    )


def test_the_playbook_replaces_the_keys_of_the_nodes_that_are_named(
    playbook: Play, manager: InMemoryManager
) -> None:
    played = playbook("rotate-mesh-keys.yml", "-e", '{"warren_mesh_key_nodes": ["m3"]}')

    assert played.code == 0, played.output
    assert "mesh keys rotated: m3" in played.output
    assert manager.state.nodes["m3"].mesh.public_key == rotated(a_mesh_key("m3"))
    assert manager.state.nodes["m1"].mesh.public_key == a_mesh_key("m1")
