"""Tests the first example of docs/networking/service-mesh.md, with callees on Debian 12 and 13."""

import json
import subprocess
from datetime import timedelta

import pytest
import yaml
from warren.client.client import connect
from warren.model.manifest import parse_service

from tests.harness.commands import run
from tests.harness.documented import services_in
from tests.harness.shared import FLEET
from tests.harness.waiting import wait_until
from tests.hosts.support import service_mesh
from tests.hosts.support.tasks import run_in_task
from tests.hosts.support.volumes import remove_service

URL = "http://mesh-api:8080/"


def warren(*arguments: str) -> str:
    return run("warren", "--context", FLEET, *arguments).stdout


@pytest.fixture(scope="module")
def guide(tmp_path_factory):
    """Deploys `mesh-api` on w1 and w2, and `mesh-web`. Yields the path of their manifest."""
    api, web, *_ = services_in("networking/service-mesh.md")
    quick = {"image": service_mesh.image(), "update": {"monitor": "0s"}, "drain_delay": "0s"}
    # Managers are workers too, and other tests change the load of the nodes.
    placement = {"constraints": [f"node.name != m{each}" for each in "123"], "max_per_node": 1}
    api |= quick | {"replicas": 2, "placement": placement}
    path = tmp_path_factory.mktemp("guide") / "services.yml"
    path.write_text(yaml.safe_dump({"services": [api, web | quick]}))
    try:
        warren("apply", "-f", str(path))
        yield str(path)
    finally:
        with connect(context=FLEET) as client:
            for name in ("mesh-web", "mesh-api"):
                remove_service(client, name)


def test_each_callee_gets_requests_of_one_connection_with_the_callers_name(client, guide):
    report = service_mesh.call(client, "mesh-web.1", URL, "--header=Warren-Caller: db", count=20)

    assert sorted(client.get_service("mesh-api").node_names) == ["w1", "w2"]
    assert (report["failed"], report["callers"]) == (0, {"mesh-web": 20})
    assert sorted(report["tasks"]) == ["mesh-api.1", "mesh-api.2"]


def test_service_traffic_counts_the_requests_that_were_sent(client, guide):
    (before,) = client.measure_traffic(["mesh-web"], window=timedelta(milliseconds=100)).pairs
    service_mesh.call(client, "mesh-web.1", URL, count=7)

    (pair,) = json.loads(warren("service", "traffic", "mesh-web", "--window=100ms", "-o", "json"))

    assert (pair["security"], pair["total_calls"] - before.stats.total_calls) == ("mtls", 7)


def test_applying_the_example_again_changes_nothing(guide):
    again = json.loads(warren("apply", "-f", guide, "--dry-run", "-o", "json"))

    assert [each["changed"] for each in again] == [False, False]


def test_the_proxy_has_a_log_and_is_closed_to_commands_and_to_its_task(client, guide):
    assert "ALERT" not in warren("logs", "--container", "proxy", "mesh-web")
    with pytest.raises(subprocess.CalledProcessError) as refused:
        warren("exec", "-n", "--container", "proxy", "mesh-web", "--", "true")
    assert "cannot use the proxy of mesh-web" in refused.value.stderr
    visible = run_in_task(client, "mesh-web", "cat /proc/self/mounts /proc/[0-9]*/comm")
    assert ("python3" in visible, "haproxy" in visible, "/run/warren" in visible) == (
        True,
        False,
        False,
    )


def test_strict_mode_closes_the_port_itself_without_a_rollout(client, guide):
    task = service_mesh.ready_tasks(client, "mesh-api")[0]

    def reaches_port():
        command = f"nc -w 1 {task.status.address} 8080 -e true && echo connected"
        return run_in_task(client, "mesh-web", command) == "connected"

    assert reaches_port()
    client.apply_service(*parse_service({"name": "mesh-api", "mtls": "strict"}, partial=True))

    wait_until(lambda: not reaches_port(), seconds=10)
    assert service_mesh.call(client, "mesh-web.1", URL, "--new", count=4)["failed"] == 0
    assert service_mesh.ready_tasks(client, "mesh-api")[0].id == task.id
    warren("service", "update", "mesh-api", "--mtls", "permissive", "--detach")
