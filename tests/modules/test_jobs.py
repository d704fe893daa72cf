"""Tests warren_job, run-job.yml and the job examples."""

import json
from typing import Any

import pytest
from warren.api import warren_pb2
from warren.model.jobs import JobPolicy
from warren.model.services import ServiceMode, ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import ROOT, Call, Play, task


def migrate(manager: InMemoryManager, image: str = "shop:2", **policy: Any) -> None:
    spec = ServiceSpec(name="migrate", image=image, mode=ServiceMode.JOB, job=JobPolicy(**policy))
    manager.put(spec)


def act(check: bool = False, **options: Any) -> dict[str, Any]:
    return task("warren_job", {"name": "migrate", **options}, check_mode=check)


def count_runs(manager: InMemoryManager) -> int:
    return len(manager.state.services["migrate"].runs)


def test_a_job_that_is_applied_says_when_it_runs(call: Call) -> None:
    service = {"name": "tidy", "image": "tidy:1", "mode": "job"}

    result = call(task("warren_apply", {"services": [service]})).result

    assert result["summary"] == ["tidy: changed, runs on demand"]


def test_a_job_runs_with_its_parameters_and_reports_the_result(
    call: Call, manager: InMemoryManager
) -> None:
    migrate(manager)
    manager.hosts.log_lines = [warren_pb2.LogLine(task_id="migrate.1", line=b"at 7")]

    result = call(act(env={"TO": 7}, args=["up"])).result

    assert (result["changed"], result["run_number"], result["exit_code"]) == (True, 1, 0)
    assert (result["run"]["state"], result["logs"]) == ("succeeded", ["at 7"])
    assert (result["run"]["env"], result["run"]["args"]) == ({"TO": "7"}, ["up"])


def test_a_failed_run_is_a_failed_task_with_its_last_lines(
    call: Call, manager: InMemoryManager
) -> None:
    migrate(manager, "fails:1", backoff_limit=2)
    manager.hosts.log_lines = [warren_pb2.LogLine(task_id="migrate.1", line=b"no such column")]

    failed = call(act()).result

    assert failed["msg"].splitlines() == [
        "migrate: run 1 failed: 3 failures, more than job.backoff_limit of 2",
        "  no such column",
    ]
    assert (failed["error"], failed["exit_code"], failed["changed"]) == ("WaitFailed", 1, True)


def test_a_repeated_play_runs_a_job_with_a_key_once(call: Call, manager: InMemoryManager) -> None:
    migrate(manager)

    results = call(
        act(check=True, key="1.6"), act(key="1.6"), act(key="1.6"), act(check=True, key="1.6")
    ).results

    assert [each["changed"] for each in results] == [True, True, False, False]
    assert count_runs(manager) == 1


def test_a_run_can_be_attached_to_and_cancelled(call: Call, manager: InMemoryManager) -> None:
    migrate(manager, "stays:1")

    results = call(
        act(state="cancelled"),
        act(wait=False),
        act(state="attached", wait_timeout=0.2),
        act(check=True, state="cancelled"),
        act(state="cancelled", run=1, reason="wrong day"),
        act(state="cancelled"),
        act(state="attached"),
    ).results

    assert [each["changed"] for each in results] == [False, True, False, True, True, False, False]
    assert results[2]["msg"].startswith("migrate: run 1 not finished after 200ms: ")
    assert results[6]["msg"].startswith(
        "migrate: run 1 was cancelled: cancelled by root: wrong day"
    )


def test_a_job_is_declared_runs_and_runs_again_before_a_rollout(
    call: Call, manager: InMemoryManager
) -> None:
    job = {"name": "migrate", "image": "web:1", "mode": "job", "job": {"deadline": "30m"}}
    web = {"name": "web", "update": {"before": {"job": "migrate"}, "monitor": "0s"}}

    results = call(
        task("warren_service", job),
        act(),
        task("warren_service", {**web, "image": "web:1"}),
        task("warren_service", {**web, "image": "web:2"}),
        act(state="attached"),
    ).results

    assert [each["changed"] for each in results] == [True, True, True, True, False], results
    assert results[3]["plan"][0] == "before  job migrate must succeed"
    assert (results[4]["run_number"], results[4]["run"]["started_by"]) == (
        2,
        f"rollout {results[3]['rollout_id']}",
    )


def test_an_option_of_another_state_is_refused(call: Call, manager: InMemoryManager) -> None:
    assert (
        call(act(run=3)).result["msg"] == "run: only valid with state: attached or state: cancelled"
    )


def test_the_playbook_runs_a_job_and_takes_text_from_a_survey(
    playbook: Play, manager: InMemoryManager
) -> None:
    migrate(manager)
    answers = {"job_name": "migrate", "run_args": '["up"]', "run_env": "{TO: '7'}", "run_key": "a"}

    checked = playbook("run-job.yml", "-e", json.dumps(answers), "--check")
    before = count_runs(manager)
    ran = playbook("run-job.yml", "-e", json.dumps(answers))

    assert (checked.code, before, ran.code) == (0, 0, 0), checked.output + ran.output
    assert "run 1 of migrate: succeeded" in ran.output
    assert manager.state.services["migrate"].runs[0].args == ("up",)


@pytest.mark.parametrize("example", ["migration.yml", "nightly-backup.yml"])
def test_an_example_is_declared_and_runs_nothing(
    playbook: Play, call: Call, manager: InMemoryManager, example: str
) -> None:
    call(task("warren_volume", {"name": "dumps"}))

    declared = playbook("deploy-service.yml", "-e", f"@{ROOT / 'examples' / example}")

    assert declared.code == 0, declared.output
    (service,) = manager.state.services.values()
    assert (service.spec.is_job, service.runs) == (True, ())
