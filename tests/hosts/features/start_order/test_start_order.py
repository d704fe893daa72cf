"""Runs the example of docs/tasks/start-order.md on real hosts."""

import json
from datetime import timedelta

import pytest
import yaml
from warren.client.waits import wait_service, wait_service_gone

from tests.harness.commands import run
from tests.harness.documented import blocks_in
from tests.harness.shared import FLEET, REGISTRY
from tests.harness.waiting import wait_until
from tests.hosts.support.tasks import run_in_task

MINUTE = timedelta(minutes=1)
SCRIPTS = {
    "orders-db": "until [ -e /dev/shm/go ]; do busybox sleep 0.2; done; "
    "exec busybox nc -ll -p 5432 -e busybox echo ok",
    "orders-migrate": "busybox nc orders-db 5432 < /dev/null",
    "orders": "exec busybox sleep 9999",
}


@pytest.fixture
def manifest(client, tmp_path):
    """Yields the guide's declaration with test programs. The database listens on request."""
    declaration = yaml.safe_load(blocks_in("tasks/start-order.md")[0])
    for name, service in declaration["services"].items():
        service["image"] = f"{REGISTRY}/hello:1"
        service["command"] = ["busybox", "sh", "-c", SCRIPTS[name]]
        service |= {"stop_grace_period": "0s", "drain_delay": "0s"}
    declaration["services"]["orders-db"]["health"]["start_period"] = "5m"
    path = tmp_path / "orders.yml"
    path.write_text(yaml.safe_dump(declaration))
    yield str(path)
    for name in SCRIPTS:
        client.delete_service(name)
    for name in SCRIPTS:
        wait_service_gone(client, name, timeout=MINUTE)


def test_the_application_starts_after_the_database_and_the_migration(client, manifest):
    apply = ("warren", "--context", FLEET, "apply", "-f", manifest)
    planned = run(*apply, "--dry-run").stdout
    assert "wait for orders-migrate to complete (a run starts)" in planned

    run(*apply, "--detach")
    blocked = "waiting for orders-db to be healthy: orders-db.1 fails its health check"
    wait_until(lambda: blocked in client.get_service("orders").status.reason, seconds=60)
    assert [task.node_id for task in client.get_service("orders-migrate").tasks] == [""]

    run_in_task(client, "orders-db", "busybox touch /dev/shm/go")
    (task,) = wait_service(client, "orders", timeout=MINUTE, stable_for=timedelta()).tasks

    (migration,) = client.get_service("orders-migrate").service.runs
    assert (migration.exit_code, migration.started_by) == (0, "service orders")
    assert migration.ended_at <= task.status.since
    again = json.loads(run(*apply, "--dry-run", "-o", "json").stdout)
    assert [each["changed"] for each in again] == [False] * 3
