"""Tests the modules for custom resources, and their sections in warren_apply."""

from tests.harness import documented
from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task

KIND = {"name": "database", "controlled": True, "schema": {"type": "object"}}
SPEC = {"user": {"uid": 1000, "share": 0.5}, "large": 2**63 - 1, "text": "1"}
ORDERS = {"kind": "database", "name": "orders", "spec": SPEC, "wait": False}
ABSENT = {"kind": "database", "name": "orders", "state": "absent"}


def test_an_object_is_planned_kept_and_removed(call: Call, manager: InMemoryManager) -> None:
    waiting = documented.tasks_in("extend/custom-resources.md")[0][
        "warren.core.warren_custom_resource"
    ]
    shop = {"owner": "shop", "prune": True, "allow_empty": True}

    played = call(
        task("warren_custom_resource", ORDERS, check=True, diff=True),
        task("warren_custom_resource_definition", KIND),
        task("warren_custom_resource", ORDERS, diff=True),
        task("warren_apply", {**shop, "custom_resources": {"database/orders": {"spec": SPEC}}}),
        task("warren_custom_resource_info", {"kind": "database"}),
        task("warren_custom_resource", {**waiting, "wait_timeout": 0}),
        task("warren_apply", shop),
        task("warren_custom_resource", {**ABSENT, "force": True}),
    )

    planned, defined, created, adopted, info, waited, pruned, forced = played.results
    assert planned["diff"] == created["diff"]
    assert "spec.user.uid: (hidden)\n" in created["diff"]["after"]
    assert adopted["summary"] == ["custom-resource database/orders: unchanged"]
    assert info["custom_resources"] == [{**created["custom_resource"], "owner": "shop"}]
    assert info["custom_resources"][0]["spec"] == SPEC
    assert info["definitions"] == [{**defined["definition"], "resources": 1}]
    assert (waited["error"], waited["changed"]) == ("WaitFailed", True)
    assert waited["msg"].endswith("is not ready after 0s: no controller has reported on it")
    assert pruned["summary"] == [
        "custom-resource database/orders: not declared, deletion started; it remains until its "
        "controller has finished"
    ]
    assert (forced["changed"], forced["removing"]) == (True, False)
    assert not manager.state.custom_resources
