"""Tests that commands report what has happened, and not what was requested."""

import json
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from warren.client import Client, connect, rotations
from warren.client.readiness import route_waits
from warren.core.views import object_views
from warren.manager import metrics
from warren.model.errors import WaitFailed
from warren.model.services import Port, RestartCondition, RestartPolicy, ServiceSpec
from warren.model.tasks import TaskState
from warren.state import maps

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

MANUAL = {"strategy": "canary", "steps": [{"weight": 50, "manual": True}], "monitor": "0s"}
FOLLOWER = {"image": "web:1", "replicas": 2, "secrets": [{"name": "db"}], "update": MANUAL}


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def apply(warren: Run, *options: str, **sections: Any) -> CliResult:
    Path("app.yml").write_text(json.dumps(sections))
    return warren("apply", "-f", "app.yml", *options)


def test_a_rollout_that_waits_for_promotion_is_not_reported_as_rolled_out(warren: Run) -> None:
    apply(warren, "-d", services={"web": FOLLOWER}, secrets={"db": {"value": "1"}})

    ran = warren("secret", "rotate", "db", "--from-literal", "2")

    assert (ran.code, ran.out) == (0, "db: changed, version 2, rolling out to web\n")


def test_apply_reports_the_rollout_of_a_service_that_it_does_not_declare(warren: Run) -> None:
    apply(warren, "-d", services={"web": FOLLOWER}, secrets={"db": {"value": "1"}})

    ran = apply(warren, secrets={"db": {"value": "2"}})

    assert (ran.code, ran.out) == (0, "secret db: changed, rolling out to web\n")


def test_a_pruned_service_is_reported_as_removed_only_once_it_has_stopped(
    warren: Run, manager: InMemoryManager
) -> None:
    apply(warren, "-d", "--owner", "shop", services={"web": {"image": "web:1"}})
    manager.wait_until(lambda state: any(each.ready for each in state.tasks.values()))
    manager.hosts.stop_tasks = False

    options = "--owner", "shop", "--prune", "--wait-timeout", "200ms"
    ran = apply(warren, *options, secrets={"db": {"value": "1"}})

    assert (ran.code, ran.out) == (1, "")
    assert "web: not removed after 200ms" in ran.err


def test_a_task_that_has_ended_is_not_reported_as_stopping(
    warren: Run, manager: InMemoryManager
) -> None:
    once = RestartPolicy(condition=RestartCondition.NONE)
    manager.put(ServiceSpec(name="web", image="web:1", restart=once))
    manager.change_task("web.1", state=TaskState.FAILED, exit_code=1)

    assert warren("task", "stop", "web.1").out.endswith(" has already ended: failed\n")


def test_a_route_that_the_ingress_has_not_applied_is_reported(
    warren: Run, manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1", ports=(Port(target=80),)))
    listed = Client.list_routes
    monkeypatch.setattr(route_waits, "WAIT_SECONDS", 0)
    monkeypatch.setattr(
        Client, "list_routes", lambda self: [replace(each, pending=True) for each in listed(self)]
    )

    ran = apply(warren, routes={"a": {"host": "a.example", "service": "web"}})

    assert "route a: an edge node has not applied the change yet\n" in ran.err


def test_what_has_disappeared_is_not_reported_as_renewed_or_rotated(endpoint: str) -> None:
    reported: list[str] = []
    removed: list[str] = []
    timeout = timedelta(seconds=5)

    with connect(endpoints=[endpoint]) as client:
        with pytest.raises(WaitFailed, match="certificate gone was removed"):
            rotations.wait_issued(client, ["gone"], timeout=timeout, on_progress=reported.append)
        rotations.wait_rotated(
            client,
            ["gone"],
            timeout=timeout,
            on_progress=reported.append,
            on_removed=removed.append,
        )

    assert (reported, removed) == ([], ["gone"])


def test_a_task_on_a_silent_node_is_not_counted_as_running(manager: InMemoryManager) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))
    state, now = manager.state, datetime.now(UTC)
    node = state.nodes[state.tasks_of("web")[0].node_id]
    silent = replace(node, status=replace(node.status, silent_since=now))
    state = replace(state.fork(), nodes=maps.updated(state.nodes, {node.id: silent}))

    status = object_views.service_view(state, "web", now).status

    assert (status.running, status.up_to_date, status.converged, status.reason) == (
        0, 0, False, "0 of 1 tasks are running; web.1 is on m1, which sends no heartbeats"
    )  # fmt: skip


def test_a_removal_that_is_not_waited_for_is_not_reported_as_done(
    warren: Run, manager: InMemoryManager
) -> None:
    apply(warren, "-d", "--owner", "shop", services={"web": {"image": "web:1"}})
    manager.hosts.stop_tasks = False

    ran = warren("stack", "rm", "shop", "--detach")

    assert (ran.code, ran.out) == (0, "service web: being removed\n")


def test_no_count_includes_the_tasks_of_a_silent_node(manager: InMemoryManager) -> None:
    manager.put(ServiceSpec(name="web", image="web:1", replicas=3))
    node = manager.state.nodes["m2"]
    node = replace(node, status=replace(node.status, silent_since=datetime.now(UTC)))
    state = replace(manager.state, nodes=maps.put(manager.state.nodes, "m2", node))

    (running,) = (m for m in metrics.service_metrics(state) if m.name.endswith("tasks_running"))

    assert (running.samples[0].value, object_views._count_running(state)) == (2, 2)
