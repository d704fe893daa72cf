"""Tests that maintain.yml handles one host at a time and always restores its availability.

No host is rebooted, because each run supplies its own maintenance tasks.
"""

import json
import os
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.model.nodes import Availability, NodeState
from warren.model.services import Placement, ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, PlayResult, StartPlaybook, task
from tests.modules.jobs import wait_until

Run = Callable[..., PlayResult]
Flags = Callable[..., tuple[str, ...]]


@pytest.fixture
def flags(tmp_path: Path) -> Flags:
    """Provides the flags for a run on local hosts. `work` is the maintenance task for each host."""
    inventory = tmp_path / "hosts.json"
    local = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    hosts = dict.fromkeys(("m1", "m2", "m3"), local)
    inventory.write_text(json.dumps({"warren_managers": {"hosts": hosts}}))
    tasks = tmp_path / "work.yml"

    def made(work: dict[str, Any], **variables: Any) -> tuple[str, ...]:
        tasks.write_text(yaml.safe_dump([{"name": "Work", **work}]))
        given = json.dumps({"maintain_tasks": str(tasks), **variables})
        return "-i", str(inventory), "-e", given

    return made


@pytest.fixture
def maintain(playbook: Play, flags: Flags) -> Run:
    """Provides a function that runs the playbook."""

    def play(work: dict[str, Any], *more: str, **variables: Any) -> PlayResult:
        return playbook("maintain.yml", *flags(work, **variables), *more)

    return play


def availabilities(manager: InMemoryManager) -> set[Availability]:
    return {node.spec.availability for node in manager.state.nodes.values()}


def test_hosts_are_drained_maintained_and_reactivated(
    maintain: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1", replicas=3))
    work = {"ansible.builtin.shell": f"echo {{{{ maintain_node }}}} >> {tmp_path}/done"}

    checked = maintain(work, "--check", maintain_nodes="m1,m2")
    before = manager.state.index
    played = maintain(work, maintain_nodes="m1,m2")

    assert (checked.code, played.code) == (0, 0), checked.output + played.output
    assert before < manager.state.index
    assert (tmp_path / "done").read_text() == "m1\nm2\n"
    assert (availabilities(manager), dict(manager.state.leases)) == ({Availability.ACTIVE}, {})
    assert {task.node_id for task in manager.state.tasks_of("web") if task.wanted} == {"m1", "m3"}


def test_a_node_takes_tasks_again_when_the_work_fails(
    maintain: Run, manager: InMemoryManager
) -> None:
    played = maintain({"ansible.builtin.command": "/bin/false"}, maintain_nodes="m1,m2")

    assert played.code != 0
    assert (
        "maintenance of m1 failed; its availability was restored, and the remaining nodes were "
        "skipped"
    ) in played.output
    assert (availabilities(manager), dict(manager.state.leases)) == ({Availability.ACTIVE}, {})


def test_a_drain_that_would_leave_too_few_tasks_is_undone(
    maintain: Run, manager: InMemoryManager
) -> None:
    placement = Placement(max_per_node=1)
    manager.put(ServiceSpec(name="web", image="web:1", replicas=3, placement=placement))

    played = maintain(
        {"ansible.builtin.command": "/bin/false"}, maintain_nodes="m1", maintain_drain_timeout=1
    )

    assert "m1: not drained after 1s: web has 1 task (its replacement is pending" in played.output
    assert availabilities(manager) == {Availability.ACTIVE}
    assert sum(task.ready for task in manager.state.tasks_of("web")) == 3


def test_a_node_that_goes_down_during_its_drain_fails_the_play_at_once(
    maintain: Run, manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr("warren.core.cluster.nodes.RESTART_GRACE_PERIOD", timedelta())
    manager.put(ServiceSpec(name="web", image="web:1", replicas=3))
    manager.hosts.stop_tasks = False
    work = {"ansible.builtin.command": f"touch {tmp_path}/done"}

    with ThreadPoolExecutor() as pool:
        run = pool.submit(maintain, work, maintain_nodes="m3,m2", maintain_drain_timeout=30)
        wait_until(lambda: Availability.DRAIN in availabilities(manager))
        polls = manager.calls.count("GetNode")
        wait_until(lambda: manager.calls.count("GetNode") > polls + 1)
        manager.disconnect("m3")
    played = run.result()

    assert played.code != 0
    assert "the remaining nodes were skipped: m3: went down during the drain" in played.output
    assert not (tmp_path / "done").exists()
    assert availabilities(manager) == {Availability.ACTIVE}
    assert "the lease is not free until" in played.output


def test_a_node_that_is_already_down_is_not_drained(
    maintain: Run, manager: InMemoryManager
) -> None:
    manager.crash("m3")
    manager.wait_until(lambda state: state.nodes["m3"].status.state is NodeState.DOWN)

    played = maintain(
        {"ansible.builtin.command": "/bin/true"}, maintain_nodes="m3", maintain_drain_timeout=1
    )

    assert played.code != 0
    assert "node m3 is down, so it and the remaining nodes were not maintained" in played.output
    assert ("ApplyNode" in manager.calls, dict(manager.state.leases)) == (False, {})


def test_a_pinned_task_stops_with_a_warning_also_in_check_mode(
    maintain: Run, manager: InMemoryManager
) -> None:
    placement = Placement(constraints=("node.name == m1",))
    manager.put(ServiceSpec(name="db", image="db:1", placement=placement))
    work = {"ansible.builtin.command": "/bin/true"}

    for mode in (["--check"], []):
        played = maintain(work, *mode, maintain_nodes="m1", maintain_drain_timeout=10)

        assert played.code == 0, played.output
        assert "db will be missing 1 task while m1 is drained" in played.output


def test_it_waits_for_the_play_that_has_the_lease(
    maintain: Run, call: Call, manager: InMemoryManager
) -> None:
    call(task("warren_lease", {"reason": "new disks"}))
    work = {"ansible.builtin.command": "/bin/true"}

    refused = maintain(work, maintain_nodes="m1", maintain_lease_timeout=0)
    unnamed = maintain(work)

    assert "for 'new disks' until" in refused.output
    assert "ApplyNode" not in manager.calls
    assert "maintain_nodes is empty; list the nodes to maintain" in unnamed.output


def test_a_play_that_lost_its_lease_leaves_the_node_to_the_next(
    maintain: Run, manager: InMemoryManager
) -> None:
    """Breaks the lease from the maintenance task, as another play might."""
    work = {
        "warren.core.warren_lease": {"break_because": "it hangs"},
        "vars": {"ansible_connection": "local"},
    }

    played = maintain(work, maintain_nodes="m1")

    assert "lease maintenance was lost" in played.output
    assert manager.state.nodes["m1"].spec.availability is Availability.DRAIN
    assert manager.state.leases["maintenance"].broke.startswith("it hangs (it was ")


def test_no_second_host_goes_down_after_a_job_was_killed_in_the_middle(
    maintain: Run,
    flags: Flags,
    start_playbook: StartPlaybook,
    manager: InMemoryManager,
    tmp_path: Path,
) -> None:
    never = {"ansible.builtin.shell": f"touch {tmp_path}/begun; cat {tmp_path}/never"}
    os.mkfifo(tmp_path / "never")
    work = {"ansible.builtin.command": "/bin/true"}
    second = {"maintain_nodes": "m2", "maintain_lease_timeout": 0}
    killed = start_playbook("maintain.yml", *flags(never, maintain_nodes="m1"))
    wait_until((tmp_path / "begun").exists)

    beside = maintain(work, **second)
    killed.kill()
    lease = manager.state.leases["maintenance"]
    over = replace(lease, expires_at=lease.taken_at)
    manager.state = replace(manager.state, leases={"maintenance": over})
    afterwards = maintain(work, **second)
    untouched = manager.state.nodes["m2"].version
    broken = maintain(work, **second, maintain_break_because="m1 stays off")

    assert "lease maintenance is held by" in beside.output
    assert "has expired, but m1 is drained" in afterwards.output
    assert untouched == 0
    assert broken.code == 0, broken.output
    assert manager.state.nodes["m1"].spec.availability is Availability.DRAIN


@pytest.fixture
def remove(playbook: Play, tmp_path: Path) -> Callable[[], PlayResult]:
    """Provides a function that removes m3, whose host is powered off."""
    off = tmp_path / "ssh"
    off.write_text("#!/bin/sh\nexit 255\n")
    off.chmod(0o755)
    hosts = {"m3": {"ansible_connection": "ssh", "ansible_ssh_executable": str(off)}}
    inventory = tmp_path / "hosts.json"
    inventory.write_text(json.dumps({"warren_managers": {"hosts": hosts}}))
    timeouts = {"maintain_lease_timeout": 0, "maintain_drain_timeout": 30}
    given = json.dumps({"warren_reset_confirm": "yes", **timeouts})
    flags = ("-i", str(inventory), "-e", given, "--limit", "m3")
    return lambda: playbook("remove-node.yml", *flags)


def test_a_node_whose_host_is_off_is_removed(
    remove: Callable[[], PlayResult], manager: InMemoryManager
) -> None:
    played = remove()

    assert played.code == 0, played.output
    assert sorted(manager.state.nodes) == ["m1", "m2"]


def test_a_node_that_goes_down_during_its_drain_is_removed(
    remove: Callable[[], PlayResult], manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("warren.core.cluster.nodes.RESTART_GRACE_PERIOD", timedelta())
    manager.put(ServiceSpec(name="web", image="web:1", replicas=3))
    manager.hosts.stop_tasks = False

    with ThreadPoolExecutor() as pool:
        removal = pool.submit(remove)
        wait_until(lambda: Availability.DRAIN in availabilities(manager))
        manager.disconnect("m3")
    played = removal.result()

    assert played.code == 0, played.output
    assert sorted(manager.state.nodes) == ["m1", "m2"]


def test_a_node_does_not_leave_while_another_play_has_hosts_down(
    remove: Callable[[], PlayResult], call: Call, manager: InMemoryManager
) -> None:
    call(task("warren_lease", {"reason": "new disks"}))

    played = remove()

    assert "for 'new disks' until" in played.output
    assert "ApplyNode" not in manager.calls
