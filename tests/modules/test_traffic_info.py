"""Tests warren_traffic_info."""

from warren.testing.builders import a_spec

from tests.harness.documented import tasks_in
from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.calls import deploy_pairs
from tests.modules.conftest import Call, Play, task


def test_the_pairs_of_a_service_are_returned(call: Call, manager: InMemoryManager) -> None:
    deploy_pairs(manager)

    found = call(task("warren_traffic_info", {"services": ["web"], "window": "10s"})).result

    assert (found["changed"], found["window_seconds"], found["problems"]) == (False, 10, [])
    assert found["pairs"] == [
        {
            "caller": "web",
            "callee": "api",
            "port": 8080,
            "protocol": "http",
            "security": "mtls",
            "measured": True,
            "calls_per_second": 150.0,
            "success_percent": 99.66,
            "retries_per_second": 1.5,
            "p50_ms": 2.0,
            "p95_ms": 4.89,
            "p99_ms": 8.5,
            "active": 3,
            "total_calls": 9000,
            "total_failures": 4,
            "total_retries": 12,
            "reporting_tasks": 1,
            "ejected": ["api.1"],
            "message": "",
        }
    ]


def test_the_guides_task_fails_for_plaintext_calls(play: Play, manager: InMemoryManager) -> None:
    deploy_pairs(manager)
    (guide,) = tasks_in("networking/traffic-between-services.md")
    # The fixture registers the result under its own name.
    documented = guide | {"failed_when": guide["failed_when"].replace("traffic.", "result_0.")}
    assert not play(documented).result["failed"]

    manager.put(a_spec("cache", allow_from=("web",)))

    assert play(documented).result["failed"]
