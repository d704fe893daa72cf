"""Tests computing usage rates from two measurements."""

from warren.reports import usage_reports

from tests.modules.usages import AFTER, BEFORE, MIB


def test_a_task_reports_its_usage_between_measurements() -> None:
    web, db = usage_reports.tasks(BEFORE, AFTER)

    assert web == {
        "name": "web.1",
        "id": "web-1-abcde",
        "service": "web",
        "node": "m1",
        "cpu_percent": 12.5,
        "cpu_seconds": 5.25,
        "cpu_throttled_seconds": 0.0,
        "memory_bytes": 3 * MIB,
        "memory_limit_bytes": 64 * MIB,
        "received_bytes_per_second": 2 * MIB,
        "sent_bytes_per_second": 0,
        "received_bytes": 1000 + 4 * MIB,
        "sent_bytes": 50,
        "processes": 4,
        "restarts": 1,
        "oom_kills": 0,
    }
    assert (db["cpu_percent"], db["sent_bytes_per_second"]) == (None, None)


def test_a_task_whose_counters_were_reset_has_no_rate() -> None:
    """The task's container was restarted, which reset its counters."""
    web = usage_reports.tasks(AFTER, BEFORE)[0]

    assert web["cpu_percent"] is None


def test_tasks_are_added_up_by_service() -> None:
    web, db = usage_reports.services(usage_reports.tasks(BEFORE, AFTER))

    assert (web["name"], web["tasks"], web["cpu_percent"], web["memory_bytes"]) == (
        *("web", 1, 12.5),
        3 * MIB,
    )
    assert (db["name"], db["cpu_percent"]) == ("db", 0)


def test_a_node_reports_its_total_usage() -> None:
    m1, m2 = usage_reports.nodes(BEFORE, AFTER)

    assert m1 == {
        "name": "m1",
        "tasks": 2,
        "cpu_percent": 50.0,
        "memory_bytes": MIB,
        "received_bytes_per_second": 2 * MIB,
        "sent_bytes_per_second": 0,
        "processes": 11,
        "restarts": 1,
        "oom_kills": 0,
        "cpus": 2,
        "memory_total_bytes": 4 * MIB,
        "trouble": "",
    }
    assert (m2["trouble"], m2["tasks"], m2["cpu_percent"]) == (
        "the node is not connected",
        None,
        None,
    )
