"""Tests that `warren restart` replaces tasks one after another."""

from datetime import timedelta

import pytest
from warren.client import waits
from warren.model.services import JobPolicy, ServiceMode, ServiceSpec
from warren.store.store import Store

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run


@pytest.fixture(autouse=True)
def at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Treats a running service as stable immediately."""
    monkeypatch.setattr(waits, "STABLE_FOR", timedelta())


@pytest.mark.parametrize("is_older", [False, True])
def test_every_task_is_replaced_and_the_revision_stays(
    warren: Run, manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch, is_older: bool
) -> None:
    if is_older:
        monkeypatch.setattr(Store, "knows", lambda _, version: version < 6)
    manager.put(ServiceSpec(name="web", image="web:1", replicas=2))
    before = {task.id for task in manager.state.tasks.values() if task.wanted}

    ran = warren("restart", "web")

    running = {task.id: task.revision for task in manager.state.tasks.values() if task.wanted}
    assert (ran.code, ran.out) == (0, "web: restarted, 2 of 2 tasks running\n")
    assert sorted(running.values()) == [1, 1]
    assert not before & set(running)
    assert manager.calls.count("StopTask") == (2 if is_older else 0)


def test_a_dry_run_prints_the_plan(warren: Run, manager: InMemoryManager) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))
    before = manager.state.tasks

    restarted, stopped = (
        warren("restart", "web", "--dry-run"),
        warren("task", "stop", "web.1", "--dry-run"),
    )

    assert restarted.out.startswith("web: would be restarted\n  web.1  replace on ")
    assert stopped.out.splitlines()[1:] == restarted.out.splitlines()[1:]
    assert manager.state.tasks == before


def test_nothing_is_restarted_if_one_service_is_unknown(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))

    ran = warren("restart", "web", "wbe")

    assert ran == CliResult(1, "", "warren: service wbe not found\n")
    assert "RestartService" not in manager.calls


def test_restarting_a_job_suggests_job_run(warren: Run, manager: InMemoryManager) -> None:
    manager.put(ServiceSpec(name="tidy", image="tidy:1", mode=ServiceMode.JOB, job=JobPolicy()))

    ran = warren("restart", "tidy")

    assert ran.err == "warren: tidy is a job: start a run with warren job run tidy\n"
