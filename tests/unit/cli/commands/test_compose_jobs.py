"""Tests deploying jobs and global services from a Compose file with the real manager."""

from datetime import timedelta
from pathlib import Path

import pytest
import yaml
from warren.model.jobs import Concurrency, JobPolicy, RunState
from warren.model.services import ServiceMode

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

NIGHTLY = "job: {schedule: '0 3 * * *'}"


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def up(warren: Run, *services: str, options: tuple[str, ...] = ("-d",)) -> CliResult:
    lines = "".join(f"  {each}\n" for each in services)
    Path("compose.yaml").write_text(f"name: shop\nvolumes: {{data: }}\nservices:\n{lines}")
    return warren("compose", "up", *options)


@pytest.mark.parametrize(
    "keys",
    [
        f"x-warren: {{mode: job, {NIGHTLY}}}",
        f"x-warren: {{{NIGHTLY}}}",
        f"x-warren: {{mode: Job, replicas: null, {NIGHTLY}}}",
        f"container_name: b, expose: [80], restart: always, x-warren: {{{NIGHTLY}}}",
        f"deploy: {{replicas: 0, update_config: {{delay: 1s}}}}, x-warren: {{{NIGHTLY}}}",
        f"healthcheck: {{test: 'true', start_period: 1h}}, x-warren: {{{NIGHTLY}}}",
        f"volumes: ['data:/data'], depends_on: [db], x-warren: {{{NIGHTLY}}}",
    ],
)
def test_a_job_is_declared_once(warren: Run, manager: InMemoryManager, keys: str) -> None:
    services = "db: {image: 'db:1', volumes: ['data:/data']}", f"backup: {{image: 'b:1', {keys}}}"

    first, second = up(warren, *services), up(warren, *services)

    assert (first.code, second.code) == (0, 0), first.err
    assert "shop-backup: unchanged" in second.out
    job = manager.state.services["shop-backup"]
    assert (job.spec.job, job.runs) == (JobPolicy(schedule="0 3 * * *"), ())


def test_deleting_a_schedule_from_the_file_removes_it(
    warren: Run, manager: InMemoryManager
) -> None:
    up(warren, f"backup: {{image: 'b:1', x-warren: {{{NIGHTLY}}}}}")

    ran = up(warren, "backup: {image: 'b:1', x-warren: {mode: job}}", options=())

    assert ran.code == 0, ran.err
    assert manager.state.services["shop-backup"].spec.job == JobPolicy()


def test_a_job_cannot_publish_a_port(warren: Run) -> None:
    ran = up(warren, "backup: {image: 'b:1', ports: ['81:80'], x-warren: {mode: job}}")

    reason = "a job cannot publish ports: remove them"
    assert ran == CliResult(1, "", f"warren: compose.yaml:4: services.backup.ports: {reason}\n")


@pytest.mark.parametrize(
    ("image", "code", "state"),
    [("migrate:1", 0, RunState.SUCCEEDED), ("fails:1", 1, RunState.FAILED)],
)
def test_a_job_runs_before_the_service_that_waits_for_its_completion(
    warren: Run, manager: InMemoryManager, image: str, code: int, state: RunState
) -> None:
    ran = up(
        warren,
        f"migrate: {{image: '{image}', x-warren: {{job: {{backoff_limit: 0}}}}}}",
        "web: {image: 'web:1', depends_on: {migrate: {condition: service_completed_successfully}}}",
        options=("-d", "--wait-timeout", "20s"),
    )

    assert ran.code == code, ran.err
    assert [run.state for run in manager.state.services["shop-migrate"].runs] == [state]
    assert ("shop-web" in manager.state.services) == (code == 0)


def test_another_dependency_on_a_job_gets_a_note(warren: Run) -> None:
    ran = up(warren, "a: {image: 'a:1', x-warren: {mode: job}}", "b: {image: b, depends_on: [a]}")

    assert ran.code == 0
    assert "services.b.depends_on.a: a is a job, which `up` runs only" in ran.err


@pytest.mark.parametrize("keys", ["deploy: {mode: global}", "scale: 2, x-warren: {mode: global}"])
def test_a_global_service_is_declared(warren: Run, manager: InMemoryManager, keys: str) -> None:
    ran = up(warren, f"agent: {{image: 'agent:1', {keys}}}")

    assert ran.code == 0, ran.err
    assert manager.state.services["shop-agent"].spec.mode is ServiceMode.GLOBAL


def write_jobs(*jobs: str) -> None:
    lines = "".join(f"  {each}\n" for each in jobs)
    Path("compose.yaml").write_text(f"name: shop\nservices: {{web: {{image: w}}}}\njobs:\n{lines}")


@pytest.mark.parametrize(
    ("triggers", "policy"),
    [
        ("manual: true", JobPolicy(backoff_limit=0)),
        (
            "schedule: [{cron: '0 3 * * *', timezone: Europe/Paris, missed_fires: skip}]",
            JobPolicy(
                backoff_limit=0,
                schedule="0 3 * * *",
                time_zone="Europe/Paris",
                concurrency=Concurrency.FORBID,
                starting_deadline=timedelta(minutes=1),
            ),
        ),
    ],
)
def test_a_top_level_job_becomes_a_job(
    warren: Run, manager: InMemoryManager, triggers: str, policy: JobPolicy
) -> None:
    write_jobs(f"clean: {{image: 'c:1', command: rm -r old, triggers: {{{triggers}}}}}")

    ran = warren("compose", "up")

    assert ran.code == 0, ran.err
    job = manager.state.services["shop-clean"]
    assert (job.spec.job, job.spec.args, job.runs) == (policy, ("rm", "-r", "old"), ())
    printed = yaml.safe_load(warren("compose", "config").out)
    assert (list(printed["services"]), list(printed["jobs"])) == (["web"], ["clean"])


@pytest.mark.parametrize(
    ("job", "reason"),
    [
        ("web: {image: c, triggers: {manual: true}}", "has the same name as a service"),
        ("clean: {image: c}", "has no `triggers`"),
        ("clean: {image: c, triggers: {schedule: ['@daily', '@hourly']}}", "has one schedule"),
        ("clean: {image: c, triggers: {schedule: [{timezone: UTC}]}}", "has no `cron`"),
        (
            "clean: {image: c, triggers: {schedule: [{cron: '@daily', concurrency: queue}]}}",
            "queue",
        ),
    ],
)
def test_a_job_that_would_behave_differently_is_rejected(
    warren: Run, job: str, reason: str
) -> None:
    write_jobs(job)

    ran = warren("compose", "up")

    assert ran.code == 1
    assert "warren: compose.yaml:4: " in ran.err
    assert reason in ran.err


def test_a_swarm_job_that_has_succeeded_is_not_restarted(
    warren: Run, manager: InMemoryManager
) -> None:
    up(warren, "seed: {image: s, deploy: {mode: replicated-job, restart_policy: {condition: any}}}")

    assert manager.state.services["shop-seed"].spec.restart.condition.value == "on_failure"
