"""Tests that module results, playbook summaries and recaps describe what has happened."""

from pathlib import Path
from typing import Any

import pytest
from warren.model.rollouts import RolloutState, Strategy
from warren.model.services import RestartCondition, RestartPolicy, ServiceSpec
from warren.model.tasks import TaskState

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task
from tests.modules.test_playbooks import changed
from tests.modules.test_rollout_playbooks import AT_ONCE, manifest, rollout, shop, variables

MANUAL = {"strategy": "canary", "steps": [{"weight": 50, "manual": True}], "monitor": "0s"}


def compose_file(directory: Path, web: str, db: str = "db:1") -> str:
    quick = "x-warren: {update: {monitor: 0s}}"
    services = f"db: {{image: '{db}', {quick}}}, web: {{image: '{web}', {quick}}}"
    (directory / "compose.yaml").write_text(f"name: shop\nservices: {{{services}}}")
    return str(directory / "compose.yaml")


def following(value: str, **more: Any) -> dict[str, Any]:
    service = {"name": "web", "image": "web:1", "secrets": [{"name": "db"}], **more}
    return {"services": [service], "secrets": [{"name": "db", "value": value}], "wait": False}


def test_a_compose_file_starts_an_exited_service(
    call: Call, manager: InMemoryManager, tmp_path: Path
) -> None:
    options = {"compose": [compose_file(tmp_path, "web:1")], "wait": False}
    call(task("warren_apply", options))
    manager.wait_until(lambda state: all(each.ready for each in state.tasks.values()))
    manager.change_task("shop-web.1", state=TaskState.COMPLETE, exit_code=0)

    planned, started, again = call(
        task("warren_apply", options, check=True),
        task("warren_apply", options),
        task("warren_apply", options),
    ).results

    assert [each["changed"] for each in (planned, started, again)] == [True, True, False]
    assert planned["summary"] == ["shop-db: would not change", "shop-web: would change (state)"]


def test_an_exited_service_is_restarted(call: Call, manager: InMemoryManager) -> None:
    once = RestartPolicy(condition=RestartCondition.NONE)
    manager.put(ServiceSpec(name="web", image="web:1", restart=once))
    manager.change_task("web.1", state=TaskState.COMPLETE, exit_code=0)
    options = {"name": "web", "state": "restarted", "wait": False}

    results = call(task("warren_service", options, check=True), task("warren_service", options))

    assert [each["changed"] for each in results.results] == [True, True]
    manager.wait_until(lambda state: any(each.ready for each in state.tasks.values()))


def test_check_mode_shows_the_rollout_that_a_new_secret_value_starts(call: Call) -> None:
    _, planned = call(
        task("warren_apply", following("first value")),
        task("warren_apply", following("second value"), check=True),
    ).results

    assert planned["summary"] == [
        "web: would change (new value of a secret or config)",
        "secret db: would change, with a rollout of web",
    ]
    assert [each["object"] for each in planned["drift"]] == ["secret db"]


@pytest.mark.parametrize(
    ("options", "text"), [((), "web: rollout waiting"), (("--check",), "web: rollout planned")]
)
def test_a_rotated_secret_is_not_reported_as_rolled_out_before_it_is(
    call: Call, playbook: Play, options: tuple[str, ...], text: str
) -> None:
    call(task("warren_apply", following("first value", replicas=2, update=MANUAL)))

    played = playbook(
        "rotate-secret.yml", *variables(secret_name="db", secret_value="second value"), *options
    )

    assert (played.code, text in played.output) == (0, True), played.output


@pytest.mark.parametrize("name", ["deploy", "canary", "blue-green"])
def test_the_recap_counts_a_deployment_that_was_rolled_back(
    playbook: Play, manager: InMemoryManager, name: str
) -> None:
    shop(manager, AT_ONCE, "shop:1")

    played = playbook(f"{name}-service.yml", *variables(service=manifest("fails")))

    assert (played.code, changed(played.output)) == (2, 1), played.output


def test_a_module_that_fails_after_a_change_reports_the_change(call: Call, tmp_path: Path) -> None:
    (tmp_path / "compose.yaml").write_text(
        "name: shop\nservices: {db: {image: fails}, web: {image: web, depends_on: [db]}}"
    )

    result = call(task("warren_compose", {"src": [str(tmp_path / "compose.yaml")]})).result

    assert (result["failed"], result.get("changed")) == (True, True)


def test_a_canary_from_a_compose_file_is_reported_as_finished(
    call: Call, playbook: Play, manager: InMemoryManager, tmp_path: Path
) -> None:
    call(task("warren_apply", {"compose": [compose_file(tmp_path, "web:1")], "wait": False}))

    given = "-e", f"compose={compose_file(tmp_path, 'web:2')}"

    planned = playbook("canary-service.yml", *given, "--check")
    played = playbook("canary-service.yml", *given)

    assert (planned.code, "shop-web: would change (image)" in planned.output) == (0, True)
    done = manager.state.services["shop-web"].rollout
    assert done is not None, played.output
    assert (played.code, done.policy.strategy, done.state) == (
        0, Strategy.CANARY, RolloutState.COMPLETE
    )  # fmt: skip
    assert '"shop-web: changed, 1 of 1 tasks running"' in played.output


def test_a_rollout_of_several_compose_services_needs_a_service_name(
    call: Call, playbook: Play, manager: InMemoryManager, tmp_path: Path
) -> None:
    call(task("warren_apply", {"compose": [compose_file(tmp_path, "web:1")], "wait": False}))
    given = variables(compose=compose_file(tmp_path, "web:2", "db:2"), blue_green_promote=False)

    refused = playbook("blue-green-service.yml", *given)
    revisions = [each.revision for each in manager.state.services.values()]
    played = playbook("blue-green-service.yml", *given, "-e", "service_name=web")

    assert (refused.code, revisions, played.code) == (2, [1, 1], 0), played.output
    assert "set service_name to one of: shop-db, shop-web" in refused.output
    assert "rollout waiting (0 % to revision 2)" in played.output


def test_a_promoted_blue_green_rollout_is_not_reported_as_waiting(
    playbook: Play, manager: InMemoryManager, tmp_path: Path
) -> None:
    shop(manager, AT_ONCE, "shop:1")
    checks = tmp_path / "checks.yml"
    checks.write_text("- ansible.builtin.assert: {that: true}\n")

    played = playbook(
        "blue-green-service.yml",
        *variables(service=manifest("shop:2"), blue_green_checks=str(checks)),
    )

    assert (played.code, rollout(manager).decided) == (0, True), played.output
    assert "rollout waiting" not in played.output


@pytest.mark.parametrize(
    ("name", "given", "text"),
    [
        ("canary-service.yml", {}, "set either service or compose"),
        (
            "deploy-service.yml",
            {"compose": "compose.yaml", "deploy_update": {"parallelism": 2}},
            "deploy_update applies only to service and services",
        ),
    ],
)
def test_input_that_would_be_ignored_is_rejected(
    playbook: Play, name: str, given: dict[str, Any], text: str
) -> None:
    played = playbook(name, *variables(**given))

    assert (played.code, text in played.output) == (2, True), played.output
