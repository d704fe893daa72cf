"""Tests warren_store and move-store.yml. molecule/ tests the playbook's move to etcd."""

import json
from pathlib import Path

import pytest
from warren.model.errors import FailedPrecondition
from warren.model.stores import StoreEngine

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import ROOT, Call, Play, PlayResult, task

TO_ETCD = task("warren_store", {"engine": "etcd"})


@pytest.fixture
def move(playbook: Play, tmp_path: Path) -> Play:
    """Provides a function that runs the playbook with hosts on which every module would fail."""

    def run(*flags: str, **variables: str) -> PlayResult:
        host = {"ansible_connection": "local", "ansible_python_interpreter": "/bin/false"}
        groups = {
            "warren_managers": {"hosts": {"m1": host, "m2": host}, "vars": variables},
            "warren_etcd": {"hosts": {"e1": host}},
        }
        (tmp_path / "hosts.json").write_text(json.dumps(groups))
        return playbook("move-store.yml", "-i", str(tmp_path / "hosts.json"), *flags)

    return run


def test_a_move_is_previewed_and_made_once(call: Call) -> None:
    checked, moved, again, info = call(
        task("warren_store", {"engine": "etcd"}, check=True),
        TO_ETCD,
        TO_ETCD,
        task("warren_cluster_info", {}),
    ).results

    assert [each["changed"] for each in (checked, moved, again)] == [True, True, False]
    assert checked["diff"]["before"] == "engine: raft\n"
    assert checked["diff"]["after"] == "engine: etcd\nprefix: /warren/demo\n"
    assert again["diff"]["before"] == again["diff"]["after"]
    assert info["cluster"]["store"]["etcd"]["prefix"] == "/warren/demo"


def test_check_mode_fails_if_the_move_would(call: Call, manager: InMemoryManager) -> None:
    manager.engines.refusal = FailedPrecondition("the prefix is in use")

    refused = call(task("warren_store", {"engine": "etcd"}, check=True)).result

    assert (refused["error"], refused["msg"]) == ("FailedPrecondition", "m1: the prefix is in use")


def test_warren_cluster_only_warns_about_another_engine(play: Play) -> None:
    played = play(task("warren_cluster", {"store": "etcd"}))

    assert not played.result["changed"]
    assert played.result["cluster"]["store"]["engine"] == "raft"
    assert "uses the storage engine raft, not etcd: run move-store.yml" in played.output


def test_the_playbook_moves_to_raft_without_using_the_hosts(call: Call, move: Play) -> None:
    call(TO_ETCD)

    checked, moved = move("--check", "--diff", warren_store="raft"), move(warren_store="raft")

    assert (checked.code, moved.code) == (0, 0), checked.output + moved.output
    assert "-engine: etcd\n+engine: raft" in checked.output
    assert "the cluster moved from etcd to raft" in moved.output


def test_the_playbook_does_not_move_after_a_failed_setup(
    move: Play, manager: InMemoryManager
) -> None:
    played = move(warren_store="etcd")

    assert played.code != 0
    assert manager.engines.location().engine is StoreEngine.RAFT


@pytest.mark.parametrize(
    ("variables", "message"),
    [
        ({}, "warren_store is not set; set it to raft or etcd"),
        ({"warren_store": "consul"}, "warren_store is consul; set it to raft or etcd"),
        ({"warren_store": "raft", "warren_cluster_name": "other"}, "is for cluster other"),
    ],
)
def test_the_playbook_rejects_an_unclear_target(
    call: Call, move: Play, manager: InMemoryManager, variables: dict[str, str], message: str
) -> None:
    call(TO_ETCD)

    played = move(**variables)

    assert (played.code, message in played.output) == (2, True), played.output
    assert manager.engines.location().engine is StoreEngine.ETCD


@pytest.mark.parametrize(
    ("engine", "removed", "is_allowed"),
    [("etcd", "m2", True), ("etcd", "m1", False), ("raft", "m2", False)],
)
def test_only_on_etcd_one_healthy_manager_suffices_for_a_removal(
    call: Call,
    playbook: Play,
    manager: InMemoryManager,
    tmp_path: Path,
    *,
    engine: str,
    removed: str,
    is_allowed: bool,
) -> None:
    call(task("warren_store", {"engine": engine}))
    log = manager.engines.current
    manager._run(lambda: log._change(reachable=frozenset({log.status().leader})))
    check = {
        "hosts": "localhost",
        "gather_facts": False,
        "vars": {"managers_without": removed, "managers_timeout": 1, "managers_removing": True},
        "tasks": [{"import_tasks": str(ROOT / "playbooks/tasks/managers_healthy.yml")}],
    }
    (tmp_path / "check.yml").write_text(json.dumps([check]))

    played = playbook(str(tmp_path / "check.yml"))

    assert (played.code == 0) == is_allowed, played.output
    assert ("managers are unreachable" in played.output) != is_allowed, played.output
