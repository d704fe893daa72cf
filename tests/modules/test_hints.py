"""Tests that a hint in one of Warren's playbooks names a variable that the playbook has."""

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task
from tests.modules.test_rollout_playbooks import variables

WEB = {"name": "web", "image": "web:1"}


def test_the_hint_to_take_over_can_be_followed(
    call: Call, playbook: Play, manager: InMemoryManager
) -> None:
    call(task("warren_apply", {"owner": "a", "services": [WEB], "wait": False}))
    given = variables(service=WEB, deploy_owner="b", deploy_wait=False)

    refused = playbook("deploy-service.yml", *given)
    taken = playbook("deploy-service.yml", *given, "-e", "deploy_take_over=yes")

    assert "(in deploy-service.yml, set deploy_take_over)" in refused.output
    provenance = manager.state.services["web"].provenance
    assert (taken.code, provenance and provenance.owner) == (0, "b")


def test_a_kept_volume_names_the_command_that_removes_it(call: Call) -> None:
    call(task("warren_apply", {"owner": "a", "volumes": {"data": {}}}))

    kept = call(task("warren_apply", {"owner": "a", "prune": True, "allow_empty": True})).result

    assert kept["summary"] == [
        "volume data: not declared, kept: it holds data; set prune_volumes to remove it with its "
        "data (without that option, use warren volume rm)"
    ]


def test_a_drain_names_the_variable_that_moves_volumes(call: Call, play: Play) -> None:
    service = {**WEB, "mounts": [{"source": "data", "target": "/data"}]}
    call(task("warren_apply", {"volumes": {"data": {"node": "m1"}}, "services": [service]}))

    planned = play(task("warren_node", {"name": "m1", "availability": "drain"}, check=True))

    assert (
        "set move_volumes to move it too (in Warren's playbooks, set maintain_move_volumes)"
        in " ".join(planned.output.split())
    )
