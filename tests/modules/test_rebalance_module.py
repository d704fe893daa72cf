"""Tests that warren_rebalance and rebalance.yml give a returning host its share of tasks."""

from collections import Counter

import pytest
from warren.model.services import ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task


@pytest.fixture
def returned(call: Call, manager: InMemoryManager) -> InMemoryManager:
    """Provides a cluster where m3 was drained and is active again without tasks."""
    manager.put(ServiceSpec(name="web", image="web:1", replicas=6))
    away = {"name": "m3", "availability": "drain", "wait": True}
    call(task("warren_node", away), task("warren_node", {"name": "m3", "availability": "active"}))
    assert places(manager) == {"m1": 3, "m2": 3}
    return manager


def places(manager: InMemoryManager) -> dict[str, int]:
    return dict(Counter(t.node_id for t in manager.state.tasks_of("web") if t.wanted))


def test_the_preview_is_what_happens_and_a_second_run_finds_nothing(
    call: Call, returned: InMemoryManager
) -> None:
    options = {"budget": 5}

    checked = call(task("warren_rebalance", options, check=True)).result
    before = places(returned)
    first, second = call(
        task("warren_rebalance", options), task("warren_rebalance", options)
    ).results

    assert before == {"m1": 3, "m2": 3}
    assert checked["diff"]["before"] == "web.6: m2\nweb.4: m1\n"
    assert checked["diff"]["after"] == "web.6: m3\nweb.4: m3\n"
    assert first["moves"] == checked["moves"]
    assert [each["changed"] for each in (checked, first, second)] == [True, True, False]
    assert places(returned) == {"m1": 2, "m2": 2, "m3": 2}


def test_the_playbook_moves_a_tenth_of_all_tasks(playbook: Play, returned: InMemoryManager) -> None:
    checked = playbook("rebalance.yml", "--check", "--diff")
    played = playbook("rebalance.yml")

    assert (checked.code, played.code) == (0, 0), checked.output + played.output
    assert "-web.6: m2\n+web.6: m3" in checked.output
    assert "1 tasks would move" in checked.output
    assert "1 tasks moved" in played.output
    assert places(returned) == {"m1": 3, "m2": 2, "m3": 1}


def test_a_zero_budget_is_rejected(call: Call, manager: InMemoryManager) -> None:
    assert call(task("warren_rebalance", {"budget": 0})).result["path"] == "budget"
