"""Tests `depends_on` and secret variables through the modules, with a real manager."""

import json

from tests.modules.conftest import task

PASSWORD = "hunter2-hunter2"
SERVICES = {
    "app": {"image": "app:1", "depends_on": {"migrate": "service_completed_successfully"}},
    "migrate": {"image": "app:1", "mode": "job", "depends_on": ["db"]},
    "db": {"image": "db:1"},
}


def test_check_mode_shows_the_waits_and_the_run_whatever_the_order_in_the_file(call):
    result = call(task("warren_apply", {"services": SERVICES}, check=True, diff=True)).result

    text = json.dumps(result["diff"])
    assert "wait for migrate to complete (a run starts)" in text
    assert "a run starts, because app depends on migrate" in text
    assert "no run starts now" not in text
    assert "pending" not in text


def test_the_forms_of_depends_on_are_the_same_service(call):
    forms = ["db"], {"db": None}, [{"service": "db", "condition": "Service-Started"}]
    service = {"name": "app", "image": "app:1", "wait": False}

    results = call(*(task("warren_service", {**service, "depends_on": f}) for f in forms)).results

    assert [each["changed"] for each in results] == [True, False, False]


def test_a_dependency_that_never_comes_fails_the_task_with_the_reason(call):
    service = {"name": "app", "image": "app:1", "depends_on": ["db"], "wait_timeout": 1}

    result = call(task("warren_service", service)).result

    assert result["failed"]
    assert "waiting for db to start: there is no such service" in result["msg"]


def test_a_secret_variable_is_in_no_result_and_must_stay_text(call):
    secrets = [{"name": "db", "env": "PASSWORD"}]
    service = {"name": "app", "image": "app:1", "secrets": secrets}

    _, deployed = call(
        task("warren_secret", {"name": "db", "value": PASSWORD}),
        task("warren_service", service, diff=True),
    ).results
    twice = call(task("warren_service", {**service, "env": {"PASSWORD": "x"}})).result
    binary = call(task("warren_secret", {"name": "db", "value": "one\0two"})).result

    assert deployed["changed"]
    assert PASSWORD not in json.dumps(deployed)
    assert twice["msg"] == "app.secrets[0].env: PASSWORD is already set by env"
    assert binary["msg"] == (
        "db.value: contains a NUL byte, so it cannot be the value of PASSWORD; mount it as a file "
        "in service app"
    )
