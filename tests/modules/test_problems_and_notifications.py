"""Tests warren_problems_info, and the notification settings of warren_cluster."""

from warren.model.tasks import TaskState
from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task


def test_problems_fail_the_task_only_on_request(call: Call, manager: InMemoryManager) -> None:
    manager.put(a_spec("web"))
    manager.change_task("web.1", state=TaskState.RESTARTING, failures=1, exit_code=1)

    listed, gate = call(
        task("warren_problems_info", {}), task("warren_problems_info", {"fail_on": "critical"})
    ).results

    assert (listed["failed"], gate["failed"]) == (False, True)
    assert [each["name"] for each in listed["problems"]] == ["web"]
    assert gate["problems"] == listed["problems"]
    assert gate["msg"].startswith("service web: web.1 on m1 failed once")


def test_a_channel_is_added_once_and_not_in_check_mode(call: Call) -> None:
    wanted = {"notifications": {"channels": [{"secret": "chat", "severity": "critical"}]}}

    results = call(
        task("warren_secret", {"name": "chat", "value": "json://127.0.0.1:9"}),
        task("warren_cluster", wanted, check=True),
        task("warren_cluster", wanted),
        task("warren_cluster", wanted),
    ).results

    assert [each["changed"] for each in results] == [True, True, True, False]
    assert [each["receives"] for each in results[-1]["cluster"]["receivers"]] == ["critical"]
