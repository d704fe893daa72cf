"""Tests warren_ranking and warren_ranking_info with the example in
docs/extend/custom-schedulers.md.
"""

from warren.testing.builders import a_node

from tests.harness.documented import tasks_in
from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task

_RANKING, _SERVICE = tasks_in("extend/custom-schedulers.md")
POWER, ENCODER = _RANKING["warren.core.warren_ranking"], _SERVICE["warren.core.warren_service"]


def test_a_service_follows_a_ranking(call: Call, manager: InMemoryManager) -> None:
    for number in (1, 2):
        manager.add_node(a_node(f"w{number}", number=10 + number))

    played = call(
        task("warren_ranking", POWER, check=True, diff=True),
        task("warren_ranking", POWER, diff=True),
        task("warren_ranking", POWER),
        task("warren_service", ENCODER),
        task("warren_ranking_info", {"name": "cheap-power"}),
        task("warren_ranking", {"name": "cheap-power", "state": "absent"}, diff=True),
        task("warren_ranking", {"name": "cheap-power", "scores": {"w1": "high"}}),
    )

    planned, created, renewed, service, info, removed, refused = played.results
    assert [each["changed"] for each in played.results[:6]] == [
        True,
        True,
        False,
        True,
        False,
        True,
    ]
    assert planned["diff"] == created["diff"]
    assert "scores.w1: 90\n" in created["diff"]["after"]
    assert renewed["ranking"]["expires_at"] > created["ranking"]["expires_at"]
    assert service["plan"][:2] == ["slot 1  +task on w1", "slot 2  +task on w2"]
    assert info["rankings"] == [{**renewed["ranking"], "services": ["encoder"]}]
    assert removed["diff"]["before"] == "name: cheap-power\n"
    assert refused["msg"] == "cheap-power.scores.w1: 'high' is not a number"
    assert not manager.state.rankings
