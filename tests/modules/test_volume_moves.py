"""Tests `move` in warren_volume, `move_volumes` in warren_node, and the playbooks' variable."""

from warren.testing.builders import a_node

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import ROOT, Call, Play, task

CREATE = (
    task("warren_volume", {"name": "data", "node": "m1", "move": True}),
    task(
        "warren_service",
        {"name": "pg", "image": "pg:1", "mounts": [{"source": "data", "target": "/d"}]},
    ),
)


def test_check_mode_predicts_the_move_and_a_second_run_changes_nothing(call: Call) -> None:
    move = {"name": "data", "node": "m2", "move": True}

    played = call(
        *CREATE,
        task("warren_volume", move, check=True, diff=True),
        task("warren_volume", move, diff=True),
        task("warren_volume", move),
    )

    checked, moved, again = played.results[2:]
    assert [each["changed"] for each in (checked, moved, again)] == [True, True, False]
    assert (checked["diff"], checked["moved"]) == (moved["diff"], moved["moved"])
    assert (moved["diff"]["before"], moved["diff"]["after"]) == ("node: m1\n", "node: m2\n")
    assert (checked["volume"]["node"], moved["volume"]["node"]) == ("m1", "m2")
    assert moved["moved"]["tasks"] == ["pg.1"]


def test_a_refused_move_changes_no_other_setting(call: Call, manager: InMemoryManager) -> None:
    call(*CREATE)

    played = call(
        task("warren_volume", {"name": "data", "node": "M2", "move": True, "shared": True})
    )

    assert played.result["msg"] == "node: node M2 not found (did you mean m2?)"
    assert not manager.state.volumes["data"].spec.shared


def test_a_drain_shows_and_moves_its_volumes(call: Call, manager: InMemoryManager) -> None:
    drain = {"name": "m1", "availability": "drain", "move_volumes": True, "wait": True}

    played = call(
        *CREATE,
        task("warren_node", drain, check=True, diff=True),
        task("warren_node", drain),
        task("warren_node", drain),
    )

    checked, drained, again = played.results[2:]
    assert [each["changed"] for each in (checked, drained, again)] == [True, True, False]
    assert checked["diff"]["after"] == "availability: drain\nvolume data: on another node\n"
    assert (checked["moving_volumes"], checked["pinned"]) == (["data"], [])
    assert manager.state.volumes["data"].node_name == "m2"


def test_a_node_with_a_volume_is_removed_if_the_volume_may_move(
    call: Call, play: Play, manager: InMemoryManager
) -> None:
    manager.add_node(a_node("w4"))
    call(task("warren_volume", {"name": "data", "node": "w4"}))

    def leave(*, moves: bool) -> dict[str, object]:
        answers = {
            "maintain_move_volumes": moves,
            "maintain_reason": "removal",
            "maintain_lease_timeout": 5,
            "maintain_drain_timeout": 30,
            "maintain_break_because": "",
        }
        names = {"leave_id": "w4", "leave_name": "w4", "leave_option": "remove_keep_volumes"}
        values = {**names, "leave_keeps_volumes": False, "maintain_answers": answers}
        return {
            "ansible.builtin.include_tasks": str(ROOT / "playbooks/tasks/leave.yml"),
            "vars": values,
        }

    played = play(blocks=[{"block": [leave(moves=False)], "rescue": [leave(moves=True)]}])

    assert "data; move them with -e maintain_move_volumes=yes, back them up" in played.output
    assert "w4" not in manager.state.nodes, played.output
    assert manager.state.volumes["data"].node_name == "m1"
