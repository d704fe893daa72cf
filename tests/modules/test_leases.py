"""Tests warren_lease."""

import json

from warren.model.nodes import Availability

from tests.harness.documented import tasks_in
from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task


def test_a_play_takes_a_lease_that_others_wait_for(call: Call, manager: InMemoryManager) -> None:
    options = {"reason": "new kernel", "job": "https://ci.example/7"}

    checked, taken, other, seen = call(
        task("warren_lease", options, check=True),
        task("warren_lease", options),
        task("warren_lease", {"wait_timeout": 0.1}),
        task("warren_lease", {}, check=True),
    ).results

    assert (checked["changed"], checked["claim"], checked["lease"]) == (True, "", {})
    assert taken["claim"] == f"maintenance:{manager.state.leases['maintenance'].token}"
    assert other["error"] == "WaitFailed"
    assert "for 'new kernel' (https://ci.example/7) until" in other["msg"]
    assert seen["lease"]["reason"] == "new kernel"


def test_a_lease_is_renewed_and_released_by_its_claim(call: Call, manager: InMemoryManager) -> None:
    claim = call(task("warren_lease", {})).result["claim"]
    mine = {"claim": claim}

    drained, renewed, released, late, wrong = call(
        task("warren_node", {"name": "m3", "availability": "drain", "lease": claim}),
        task("warren_lease", mine),
        task("warren_lease", {**mine, "state": "released"}),
        task("warren_lease", {"state": "released", "claim": "maintenance:1"}),
        task("warren_lease", {"state": "released", "claim": "mine"}),
    ).results

    assert [drained["changed"], renewed["changed"], released["changed"]] == [True, False, True]
    assert released["unfinished"] == ["m3 is drained"]
    assert late["changed"] is False
    assert wrong["path"] == "claim"


def test_the_documented_block_drains_a_node_under_a_lease(
    play: Play, manager: InMemoryManager
) -> None:
    (block,) = tasks_in("operate/maintenance.md")
    tasks = json.loads(json.dumps([block]).replace("w1", "m1"))

    played = play({"ansible.builtin.debug": {"msg": "begin"}}, blocks=tasks)

    assert played.code == 0, played.output
    assert (manager.calls.count("ApplyNode"), dict(manager.state.leases)) == (2, {})
    assert manager.state.nodes["m1"].spec.availability is Availability.ACTIVE
