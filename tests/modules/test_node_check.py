"""Tests warren_node_check, and through it how the leader runs a node check."""

from warren.model.node_checks import NodeCheckAction, NodeCheckStep

from tests.modules.conftest import task

STEPS = ["start", "volume", "dns", "virtual_ip", "published_port", "other_node", "cleanup"]


def ends(manager):
    orders = manager.hosts.check_orders
    return {node: order.passed for node, order in orders if order.action is NodeCheckAction.END}


def test_all_nodes_pass_and_nothing_changes(call, manager):
    result = call(task("warren_node_check", {})).result

    found = [(c["node"], c["outcome"], [s["name"] for s in c["steps"]]) for c in result["checks"]]
    assert found == [(node, "passed", STEPS) for node in ("m1", "m2", "m3")]
    assert (result["changed"], ends(manager)) == (False, {"m1": True, "m2": True, "m3": True})


def test_a_failure_names_the_cause_and_the_remedy_and_the_task_is_removed(call, manager):
    manager.hosts.check_errors["m2"] = NodeCheckStep.VIRTUAL_IP, "10.87.255.255:8080: No route"

    result = call(task("warren_node_check", {"nodes": ["m2", "m3"]})).result

    assert (result["failed"], result["error"]) == (True, "FailedPrecondition")
    assert result["msg"] == (
        "m2: a task cannot reach a service: 10.87.255.255:8080: No route. Look for firewall rules "
        "that drop or reject forwarded packets with `nft list ruleset` and `iptables-save`"
    )
    assert ends(manager) == {"m2": False, "m3": True}


def test_a_node_that_is_cut_off_fails_and_fails_no_other(call, manager):
    manager.hosts.cut_links = {("m1", "m2"), ("m1", "m3"), ("m2", "m1"), ("m3", "m1")}

    result = call(task("warren_node_check", {})).result

    assert [each["outcome"] for each in result["checks"]] == ["failed", "passed", "passed"]
    assert result["msg"].startswith("m1: other nodes cannot reach a task: from m2 to ")
    assert "; from m3 to " in result["msg"]


def test_a_task_that_stays_is_a_failure(call, manager):
    manager.hosts.check_errors["m1"] = NodeCheckStep.CLEANUP, "device busy"

    result = call(task("warren_node_check", {"nodes": ["m1"]})).result

    assert result["msg"].startswith("m1: a task cannot be removed: device busy. ")


def test_check_mode_starts_no_task(call, manager):
    result = call(task("warren_node_check", {}, check_mode=True)).result

    assert {each["outcome"] for each in result["checks"]} == {"skipped"}
    assert manager.hosts.check_orders == []


def test_an_unknown_node_and_a_timeout_out_of_range_are_refused(call, manager):
    unknown = call(task("warren_node_check", {"nodes": ["m1", "m9"]})).result
    endless = call(task("warren_node_check", {"step_timeout": "2h"})).result

    assert (unknown["msg"], endless["path"]) == ("node m9 not found", "step_timeout")
    assert manager.hosts.check_orders == []
