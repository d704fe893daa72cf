"""Evaluates the alerts with promtool, on the series that the daemons' own code produces."""

import asyncio
import subprocess
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from pathlib import Path

import pytest
import yaml
from warren.manager import metrics
from warren.model.jobs import RunState
from warren.model.services import ServiceMode
from warren.model.tasks import TaskState
from warren.state.cluster import ClusterState
from warren.store.log import LogMetrics, LogStatus
from warren.telemetry.exposition import Metric
from warren.testing import builders
from warren.testing.builders import NOON, a_state
from warren.testing.fake_runtime import FakeRuntime, Program
from warren.worker.metrics import task_metrics
from warren.worker.metrics.usages import UsageCollector

from tests.unit.monitoring.every_metric import LOG
from tests.unit.monitoring.promtool import PROMTOOL, needs_promtool
from tests.unit.monitoring.test_alerts import RULES
from tests.unit.worker.executor_kit import Agent, an_agent
from tests.unit.worker.virtual_time import START, in_virtual_time, now

pytestmark = needs_promtool
Scrape = Iterable[Metric]
TASK = builders.a_task(1, "w1", state=TaskState.ASSIGNED)


def assert_firing(
    directory: Path, scrapes: Sequence[Scrape], start: datetime, firing: Mapping[int, list[str]]
) -> None:
    """Checks the alerts, with one scrape per minute. `firing` lists all firing alerts by minute."""
    series: dict[str, list[str]] = {}
    for minute, scrape in enumerate(scrapes):
        for sample in (sample for metric in scrape for sample in metric.samples):
            labels = ",".join(f'{key}="{value}"' for key, value in sample.labels.items())
            # The clock of promtool starts at 0.
            offset = start.timestamp() if sample.name.endswith("timestamp_seconds") else 0
            values = series.setdefault(f"{sample.name}{{{labels}}}", ["_"] * len(scrapes))
            values[minute] = f"{sample.value - offset:f}"
    expectations = [
        {
            "expr": 'count by (alertname) (ALERTS{alertstate="firing"})',
            "eval_time": f"{minute}m",
            "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in names],
        }
        for minute, names in firing.items()
    ]
    inputs = [{"series": name, "values": " ".join(values)} for name, values in series.items()]
    test = {"interval": "1m", "input_series": inputs, "promql_expr_test": expectations}
    (directory / "rules.yml").write_text(
        yaml.safe_dump({"groups": [{"name": "a", "rules": RULES}]})
    )
    (directory / "t.yml").write_text(yaml.safe_dump({"rule_files": ["rules.yml"], "tests": [test]}))

    command = [PROMTOOL, "test", "rules", str(directory / "t.yml")]
    done = subprocess.run(command, capture_output=True, text=True, check=False)

    assert done.returncode == 0, done.stdout + done.stderr


def scrape_manager(state: ClusterState | None = None, log: LogMetrics = LOG) -> Scrape:
    status = LogStatus(leader="10.86.0.1:7445", is_leader=True, term=3)
    return metrics.manager_metrics(log, status, state or a_state(), version="0.2.0", locked=False)


async def scrape_worker(agent: Agent, runtime: FakeRuntime) -> list[Scrape]:
    """Scrapes a worker and a healthy manager for 21 minutes."""
    usages = UsageCollector(runtime, running=agent.executor.running, tasks=lambda: [TASK], now=now)
    scrapes: list[Scrape] = []
    for _ in range(21):
        found = task_metrics.of_tasks(await usages.of_tasks(), [TASK], agent.executor.progress())
        scrapes.append((*found, *scrape_manager()))
        await asyncio.sleep(60)
    return scrapes


def test_a_dead_follower_in_a_quiet_cluster(tmp_path: Path) -> None:
    members = (replace(LOG.members[0], silent_for=timedelta(minutes=n)) for n in range(5))
    scrapes = [scrape_manager(log=replace(LOG, members=(member,))) for member in members]

    assert_firing(tmp_path, scrapes, NOON, {1: [], 4: ["WarrenManagerDown"]})


@in_virtual_time
async def test_a_main_process_that_is_killed_before_the_first_scrape(tmp_path: Path) -> None:
    runtime = FakeRuntime(now=now)
    async with an_agent(tmp_path, runtime, [TASK]) as agent:
        runtime.exit(TASK.id, 137, message="OOMKilled")
        await asyncio.sleep(10)
    async with an_agent(tmp_path, runtime, [TASK]) as agent:
        scrapes = await scrape_worker(agent, runtime)

    assert_firing(tmp_path, scrapes, START, {1: ["WarrenTaskOutOfMemory"], 20: []})


@in_virtual_time
async def test_a_task_that_exits_immediately(tmp_path: Path) -> None:
    runtime = FakeRuntime(now=now)
    runtime.programs[(TASK.template.image,)] = Program(exit_code=1)
    async with an_agent(tmp_path, runtime, [TASK]) as agent:
        scrapes = await scrape_worker(agent, runtime)

    assert_firing(tmp_path, scrapes, START, {0: [], 20: ["WarrenTaskRestarts"]})


@pytest.mark.parametrize(
    ("state", "alerts"), [(TaskState.RESTARTING, ["WarrenServiceShort"]), (TaskState.RUNNING, [])]
)
def test_a_global_service(tmp_path: Path, state: TaskState, alerts: list[str]) -> None:
    cluster = a_state(
        nodes=[builders.a_node("w1")],
        services=[builders.a_service(mode=ServiceMode.GLOBAL)],
        tasks=[builders.a_task(1, "w1", state=state)],
    )

    assert_firing(tmp_path, [scrape_manager(cluster)] * 12, NOON, {11: alerts})


def test_a_job_until_it_succeeds_again(tmp_path: Path) -> None:
    results = (RunState.FAILED, RunState.RUNNING, RunState.SUCCEEDED)
    runs = [builders.a_run(number, state=state) for number, state in enumerate(results, 1)]
    scrapes = [scrape_manager(a_state(services=[builders.a_job(runs=runs[:n])])) for n in (2, 3)]

    assert_firing(tmp_path, scrapes, NOON, {0: ["WarrenJobFailed"], 1: []})


@pytest.mark.parametrize(("days", "days_left"), [(1, 0.25), (6, 1.5), (90, 14)])
def test_a_certificate_by_its_lifetime(tmp_path: Path, days: int, days_left: float) -> None:
    facts = builders.certificate_facts(days)
    state = a_state(certificates=[builders.a_certificate(facts=facts)])
    start = facts.not_after - timedelta(days=days_left, minutes=70)

    firing = {69: [], 80: ["WarrenCertificateExpires"]}
    assert_firing(tmp_path, [scrape_manager(state)] * 81, start, firing)
