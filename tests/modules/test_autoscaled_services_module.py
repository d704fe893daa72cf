"""Tests autoscaled services through the modules, with a real manager."""

from tests.modules.conftest import task

POLICY = {"max": 6, "cpu_percent": 60}
WEB = {"name": "web", "image": "web:1", "resources": {"limits": {"cpus": 1}}}


def test_a_task_stays_ok_with_a_count_above_min_and_can_end_autoscaling(call):
    service = {**WEB, "replicas": 2, "autoscale": POLICY}

    _, _, again, drift, info, ended = call(
        task("warren_service", {**WEB, "autoscale": {**POLICY, "min": 4}}),
        task("warren_service", service),
        task("warren_service", service),
        task("warren_apply", {"services": [service]}, check=True),
        task("warren_service_info", {"name": "web"}),
        task("warren_service", {"name": "web", "autoscale": {}}),
    ).results

    assert (again["changed"], again["service"]["replicas"], drift["drift"]) == (False, 4, [])
    assert info["services"][0]["service"]["status"]["autoscale"]["problem"] == ""
    assert (ended["service"]["autoscale"], ended["service"]["replicas"]) == (None, 4)
