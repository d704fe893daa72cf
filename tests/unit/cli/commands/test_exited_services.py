"""Tests that services whose tasks have exited are reported as down, and are started again."""

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from warren.client import waits
from warren.compose import deploy
from warren.core.problems import services as problems
from warren.core.problems.problem import Severity
from warren.core.services import restarts
from warren.manager.metrics import service_metrics
from warren.model.services import Port, RestartCondition, RestartPolicy, ServiceSpec
from warren.model.tasks import TaskState

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

ON_FAILURE = RestartPolicy(condition=RestartCondition.ON_FAILURE)
WEB = ServiceSpec(name="web", image="web:1", ports=(Port(target=80),), restart=ON_FAILURE)
AFTER_MIGRATION = "depends_on: {migrate: {condition: service_completed_successfully}}"


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for wait in (waits.wait_service, waits.WaitGroup.__init__):
        monkeypatch.setitem(wait.__kwdefaults__ or {}, "stable_for", timedelta())


def up(warren: Run, *services: str, options: tuple[str, ...] = ()) -> CliResult:
    Path("compose.yaml").write_text(f"name: shop\nservices: {{{', '.join(services)}}}")
    return warren("compose", "up", "--wait-timeout", "10s", *options)


def exit_cleanly(manager: InMemoryManager, name: str) -> None:
    manager.change_task(name, state=TaskState.COMPLETE, exit_code=0, message="exit code 0")


def running(manager: InMemoryManager, service: str) -> dict[int, str]:
    return {task.slot: task.id for task in manager.state.tasks_of(service) if task.ready}


@pytest.mark.parametrize("state", [TaskState.COMPLETE, TaskState.FAILED])
@pytest.mark.parametrize("more", ["", ", labels: {a: b}"])
def test_up_starts_the_exited_task_and_leaves_the_other_running(
    warren: Run, manager: InMemoryManager, state: TaskState, more: str
) -> None:
    up(warren, "web: {image: 'web:1', scale: 2, restart: 'no'}")
    before = running(manager, "shop-web")
    manager.change_task("shop-web.1", state=state)

    ran = up(warren, f"web: {{image: 'web:1', scale: 2, restart: 'no'{more}}}")

    after = running(manager, "shop-web")
    assert (ran.code, ran.out) == (0, "shop-web: changed, revision 1, 2 of 2 tasks running\n")
    assert (after[1] != before[1], after[2]) == (True, before[2])


def test_a_dry_run_of_up_shows_the_start(warren: Run, manager: InMemoryManager) -> None:
    up(warren, "web: {image: 'web:1'}")
    exit_cleanly(manager, "shop-web.1")

    ran = up(warren, "web: {image: 'web:1'}", options=("--dry-run",))

    assert "  state  exited -> running\n  shop-web.1  +task on " in ran.out
    assert running(manager, "shop-web") == {}


@pytest.mark.parametrize("keys", ["", ", expose: [80]", ", x-warren: {mode: job}"])
def test_up_does_not_repeat_a_migration_to_start_a_server(
    warren: Run, manager: InMemoryManager, keys: str
) -> None:
    services = f"migrate: {{image: 'ends:1'{keys}}}", f"web: {{image: 'web:1', {AFTER_MIGRATION}}}"
    first = up(warren, *services)
    migrations = manager.state.tasks_of("shop-migrate")
    exit_cleanly(manager, "shop-web.1")

    second = up(warren, *services)

    assert (first.code, second.code) == (0, 0), first.err + second.err
    assert list(running(manager, "shop-web")) == [1]
    assert manager.state.tasks_of("shop-migrate") == migrations


def test_up_fails_if_a_server_exits_again(warren: Run) -> None:
    first, second = (up(warren, "web: {image: 'ends:1', ports: ['81:80']}") for _ in range(2))

    assert (first.code, second.code) == (1, 1)
    assert "has exited" in second.err


def test_up_reports_a_new_secret_that_was_rolled_out_before_the_turn_of_its_service(
    warren: Run, manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    Path("compose.yaml").write_text(
        "name: shop\nsecrets: {key: {environment: KEY}}\nservices:\n  db: {image: 'db:1'}\n"
        "  web: {image: 'web:1', secrets: [key], depends_on: [db],"
        " x-warren: {update: {monitor: 0s}}}"
    )
    monkeypatch.setenv("KEY", "first value")
    warren("compose", "up")
    monkeypatch.setenv("KEY", "second value")

    def finish_rollout(*_: object) -> None:
        manager.wait_until(lambda state: state.services["shop-web"].live_rollout is None)

    monkeypatch.setattr(deploy, "wait_for_conditions", finish_rollout)

    assert "shop-web: changed, revision 2" in warren("compose", "up").out


def test_restart_starts_an_exited_service(warren: Run, manager: InMemoryManager) -> None:
    manager.put(WEB)
    exit_cleanly(manager, "web.1")

    planned, ran = warren("restart", "web", "--dry-run"), warren("restart", "web")

    assert planned.out.startswith("web: would be restarted\n  web.1  +task on ")
    assert (ran.code, ran.out) == (0, "web: restarted, 1 of 1 tasks running\n")


@pytest.mark.parametrize("options", [(), ("--dry-run",)])
def test_restart_fails_if_an_older_leader_leaves_the_service_down(
    warren: Run, manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch, options: tuple[str, ...]
) -> None:
    monkeypatch.setattr(restarts, "retry_exited", lambda *_: ())
    manager.put(WEB)
    exit_cleanly(manager, "web.1")

    ran = warren("restart", "web", *options)

    assert (ran.code, ran.out) == (1, "")
    assert "web.1 has exited" in ran.err


def test_restart_does_not_claim_to_restart_a_service_without_tasks(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1", replicas=0))

    assert warren("restart", "web").out == "web: unchanged, it has no tasks\n"


def test_restart_is_not_failed_by_the_task_that_it_replaces(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1", replicas=3))
    manager.change_task("web.1", state=TaskState.RESTARTING, failures=5)
    manager.change_task("web.2", state=TaskState.RESTARTING, failures=5)

    assert warren("restart", "web").out == "web: restarted, 3 of 3 tasks running\n"


@pytest.mark.parametrize(
    "manifest",
    [
        "service: {name: web, ports: [{target: 80}], %s}",
        "service: {name: web, open_ports: true, %s}",
        "service: {name: web, ports: [{target: 80}], routes: [{host: a.example}], %s}",
    ],
)
def test_a_server_without_a_running_task_is_a_problem(
    warren: Run, manager: InMemoryManager, manifest: str
) -> None:
    Path("web.yml").write_text(manifest % "image: 'web:1', restart: {condition: on_failure}")
    created = warren("apply", "-f", "web.yml")
    assert created.code == 0, created.err
    exit_cleanly(manager, "web.1")

    ran = warren("apply", "-f", "web.yml")

    status = json.loads(warren("service", "inspect", "web", "-o", "json").out)["status"]
    (problem,) = problems.find(manager.state, datetime.now(UTC))
    assert (ran.code, status["converged"], problem.severity) == (1, False, Severity.CRITICAL)
    assert problem.message.endswith("start it with warren restart web")
    (desired,) = (m for m in service_metrics(manager.state) if m.name.endswith("tasks_desired"))
    assert [sample.value for sample in desired.samples] == [1]


def test_an_update_of_a_server_that_exits_cleanly_is_rolled_back(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.put(WEB)
    before = running(manager, "web")

    ran = warren("service", "update", "web", "--image", "ends:1")

    assert (ran.code, running(manager, "web")) == (1, before)
    assert "rolled back to revision 1" in ran.err


def test_a_one_off_service_that_nothing_waits_for_is_not_down(
    warren: Run, manager: InMemoryManager
) -> None:
    first = up(warren, "buckets: {image: 'ends:1'}")
    changed = up(warren, "buckets: {image: 'ends:1', environment: {A: b}}")

    assert (first.code, changed.code) == (0, 0), first.err + changed.err
    assert manager.state.services["shop-buckets"].spec.env == {"A": "b"}


def test_a_service_without_ports_is_down_if_another_depends_on_it(
    warren: Run, manager: InMemoryManager
) -> None:
    up(warren, "cache: {image: 'cache:1'}", "web: {image: 'web:1', depends_on: [cache]}")

    exit_cleanly(manager, "shop-cache.1")

    assert "shop-cache.1 on" in warren("ls").out
    assert "has exited with code 0" in warren("ls", "-o", "json").out
