"""Tests warren_prune, and the images in warren_node_info."""

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task
from tests.modules.images import CURRENT, OLD, on


def test_unused_images_are_pruned_once(call: Call, manager: InMemoryManager) -> None:
    manager.hosts.images = {"m1": on("m1", OLD, CURRENT), "m2": on("m2", CURRENT)}

    checked, first, second = call(
        task("warren_prune", {}, check=True), task("warren_prune", {}), task("warren_prune", {})
    ).results

    assert [each["changed"] for each in (checked, first, second)] == [True, True, False]
    assert checked["diff"]["before"] == "m1: registry.example/web:1\n"
    assert [image["names"] for image in first["nodes"][0]["images"]] == [["registry.example/web:1"]]
    assert [each["freed_bytes"] for each in (checked, first, second)] == [0, OLD.size, 0]


def test_an_unresponsive_node_fails_the_task_with_partial_results(
    call: Call, manager: InMemoryManager
) -> None:
    manager.disconnect("m2")
    manager.hosts.images = {"m1": on("m1", OLD), "m3": on("m3", CURRENT)}

    pruned, listed = call(
        task("warren_prune", {"nodes": ["m1", "m2"]}), task("warren_node_info", {"images": True})
    ).results

    assert (pruned["failed"], pruned["changed"]) == (True, True)
    assert pruned["msg"] == "m2: the node is not connected"
    assert [node["node"] for node in pruned["nodes"]] == ["m1", "m2"]
    assert [node["images"]["trouble"] for node in listed["nodes"]] == [
        "",
        "the node is not connected",
        "",
    ]
    assert listed["nodes"][2]["images"]["images"][0]["kept_for"] == "web.1"
