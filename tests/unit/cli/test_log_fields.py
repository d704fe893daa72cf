"""Tests that a manager's JSON lines about writes name the service and the task."""

import json
import logging

from warren.daemon_log import JsonFormatter

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run


def test_a_write_is_logged_with_its_service_and_task(
    warren: Run, manager: InMemoryManager, caplog
) -> None:
    caplog.set_level(logging.INFO, "warren.manager.api.writes")

    warren("service", "create", "my-web-2", "web:1")
    (task,) = manager.state.tasks_of("my-web-2")
    warren("task", "stop", task.id)
    warren("volume", "create", "data")
    warren("service", "rm", "my-web-2")

    written = (each for each in caplog.records if each.name == "warren.manager.api.writes")
    lines = [json.loads(JsonFormatter("manager m1").format(each)) for each in written]
    assert [(line.get("service"), line.get("task")) for line in lines] == [
        ("my-web-2", None),
        ("my-web-2", task.id),
        (None, None),
        ("my-web-2", None),
    ]
