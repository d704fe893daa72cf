"""Tests the cluster after m3, which is both a manager and a worker, has lost power."""

import subprocess
from collections.abc import Callable

import pytest
from warren.client.client import Client
from warren.model.nodes import NodeState
from warren.model.tasks import TaskState

from tests.harness.commands import changed_hosts
from tests.harness.waiting import wait_until
from tests.harness.web import get
from tests.hosts.support.containers import empty_sandboxes, running_containers


def node_states(client: Client) -> dict[str, NodeState]:
    return {view.node.spec.name: view.node.status.state for view in client.list_nodes()}


def test_its_tasks_are_replaced_on_other_nodes(client: Client) -> None:
    wait_until(lambda: node_states(client)["m3"] is NodeState.DOWN, seconds=30)
    wait_until(lambda: client.get_service("hello").status.converged, seconds=30)

    view = client.get_service("hello")
    running = [
        node
        for task, node in zip(view.tasks, view.node_names, strict=True)
        if task.status.state is TaskState.RUNNING
    ]
    assert len(running) == 3
    assert "m3" not in running


def test_two_of_three_managers_keep_the_cluster_running(
    client: Client, addresses: dict[str, str]
) -> None:
    cluster = client.get_cluster()

    assert cluster.leader in {"m1", "m2"}
    for name in ("m1", "m2", "w1"):
        assert get(addresses[name]).startswith("hello from hello")


def test_site_handles_the_other_hosts_and_reports_the_unreachable_one(
    playbook: Callable[..., subprocess.CompletedProcess[str]],
) -> None:
    done = playbook("site.yml")

    unreachable = 4
    assert done.returncode == unreachable, done.stdout[-3000:]
    assert "m3 could not be reached or failed" in " ".join(done.stdout.split())
    assert changed_hosts(done.stdout) == dict.fromkeys(("m1", "m2", "m3", "w1"), 0)


def test_the_host_returns_and_removes_its_replaced_tasks(
    client: Client, fleet: Callable[..., str]
) -> None:
    fleet("start", "m3")

    wait_until(lambda: node_states(client)["m3"] is NodeState.READY, seconds=60)
    wait_until(lambda: all(view.reachable for view in client.get_cluster().managers), seconds=30)
    wait_until(lambda: not running_containers(fleet, "m3"), seconds=30)
    wait_until(lambda: len(empty_sandboxes(fleet, "m3")) == 1, seconds=30)  # the scenario's reserve
    # A node becomes ready before it has applied its balancer rules.
    wait_until(lambda: client.get_service("hello").status.converged, seconds=30)


def test_site_changes_nothing_on_the_restarted_host(
    playbook: Callable[..., subprocess.CompletedProcess[str]],
) -> None:
    done = playbook("site.yml", "--limit", "m3")

    assert done.returncode == 0, done.stdout[-3000:]
    assert set(changed_hosts(done.stdout).values()) == {0}


def test_site_with_start_at_task_changes_nothing(
    playbook: Callable[..., subprocess.CompletedProcess[str]],
) -> None:
    done = playbook(
        "site.yml", "--limit", "m3", "--start-at-task", "Gather host facts for the agent"
    )

    assert done.returncode == 0, done.stdout[-3000:]
    assert "Check that the host meets the node requirements" not in done.stdout
    assert changed_hosts(done.stdout) == {"m3": 0}


@pytest.mark.parametrize("manager", ["m1", "m2", "m3"])
def test_the_cli_works_on_every_manager(fleet: Callable[..., str], manager: str) -> None:
    assert "hello" in fleet("ssh", manager, "warren", "service", "ls")
