"""Tests the exposure diff in the results of modules, and the option `fail_on_exposure`."""

import json

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task

CRON = {"name": "cron", "image": "cron:1", "user": "root"}
LINE = "cron now runs as root"
REFUSED = f"the change is refused because it adds exposure: {LINE}"
GATE = {"fail_on_exposure": True}


def test_a_result_has_the_lines_in_check_mode_and_in_a_real_run(call: Call) -> None:
    checked, real, again = call(
        task("warren_service", CRON, check=True),
        task("warren_service", CRON),
        task("warren_service", CRON | GATE),
    ).results

    assert (checked["exposure"], real["exposure"]) == ([LINE], [LINE])
    assert checked["diff"]["prepared"].endswith(f"\nexposure: {LINE}\n")
    assert (again["changed"], again["failed"], "exposure" in again) == (False, False, False)


def test_the_gate_fails_check_mode_with_the_plan_and_refuses_a_real_run(
    call: Call, manager: InMemoryManager
) -> None:
    options = {"services": [CRON | {"env": {"TOKEN": "hunter2"}}], **GATE}

    checked, real = call(
        task("warren_apply", options, check=True), task("warren_apply", options)
    ).results

    for each in (checked, real):
        assert (each["failed"], each["error"], each["msg"]) == (True, "FailedPrecondition", REFUSED)
    assert checked["summary"] == ["cron: would be created", f"exposure: {LINE}"]
    assert "hunter2" not in json.dumps({**checked, "invocation": None})
    assert (real.get("changed", False), manager.state.services) == (False, {})


def test_check_mode_has_the_line_for_a_secret_that_an_earlier_task_creates(call: Call) -> None:
    service = {"name": "web", "image": "web:1", "secrets": [{"name": "key"}]}

    result = call(task("warren_service", service, check=True)).result

    assert result["exposure"] == ["web can now read secret key"]


def test_the_playbook_shows_the_lines_and_has_a_variable_for_the_gate(
    playbook: Play, manager: InMemoryManager
) -> None:
    words = ("deploy-service.yml", "-e", json.dumps({"service": CRON}))
    gate = ("-e", "warren_fail_on_exposure=true")

    shown, checked = (playbook(*words, "--check", "--diff", *more) for more in ((), gate))
    real = playbook(*words, *gate)

    assert (shown.code, checked.code, real.code, manager.state.services) == (0, 2, 2, {})
    assert f"\nexposure: {LINE}\n" in shown.output
    assert (REFUSED in checked.output, REFUSED in real.output) == (True, True)


def test_the_variable_leaves_the_fail_on_of_other_modules_alone(play: Play) -> None:
    checks = ("warren_problems_info", "warren_outage_plan")

    done = play(*(task(each, {}) | {"vars": {"warren_fail_on_exposure": True}} for each in checks))

    assert (done.code, [each["failed"] for each in done.results]) == (0, [False, False])
