"""Tests `warren compose stop`, `start` and `restart`."""

import json
import signal
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.client import Client
from warren.core.problems import jobs, routes, services
from warren.core.views.object_views import service_status
from warren.model.errors import Unavailable
from warren.state.cluster import ClusterState

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run

SERVICES: dict[str, Any] = {
    "web": {"image": "web:1", "scale": 2, "depends_on": {"db": {"condition": "service_healthy"}}},
    "db": {"image": "db:1", "volumes": ["data:/data"]},
}


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write(**more: Any) -> None:
    project = {"name": "shop", "services": SERVICES | more, "volumes": {"data": None}}
    Path("compose.yaml").write_text(yaml.safe_dump(project))


def deploy(warren: Run, manager: InMemoryManager, **more: Any) -> None:
    write(**more)
    ran = warren("compose", "up", "-d")
    assert ran.code == 0, ran.err
    manager.wait_until(is_converged)


def is_converged(state: ClusterState) -> bool:
    found = (service_status(state, each, state.tasks_of(n)) for n, each in state.services.items())
    return all(each.converged for each in found)


def live(state: ClusterState, name: str = "") -> set[str]:
    """Returns the IDs of the tasks that have not ended."""
    tasks = state.tasks_of(f"shop-{name}") if name else state.tasks.values()
    return {task.id for task in tasks if not task.status.state.terminal}


def stopped(manager: InMemoryManager) -> list[str]:
    return sorted(name for name, each in manager.state.services.items() if each.stopped)


@pytest.mark.parametrize(
    "more",
    [
        {"deploy": {"mode": "global"}},
        {"x-warren": {"autoscale": {"min": 2, "max": 2, "cpu_percent": 50}}, "cpus": 0.1},
        {"scale": 2, "x-warren": {"stateful": True, "slot_order": "ordered"}},
        {"x-warren": {"routes": [{"host": "a.example", "tls": "off"}], "ports": [{"target": 80}]}},
    ],
)
def test_a_stop_keeps_everything_but_the_tasks_and_is_no_problem(
    warren: Run, manager: InMemoryManager, more: dict[str, Any]
) -> None:
    deploy(warren, manager, other={"image": "a:1", **more})
    before = manager.state

    ran = warren("compose", "stop")
    during = manager.state
    started = warren("compose", "start", "-d")
    manager.wait_until(lambda state: len(live(state)) == len(live(before)))

    assert (ran.code, ran.out) == (0, "shop-web: stopped\nshop-other: stopped\nshop-db: stopped\n")
    assert (live(during), started.code, stopped(manager)) == (set(), 0, [])
    assert [(e.spec, e.version) for e in during.services.values()] == [
        (e.spec, e.version) for e in before.services.values()
    ]
    assert during.volumes.keys() == before.volumes.keys()
    problems = (each.find(during, datetime.now(UTC)) for each in (services, jobs, routes))
    assert [p for each in problems for p in each if "edge" not in p.message] == []


def test_dependents_stop_first_and_start_last(warren: Run, manager: InMemoryManager) -> None:
    setup = {"image": "ends:1", "depends_on": ["db"]}
    after = {"setup": {"condition": "service_completed_successfully"}}
    deploy(warren, manager, setup=setup, web={"image": "web:1", "depends_on": after})
    (web,), (db,) = live(manager.state, "web"), live(manager.state, "db")

    warren("compose", "stop")
    ended = {key: manager.state.tasks[key].version for key in (web, db)}
    warren("compose", "start", "-d")
    manager.wait_until(lambda state: any(t.ready for t in state.tasks_of("shop-web")))

    assert ended[web] < ended[db]
    newest = {t.service: t.version for t in manager.state.tasks.values() if t.ready or t.done}
    assert sorted(newest, key=newest.__getitem__) == ["shop-db", "shop-setup", "shop-web"]


def test_stop_takes_only_the_named_service_and_start_also_its_dependencies(
    warren: Run, manager: InMemoryManager
) -> None:
    deploy(warren, manager, cache={"image": "a:1"})
    web = live(manager.state, "web")

    warren("compose", "stop", "db")
    one = stopped(manager), live(manager.state, "web")
    warren("compose", "stop")
    ran = warren("compose", "start", "-d", "web")

    assert one == (["shop-db"], web)
    assert ran.out == "shop-db: is being started\nshop-web: is being started\n"
    assert stopped(manager) == ["shop-cache"]


def test_a_dry_run_has_the_plan_and_changes_nothing(warren: Run, manager: InMemoryManager) -> None:
    deploy(warren, manager)
    before = manager.state

    planned = [
        warren("compose", "stop", "--dry-run", "-t", "1", "db", "-o", "json"),
        warren("compose", "--dry-run", "restart", "db", "-o", "json"),
        warren("compose", "start", "--dry-run", "db", "-o", "json"),
    ]

    assert (manager.state.services, manager.state.tasks) == (before.services, before.tasks)
    found = [(e["changed"], len(e["plan"])) for ran in planned for e in json.loads(ran.out)]
    assert found == [(True, 1), (True, 1), (False, 0)]


def test_a_stopped_job_has_no_schedule_and_its_run_is_canceled(
    warren: Run, manager: InMemoryManager
) -> None:
    deploy(
        warren, manager, job={"image": "stays:1", "x-warren": {"job": {"schedule": "0 3 * * *"}}}
    )
    warren("job", "run", "-d", "shop-job")

    warren("compose", "stop", "job")
    during = manager.state
    warren("compose", "start", "job")

    job = during.services["shop-job"]
    assert (job.calendar, job.runs[0].reason) == (None, "the job was stopped")
    assert live(during, "job") == set()
    assert manager.state.services["shop-job"].calendar is not None


def test_the_timeout_applies_to_the_current_tasks_only(
    warren: Run, manager: InMemoryManager
) -> None:
    deploy(warren, manager)

    warren("compose", "stop", "--timeout", "60", "db")
    warren("compose", "start", "-d", "db")
    manager.wait_until(lambda state: live(state, "db"))

    tasks = sorted(manager.state.tasks_of("shop-db"), key=lambda task: task.created_at)
    assert [t.template.stop_grace_period for t in tasks] == [timedelta(seconds=s) for s in (60, 10)]


def test_a_rollout_in_progress_keeps_all_services_from_stopping(
    warren: Run, manager: InMemoryManager
) -> None:
    deploy(warren, manager)
    warren("service", "update", "-d", "shop-db", "--image", "hangs:1")

    ran = warren("compose", "stop")

    assert (ran.code, stopped(manager)) == (1, [])
    assert "shop-db is being rolled out" in ran.err


def test_other_writes_leave_a_service_stopped_and_say_so(
    warren: Run, manager: InMemoryManager
) -> None:
    deploy(warren, manager)
    warren("compose", "stop", "web")

    results = [warren("service", "scale", "-d", "shop-web=3"), warren("restart", "shop-web")]

    text = "shop-web is stopped: start it with warren service start shop-web\n"
    assert [(each.code, each.err) for each in results] == [(0, text), (1, f"warren: {text}")]
    assert live(manager.state, "web") == set()


def test_restart_starts_what_is_stopped_and_follows_restart_in_depends_on(
    warren: Run, manager: InMemoryManager
) -> None:
    follows = {"db": {"condition": "service_started", "restart": True}}
    deploy(warren, manager, worker={"image": "a:1", "depends_on": follows})
    warren("compose", "stop", "db")
    before = manager.state

    alone = warren("compose", "restart", "--dry-run", "--no-deps", "db", "-o", "json")
    ran = warren("compose", "restart", "db")

    assert [each["name"] for each in json.loads(alone.out)] == ["shop-db"]
    assert ran.out == "shop-db: started\nshop-worker: restarted\n"
    assert live(manager.state) & live(before) == live(before, "web")


def test_naming_only_a_sidecar_does_not_stop_its_service(
    warren: Run, manager: InMemoryManager
) -> None:
    sidecar = {"image": "a:1", "network_mode": "service:db", "restart": "always"}
    deploy(warren, manager, metrics=sidecar)

    alone = warren("compose", "stop", "metrics")
    both = warren("compose", "stop", "metrics", "db")

    assert alone.err == "warren: metrics is a sidecar, and stops only with db: name both\n"
    assert both.out == "shop-db: stopped\n"


def test_older_managers_refuse_a_stop(warren: Run, manager: InMemoryManager) -> None:
    deploy(warren, manager)
    manager.downgrade_managers(6)

    ran = warren("compose", "stop")

    assert (ran.code, stopped(manager)) == (1, [])
    assert "upgrade" in ran.err


def test_ls_and_ps_leave_out_what_is_stopped_unless_asked(
    warren: Run, manager: InMemoryManager
) -> None:
    deploy(warren, manager)

    def listed(*words: str) -> list[str]:
        return warren("compose", *words).out.split()

    warren("compose", "stop", "web")
    running = listed("ps", "-q", "--status", "running")
    partly = [listed("ps", "--services"), listed("ps", "-a", "--services"), running]
    exited = listed("ps", "--services", "--filter", "status=exited")
    db, row = live(manager.state), listed("ls")[-3:]
    warren("compose", "stop")

    assert (partly, exited) == ([["db"], ["db", "web"], [*db]], ["web"])
    assert row == ["running,", "1", "stopped"]
    assert (listed("ls", "-q"), listed("ls", "-aq")) == ([], ["shop"])


def periods(manager: InMemoryManager) -> dict[str, timedelta]:
    tasks = manager.state.tasks.values()
    return {task.id: task.template.stop_grace_period for task in tasks if task.wanted}


@pytest.mark.parametrize(
    ("command", "method"),
    [("stop", "stop_service"), ("restart", "restart_service"), ("down", "apply_declaration")],
)
@pytest.mark.parametrize("error", [Unavailable("no leader"), KeyboardInterrupt(), signal.SIGTERM])
def test_a_command_that_fails_leaves_no_stop_timeout(
    warren: Run,
    manager: InMemoryManager,
    monkeypatch: pytest.MonkeyPatch,
    command: str,
    method: str,
    error: BaseException | signal.Signals,
) -> None:
    deploy(warren, manager)
    before, request = periods(manager), getattr(Client, method)

    def fail(*arguments: Any, dry_run: bool = False, **more: Any) -> Any:
        if dry_run:
            return request(*arguments, dry_run=True, **more)
        if isinstance(error, signal.Signals):
            assert callable(signal.getsignal(error)), "the signal would kill the process"
            return signal.raise_signal(error)
        raise error

    monkeypatch.setattr(Client, method, fail)

    ran = warren("compose", command, "-t", "0")

    assert (ran.code != 0, periods(manager)) == (True, before)


@pytest.mark.parametrize("failing", ["db", "web"])
def test_a_wave_that_fails_leaves_no_stop_timeout(
    warren: Run, manager: InMemoryManager, failing: str
) -> None:
    deploy(warren, manager)
    before = {task: periods(manager)[task] for task in live(manager.state, "web")}
    changed = {"web": SERVICES["web"] | {"image": "web:2"}}
    write(**changed | {failing: SERVICES[failing] | {"image": "hangs"}})

    ran = warren("compose", "up", "-t", "0", "--wait-timeout", "1s")

    assert ran.code != 0
    assert {task: periods(manager)[task] for task in before} == before
