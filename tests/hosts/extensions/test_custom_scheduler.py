"""Tests the example custom scheduler: its ranking steers tasks, and nothing waits for it."""

import os
import re
import subprocess
import sys
from dataclasses import replace
from datetime import timedelta

import pytest
import yaml
from warren.client.readiness.node_readiness import wait_ready
from warren.model.errors import DeadlineExceeded, Unavailable
from warren.model.services import ServiceSpec

from tests.harness import ROOT
from tests.harness.shared import FLEET, REGISTRY, on_host
from tests.harness.waiting import wait_until

EXAMPLE = (sys.executable, str(ROOT / "examples/schedulers/cheap_power.py"))
RANKING, SERVICE = "cheap-power", "steered"
LABELS = {
    "w2": {"price": "5"},
    "m3": {"price": "10"},
    "m2": {"price": "20"},
    "w1": {"price": "1", "power": "battery"},
}
"""Without a ranking, m1 would come first by its name."""
MANIFEST = {
    "name": SERVICE,
    "image": f"{REGISTRY}/hello:1",
    "replicas": 2,
    "placement": {"ranking": RANKING},
}


@pytest.fixture
def labeled(client):
    before = {name: client.get_node(name).node.spec for name in LABELS}
    for name, spec in before.items():
        client.apply_node(name, replace(spec, labels={**spec.labels, **LABELS[name]}), ("labels",))
    yield
    client.delete_service(SERVICE)
    client.delete_ranking(RANKING)
    for name, spec in before.items():
        client.apply_node(name, spec, ("labels",))
    wait_until(
        lambda: SERVICE not in [v.service.spec.name for v in client.list_services()], seconds=60
    )


def running_on(client):
    """Returns the sorted nodes of the running tasks, or None during an election."""
    try:
        view = client.get_service(SERVICE)
    except (Unavailable, DeadlineExceeded):
        return None
    pairs = zip(view.tasks, view.node_names, strict=True)
    return sorted(node for task, node in pairs if task.wanted and task.ready)


@pytest.mark.usefixtures("labeled")
def test_tasks_follow_the_ranking_as_planned_and_outlive_its_writer(
    client, fleet, playbook, tmp_path
):
    (tmp_path / "service.yml").write_text(yaml.safe_dump({"service": MANIFEST}))
    deploy = ("deploy-service.yml", "-e", f"@{tmp_path / 'service.yml'}")
    environment = {**os.environ, "WARREN_CONTEXT": FLEET}
    writer = subprocess.Popen(EXAMPLE, env=environment)
    try:
        wait_until(lambda: RANKING in [v.spec.name for v in client.list_rankings()], seconds=30)
        checked = playbook(*deploy, "--check", "--diff")
        deployed = playbook(*deploy)
    finally:
        writer.kill()
        writer.wait()

    assert (checked.returncode, deployed.returncode) == (0, 0), checked.stdout + deployed.stdout
    assert f"placement follows ranking {RANKING}, written " in checked.stdout
    planned = dict(re.findall(r"slot (\d)  \+task on (\w+)", checked.stdout))
    assert planned == {"1": "w2", "2": "m3"}
    assert running_on(client) == ["m3", "w2"]

    # The replacement must be placed before the ranking expires, however slow this machine is.
    last = client.get_ranking(RANKING).spec
    client.apply_ranking(replace(last, valid=timedelta(minutes=10)))
    fleet("kill", "w2")
    try:
        seconds = wait_until(lambda: running_on(client) == ["m2", "m3"], seconds=90)
        print(f"the task of the lost node was replaced after {seconds:.1f} s")
    finally:
        fleet("start", "w2")
        wait_ready(client, "w2", timeout=timedelta(seconds=120), conditions=True)

    # A new leader expires the ranking, and new tasks are then placed without it.
    client.apply_ranking(replace(last, valid=timedelta(seconds=5)))
    on_host(client.get_cluster().leader, "systemctl restart warren-manager")
    wait_until(lambda: running_on(client) and client.get_ranking(RANKING).expired, seconds=60)
    kept = running_on(client)
    client.apply_service(ServiceSpec(name=SERVICE, image="", replicas=5), ("replicas",))
    wait_until(lambda: running_on(client) == ["m1", "m2", "m3", "w1", "w2"], seconds=60)

    assert kept == ["m2", "m3"]
    warning = f"ranking {RANKING} has expired, so new tasks are placed without it"
    assert warning in client.get_service(SERVICE).status.warnings
