"""Tests jobs on real hosts: run by a playbook, as rollout hooks, and on a schedule."""

import json
import subprocess
import uuid
from collections.abc import Callable, Iterator
from datetime import timedelta
from typing import Any

import pytest
from warren.client.client import Client, connect
from warren.client.waits import wait_service_gone
from warren.model.jobs import JobPolicy, RunState
from warren.model.services import ServiceMode, ServiceSpec

from tests.harness.commands import run
from tests.harness.shared import FLEET, REGISTRY
from tests.harness.waiting import wait_until

IMAGE = f"{REGISTRY}/hello"
FAILS = ["busybox", "sh", "-c", "echo KeyError: DATABASE_URL >&2; exit 3"]
Playbook = Callable[..., subprocess.CompletedProcess[str]]


@pytest.fixture(scope="module", autouse=True)
def clock() -> Iterator[str]:
    """Yields a job that runs every minute. It is created first, and the last test checks its
    runs.
    """
    name = f"clock-{uuid.uuid4().hex[:6]}"
    policy = JobPolicy(schedule="* * * * *", time_zone="Europe/Berlin")
    spec = ServiceSpec(
        name=name, image=f"{IMAGE}:1", mode=ServiceMode.JOB, command=("busybox", "true"), job=policy
    )
    with connect(context=FLEET) as client:
        client.apply_service(spec, ("name", "image", "mode", "command", "job"))
        yield name
        remove(client, name)


@pytest.fixture
def names(client: Client) -> Iterator[tuple[str, str, str]]:
    """Yields names for a service, a successful job and a failing job, and removes them
    afterwards.
    """
    suffix = uuid.uuid4().hex[:6]
    names = (f"shop-{suffix}", f"migrate-{suffix}", f"broken-{suffix}")
    yield names
    remove(client, *names)


def remove(client: Client, *names: str) -> None:
    there = {view.service.spec.name for view in client.list_services()} & set(names)
    for name in there:
        client.delete_service(name)
    for name in there:
        wait_service_gone(client, name, timeout=timedelta(seconds=60))


def deploy(playbook: Playbook, *services: dict[str, Any]) -> subprocess.CompletedProcess[str]:
    return playbook("deploy-service.yml", "-e", json.dumps({"services": services}))


def test_a_job_runs_on_demand_and_as_a_hook_and_a_failed_hook_rolls_back(
    playbook: Playbook, client: Client, names: tuple[str, str, str]
) -> None:
    shop, migrate, broken = names
    tells = ["busybox", "sh", "-c", "echo schema $TO of $VERSION"]
    job = {"image": f"{IMAGE}:1", "mode": "job", "job": {"backoff_limit": 0}}
    jobs = (
        {**job, "name": migrate, "command": tells},
        {**job, "name": broken, "command": FAILS},
    )
    service = {"name": shop, "image": f"{IMAGE}:1", "replicas": 2, "resolve": True}
    quick = {"monitor": "0s", "parallelism": 2}

    deployed = deploy(playbook, *jobs, {**service, "update": quick})
    ran = playbook("run-job.yml", "-e", f"job_name={migrate}", "-e", '{"run_env": {"TO": 7}}')
    failed = playbook("run-job.yml", "-e", f"job_name={broken}")
    around = {**quick, "before": {"job": migrate}, "after": {"job": migrate}}
    updated = deploy(playbook, {**service, "image": f"{IMAGE}:2", "update": around})
    stopped = deploy(playbook, {**service, "update": {**quick, "before": {"job": broken}}})

    assert deployed.returncode == 0, deployed.stdout
    assert ran.returncode == 0, ran.stdout
    assert "schema 7 of 1" in ran.stdout
    assert failed.returncode != 0
    assert "exit_code: 3" in failed.stdout
    assert "KeyError: DATABASE_URL" in failed.stdout
    assert updated.returncode == 0, updated.stdout
    runs = [(each.run.state, each.run.started_by) for each in client.list_runs(migrate)]
    rollout = f"rollout {client.get_history(shop).rollouts[1].id}"
    assert sorted(by for _, by in runs) == ["operator", rollout, rollout]
    assert {state for state, _ in runs} == {RunState.SUCCEEDED}
    assert f"{shop}: rolled back to revision 2: run 2 of job {broken} failed" in stopped.stdout
    inspect = ("skopeo", "inspect", "--tls-verify=false", "--format={{.Digest}}")
    digest = run(*inspect, f"docker://{IMAGE}:2").stdout.strip()
    assert client.get_service(shop).service.spec.image == f"{IMAGE}:2@{digest}"


def test_a_job_runs_on_its_schedule(client: Client, clock: str) -> None:
    def ran() -> bool:
        return any(each.run.state is RunState.SUCCEEDED for each in client.list_runs(clock))

    wait_until(ran, seconds=75)
    assert {each.run.started_by for each in client.list_runs(clock)} == {""}
