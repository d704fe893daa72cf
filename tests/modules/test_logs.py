"""Tests warren_logs."""

from datetime import UTC, datetime

import pytest
from warren.api import warren_pb2
from warren.model.services import ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task


@pytest.fixture(autouse=True)
def lines(manager: InMemoryManager) -> None:
    """Provides log lines for web.1 and db.2."""
    manager.put(ServiceSpec(name="web", image="web:1"))
    manager.put(ServiceSpec(name="db", image="db:1", replicas=2))
    written = (("web.1", 1, b"one"), ("db.2", 2, b"two\xff"), ("web.1", 3, b"three"))
    for task_id, minute, text in written:
        line = warren_pb2.LogLine(task_id=task_id, line=text, stderr=minute == 3)
        line.time.FromDatetime(datetime(2026, 6, 1, 12, minute, tzinfo=UTC))
        manager.hosts.log_lines.append(line)


def test_lines_of_several_services_come_in_order_of_time(call: Call) -> None:
    result = call(task("warren_logs", {"services": ["web", "db"]}, check_mode=True)).result

    assert (result["changed"], [each["line"] for each in result["lines"]]) == (
        False,
        ["one", "two\ufffd", "three"],
    )
    assert result["lines"][2] == {
        "at": "2026-06-01T12:03:00.000Z",
        "task": "web.1",
        "id": "web-1-00001",
        "revision": 1,
        "stream": "stderr",
        "line": "three",
    }


def test_lines_are_filtered_by_time_and_count(call: Call) -> None:
    period = {"since": "2026-06-01T12:02", "until": "2026-06-01T12:02:30"}

    later, last = call(
        task("warren_logs", {"tasks": ["db.2"], **period}),
        task("warren_logs", {"services": ["web"], "tail": 1}),
    ).results

    assert [each["task"] for each in later["lines"]] == ["db.2"]
    assert [each["line"] for each in last["lines"]] == ["three"]


@pytest.mark.parametrize(
    ("options", "path", "message"),
    [
        ({}, "services", "services: specify at least one service or task"),
        ({"services": ["web"], "tail": -1}, "tail", "tail: must not be negative"),
        ({"services": ["web"], "since": "noon"}, "since", "since: 'noon' is neither a duration"),
        ({"services": ["none"]}, "", "service none not found"),
        ({"tasks": ["none.1"]}, "", "no service or task named none.1"),
    ],
)
def test_read_errors_are_reported(
    call: Call, options: dict[str, object], path: str, message: str
) -> None:
    result = call(task("warren_logs", options)).result

    assert (result["failed"], result["path"]) == (True, path)
    assert message in result["msg"]
