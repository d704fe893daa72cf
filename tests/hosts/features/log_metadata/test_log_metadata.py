"""Checks the metadata of docs/monitor/log-shipping.md on a real host."""

import json
import re
from datetime import timedelta

import pytest
from warren.client.waits import wait_service, wait_service_gone

from tests.harness.commands import run
from tests.harness.documented import DOCS
from tests.harness.shared import FLEET, REGISTRY, on_host
from tests.harness.waiting import wait_until

MINUTE = timedelta(minutes=1)
WARREN = ("warren", "--context", FLEET)


@pytest.fixture
def task(client):
    run(
        *(*WARREN, "service", "create", "labeled", f"{REGISTRY}/hello:1", "--detach"),
        *("--label", "team=checkout", "--env", "TOKEN=hunter2"),
        *("--constraint", "node.name == w2", "--stop-grace-period", "0s"),
    )
    (found,) = wait_service(client, "labeled", timeout=MINUTE, stable_for=timedelta()).tasks
    yield found
    client.delete_service("labeled")
    wait_service_gone(client, "labeled", timeout=MINUTE)
    wait_until(lambda: found.id not in on_host("w2", "ls /var/log/warren/tasks"), seconds=30)


def test_the_metadata_follows_the_labels_without_a_restart(client, task):
    def read():
        return on_host("w2", f"cat /var/log/warren/tasks/{task.id}/metadata.json")

    documented = re.search(
        r"```json\n(.*?)```", (DOCS / "monitor/log-shipping.md").read_text(), re.DOTALL
    )
    text = read()
    metadata = json.loads(text)
    assert list(metadata) == list(json.loads(documented[1]))
    assert [metadata[key] for key in ("service", "task", "task_id", "node", "labels")] == [
        *("labeled", "labeled.1", task.id, "w2"),
        {"team": "checkout"},
    ]
    assert "hunter2" not in text

    run(*WARREN, "service", "update", "labeled", "--label", "team=search", "--detach")

    wait_until(lambda: json.loads(read())["labels"] == {"team": "search"}, seconds=30)
    assert [each.id for each in client.get_service("labeled").tasks] == [task.id]
