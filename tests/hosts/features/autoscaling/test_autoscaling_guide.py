"""Runs the example of docs/tasks/autoscaling.md under a load through the ingress."""

import json

import yaml

from tests.harness import documented
from tests.harness.commands import changed_hosts, run
from tests.harness.shared import FLEET
from tests.harness.waiting import wait_until
from tests.hosts.support.autoscaling import a_routed_service, deployed, replicas_of, requests_to


def test_requests_add_tasks_and_the_playbook_stays_ok(client, addresses, playbook, tmp_path):
    (example,) = documented.services_in("tasks/autoscaling.md")
    service = {**example, **a_routed_service("shop")}
    name, path = service["name"], tmp_path / "shop.yml"
    path.write_text(yaml.safe_dump({"service": service}))

    with deployed(client, service):
        before = client.get_service(name).service
        with requests_to([addresses["m1"], addresses["w2"]], name, per_second=35):
            wait_until(lambda: replicas_of(client, name) > 2, seconds=60)
        played = playbook("deploy-service.yml", "-e", f"@{path}")
        shown = run("warren", "--context", FLEET, "service", "inspect", name, "-ojson").stdout
        events = run("warren", "--context", FLEET, "events", "--service", name).stdout

    assert played.returncode == 0, played.stdout
    assert changed_hosts(played.stdout) == {"localhost": 0}
    found = json.loads(shown)
    assert (before.spec.replicas, found["version"]) == (2, before.version)
    assert found["replicas"] == found["status"]["autoscale"]["last_step"]["to_replicas"] > 2
    assert f"{name} was scaled from 2 to " in events
    assert "requests_per_second is" in events
