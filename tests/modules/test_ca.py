"""Tests warren_ca and rotate-ca.yml."""

from warren.model.clusters import CaPhase

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task


def test_the_overlap_is_a_week_unless_shortened(call: Call, manager: InMemoryManager) -> None:
    checked, begun, again, hurried, young = call(
        task("warren_ca", {}, check=True),
        task("warren_ca", {}),
        task("warren_ca", {}),
        task("warren_ca", {"overlap": "0s"}),
        task("warren_ca", {"max_age": "36500d"}),
    ).results

    assert [each["changed"] for each in (checked, begun, again, hurried, young)] == [
        True,
        True,
        False,
        True,
        False,
    ]
    assert checked["ca_rotation"] is None
    assert (begun["ca_rotation"]["phase"], begun["ca_rotation"]["nodes_left"]) == ("users", [])
    assert hurried["ca_rotation"] is None
    assert hurried["ca_digest"] == young["ca_digest"] != begun["ca_digest"]


def test_the_playbook_reports_when_the_old_ca_is_retired(
    playbook: Play, manager: InMemoryManager
) -> None:
    played = playbook("rotate-ca.yml", "-e", "warren_ca_overlap=2d")

    cluster = manager.state.cluster
    assert played.code == 0, played.output
    assert cluster is not None
    assert cluster.ca_rotation is not None
    assert cluster.ca_rotation.phase is CaPhase.USERS
    assert (
        f"the old CA will be retired at {cluster.ca_rotation.users_until:%Y-%m-%dT%H:%M}"
    ) in played.output
