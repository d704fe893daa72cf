"""Tests the output and exit codes of `warren job`."""

import json
from pathlib import Path
from typing import Any

import pytest
from warren.api import warren_pb2
from warren.model.jobs import JobPolicy
from warren.model.services import ServiceMode, ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run


def migrate(manager: InMemoryManager, image: str = "shop:2", **policy: Any) -> None:
    spec = ServiceSpec(name="migrate", image=image, mode=ServiceMode.JOB, job=JobPolicy(**policy))
    manager.put(spec)


@pytest.mark.parametrize(
    ("policy", "told"),
    [("", "runs on demand"), (", job: {schedule: '@daily'}", "runs at @daily")],
)
def test_a_job_that_is_applied_says_when_it_runs(
    warren: Run, tmp_path: Path, policy: str, told: str
) -> None:
    file = tmp_path / "job.yml"
    file.write_text(f"service: {{name: tidy, image: 'tidy:1', mode: job{policy}}}\n")

    assert warren("apply", "-f", str(file)).out == f"tidy: created, revision 1, {told}\n"


def test_a_run_is_waited_for(warren: Run, manager: InMemoryManager) -> None:
    migrate(manager, completions=2)

    ran = warren("job", "run", "migrate", "-e", "TO=7", "--args", "up --fast")

    assert (ran.code, ran.out.startswith("migrate: run 1 succeeded after ")) == (0, True)
    assert ran.err.splitlines()[-1] == "migrate: run 1: 2 of 2 tasks done"
    begun = manager.state.services["migrate"].runs[0]
    assert (begun.env, begun.args) == ({"TO": "7"}, ("up", "--fast"))


def test_a_failed_run_gives_its_exit_code_reason_and_last_lines(
    warren: Run, manager: InMemoryManager
) -> None:
    migrate(manager, "fails:1", backoff_limit=2)
    manager.hosts.log_lines = [warren_pb2.LogLine(task_id="migrate.1", line=b"no such column")]

    ran = warren("job", "run", "migrate", "-o", "json")

    assert (ran.code, json.loads(ran.out)["run"]["state"]) == (1, "failed")
    assert ran.err.splitlines()[-2:] == [
        "warren: migrate: run 1 failed: 3 failures, more than job.backoff_limit of 2",
        "  no such column",
    ]


def test_a_key_starts_only_one_run(warren: Run, manager: InMemoryManager) -> None:
    migrate(manager)
    warren("job", "run", "--key", "v7", "migrate")

    again = warren("job", "run", "--key", "v7", "--dry-run", "migrate")

    assert again.out == "migrate: unchanged, run 1 has already succeeded\n"
    assert len(manager.state.services["migrate"].runs) == 1


def test_an_active_run_is_cancelled_and_listed(warren: Run, manager: InMemoryManager) -> None:
    migrate(manager, "stays:1")

    assert warren("job", "run", "--dry-run", "migrate").out == (
        "migrate: run 1 would be started\n  migrate.1.1  +task on m1\n"
    )
    assert warren("job", "run", "-d", "migrate").out == "migrate: run 1 started\n"
    assert warren("job", "cancel", "migrate", "1").out == "migrate: run 1 cancelled\n"
    again = warren("job", "cancel", "migrate").out
    assert again == "migrate: unchanged, run 1 is already cancelled\n"
    listed = json.loads(warren("job", "list", "-o", "json").out)
    assert [(each["job"], each["number"], each["state"]) for each in listed] == [
        ("migrate", 1, "cancelled")
    ]
    assert json.loads(warren("job", "show", "migrate", "1", "-o", "json").out) == listed[0]


def test_logs_are_those_of_the_run(warren: Run, manager: InMemoryManager) -> None:
    migrate(manager)
    warren("job", "run", "migrate")
    manager.hosts.log_lines = [warren_pb2.LogLine(task_id="migrate.1", line=b"done")]

    assert warren("job", "logs", "migrate", "1").out == "done\n"


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (("run", "web"), "web is not a job: its mode is replicated"),
        (("run", "-e", "TO", "migrate"), "env: expected KEY=VALUE in argument 1"),
        (("run", "--key", "a\nb", "migrate"), "key: must be one line of at most 200 characters"),
        (("show", "migrate", "4"), "migrate has no run 4"),
    ],
)
def test_an_invalid_request_gives_a_one_line_error(
    warren: Run, manager: InMemoryManager, words: tuple[str, ...], message: str
) -> None:
    migrate(manager)
    manager.put(ServiceSpec(name="web", image="web:1"))

    ran = warren("job", *words)

    assert (ran.code, ran.err) == (1, f"warren: {message}\n")


def test_a_rollout_waits_for_its_job_and_says_so(warren: Run, manager: InMemoryManager) -> None:
    migrate(manager, "stays:1")
    manager.put(ServiceSpec(name="web", image="web:1"))

    options = ("--before", "migrate", "--monitor", "0s", "--image", "web:2")
    begun = warren("service", "update", "web", *options, "-d")
    warren("job", "list")
    status = warren("rollout", "status", "web").out

    assert begun.code == 0, begun.err
    assert "  state      running, before job migrate\n" in status
    assert "  waiting    run 1 of job migrate, before any task changes\n" in status


def test_an_update_whose_job_fails_leaves_the_service_as_it_was(
    warren: Run, manager: InMemoryManager
) -> None:
    migrate(manager, "fails:1", backoff_limit=0)
    manager.put(ServiceSpec(name="web", image="web:1"))

    ran = warren("service", "update", "web", "--before", "migrate", "--image", "web:2")

    assert ran.code == 1
    assert "web: rolled back to revision 1: run 1 of job migrate failed: " in ran.err
    assert manager.state.services["web"].spec.image == "web:1"


def test_lists_of_services_say_that_the_last_run_failed(
    warren: Run, manager: InMemoryManager
) -> None:
    migrate(manager, "fails:1", backoff_limit=0)
    before = warren("ls").out

    warren("job", "run", "migrate")

    status = json.loads(warren("ls", "-o", "json").out)[0]["status"]
    assert (before.split()[-1], "run 1 failed: " in warren("ls").out) == ("idle", True)
    assert (status["converged"], status["last_run"]["state"]) == (True, "failed")


def test_the_list_has_jobs_that_have_not_run(warren: Run, manager: InMemoryManager) -> None:
    migrate(manager, schedule="@yearly")

    row = " ".join(warren("job", "list").out.splitlines()[-1].split())

    assert row == "migrate - never run - - - - - runs at @yearly"
    assert json.loads(warren("job", "list", "-o", "json").out) == []


@pytest.mark.parametrize(
    "line", ["*/90 * * * *", "0 */36 * * *", "0 0 */45 * *", "0 0 1 */18 *", "0 0 * * 1,0/14"]
)
def test_a_step_past_its_field_is_rejected_unless_it_is_stored(
    warren: Run, manager: InMemoryManager, tmp_path: Path, line: str
) -> None:
    migrate(manager, schedule=line)
    file, results = tmp_path / "job.yml", []

    for name, schedule in (("new", line), ("migrate", line), ("new", "*/60 */24 * * *")):
        job = {"name": name, "image": "shop:3", "job": {"schedule": schedule}}
        file.write_text(json.dumps({"service": job}))
        results.append(warren("apply", "-f", str(file)))

    assert [bool(each.code) for each in results] == [True, False, False]
    assert f"new.job.schedule: {line!r} has a step of " in results[0].err
