"""Tests deploying Compose files with warren_compose, warren_apply and deploy-service.yml."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task

FILE = """
name: shop
services:
  web: {image: "web:${TAG:-1}", container_name: front, logging: {driver: syslog}}
  db: {image: "db:1", volumes: ["data:/data"], secrets: [key]}
volumes: {data: }
secrets: {key: {environment: KEY}}
"""
LOGGING = (
    "services.web.logging: is ignored: logs stay on the node for warren compose logs; to ship "
    "them, see docs/monitor/log-shipping.md"
)


@pytest.fixture
def file(tmp_path: Path) -> Path:
    """Writes a Compose file."""
    path = tmp_path / "compose.yaml"
    path.write_text(FILE)
    return path


def test_an_application_is_created_unchanged_and_removed(
    call: Call, manager: InMemoryManager, file: Path
) -> None:
    keys = file.with_name("keys")
    keys.write_text("KEY=hunter2-hunter2")
    options: dict[str, Any] = {"src": [str(file)], "env_files": [str(keys)], "wait": False}
    gone = {"name": "shop", "state": "absent"}

    planned = call(task("warren_compose", options, check=True)).result
    before = dict(manager.state.services)
    first, second, removed, again = call(
        task("warren_compose", options, diff=True),
        task("warren_compose", options),
        task("warren_compose", {**gone, "prune_volumes": True}),
        task("warren_compose", gone),
    ).results

    assert before == {}
    assert [each["changed"] for each in (planned, first, second, removed, again)] == [
        True, True, False, True, False
    ]  # fmt: skip
    assert planned["notes"] == first["notes"] == [f"{file}:4: {LOGGING}"]
    assert "hunter2" not in json.dumps([planned, first, second])
    assert first["summary"][2:] == ["secret shop-key: changed", "volume shop-data: changed"]
    assert [each["object"] for each in removed["pruned"]] == [
        "service shop-db",
        "service shop-web",
        "secret shop-key",
        "volume shop-data",
    ]
    assert manager.state.services == {}


def test_the_same_options_select_the_application_to_remove(
    call: Call, manager: InMemoryManager, file: Path
) -> None:
    names = file.with_name("names")
    names.write_text("COMPOSE_PROJECT_NAME=other\nKEY=a")
    options: dict[str, Any] = {"src": [str(file)], "env_files": [str(names)], "wait": False}

    there, gone = call(
        task("warren_compose", options),
        task("warren_compose", {**options, "state": "absent"}),
    ).results

    assert [each["service"]["name"] for each in there["services"]] == ["other-web", "other-db"]
    assert [each["object"] for each in gone["pruned"] if each["removed"]] == [
        "service other-db",
        "service other-web",
        "secret other-key",
    ]
    assert manager.state.services == {}


def test_all_errors_are_reported_before_anything_runs(
    call: Call, manager: InMemoryManager, file: Path
) -> None:
    file.write_text("services: {a: {image: a, uts: host}, b: {image: b, pid: other}}")

    refused = call(task("warren_compose", {"src": [str(file)]})).result

    assert refused["msg"] == (
        f"{file}:1: services.a.uts: each task has its own hostname: remove this key\n"
        f"{file}:1: services.b.pid: other: only host is supported: a container cannot see the "
        "processes of another one"
    )
    assert manager.calls == []


def test_compose_files_are_input_of_a_declaration(
    call: Call, manager: InMemoryManager, file: Path
) -> None:
    file.write_text("name: shop\nservices: {web: {image: 'web:1'}}")
    routes = {"www": {"host": "www.shop.example", "redirect": "https://shop.example"}}
    options = {"compose": [str(file)], "routes": routes, "wait": False}

    result = call(task("warren_apply", options)).result

    assert result["changed"], result
    assert list(manager.state.services) == ["shop-web"]
    owners = {each.provenance and each.provenance.owner for each in manager.state.routes.values()}
    assert owners == {"shop"}


def test_the_playbook_prints_every_note_before_it_deploys(
    playbook: Play, manager: InMemoryManager, file: Path
) -> None:
    file.write_text(FILE.replace("secrets: [key]", "").replace("secrets: {key", "x-secrets: {key"))

    planned = playbook("deploy-service.yml", "-e", f"compose={file}", "--check", "--diff")
    before = dict(manager.state.services)
    done = playbook("deploy-service.yml", "-e", f"compose={file}")

    assert (planned.code, before) == (0, {}), planned.output
    assert LOGGING in " ".join(planned.output.split())
    assert done.code == 0, done.output
    assert sorted(manager.state.services) == ["shop-db", "shop-web"]


def test_a_folder_is_copied_into_its_volume_but_not_in_check_mode(
    call: Call, manager: InMemoryManager, file: Path
) -> None:
    file.write_text("name: shop\nservices: {db: {image: 'db:1', volumes: ['./data:/data']}}")
    file.with_name("data").mkdir()
    (file.with_name("data") / "table").write_text("a")
    options = {"src": [str(file)]}

    planned = call(task("warren_compose", options, check=True)).result
    before = dict(manager.state.volumes)
    first, second = call(task("warren_compose", options), task("warren_compose", options)).results

    assert (before, [each["changed"] for each in (planned, first, second)]) == (
        {},
        [True, True, False],
    )
    assert (manager.volume_directory("shop-data") / "table").read_text() == "a"


@pytest.mark.parametrize(("name", "key"), [("warren_compose", "src"), ("warren_apply", "compose")])
def test_a_service_that_watches_docker_is_left_out_on_request(
    call: Call, manager: InMemoryManager, file: Path, name: str, key: str
) -> None:
    watcher = "{image: containrrr/watchtower, volumes: ['/run/docker.sock:/run/docker.sock']}"
    file.write_text(f"name: shop\nservices: {{web: {{image: 'web:1'}}, updates: {watcher}}}")

    result = call(task(name, {key: [str(file)], "without_docker_socket": True})).result

    assert list(manager.state.services) == ["shop-web"]
    assert "services.updates: is left out" in result["notes"][0]


def test_selected_services_are_deployed_and_nothing_is_removed(
    call: Call, manager: InMemoryManager, file: Path
) -> None:
    file.write_text("name: shop\nservices: {web: {image: 'web:1'}, db: {image: 'db:1'}}")
    options: dict[str, Any] = {"src": [str(file)], "wait": False}

    web, db, again = call(
        task("warren_compose", {**options, "services": ["web"]}),
        task("warren_compose", {**options, "services": ["db"]}),
        task("warren_compose", {**options, "services": ["db"]}),
    ).results
    manager.wait_until(lambda state: sum(each.ready for each in state.tasks.values()) == 2)
    forced = call(task("warren_compose", {**options, "recreate": "always"}, check=True)).result

    assert [each["changed"] for each in (web, db, again, forced)] == [True, True, False, True]
    assert [each["service"]["name"] for each in web["services"]] == ["shop-web"]
    assert sorted(manager.state.services) == ["shop-db", "shop-web"]


def test_services_are_stopped_and_started(call: Call, manager: InMemoryManager, file: Path) -> None:
    file.write_text("name: shop\nservices: {web: {image: 'web:1'}, db: {image: 'db:1'}}")
    stop = {"name": "shop", "services": ["web"], "state": "stopped"}
    call(task("warren_compose", {"src": [str(file)]}))

    def stopped() -> list[str]:
        return sorted(name for name, each in manager.state.services.items() if each.stopped)

    planned = call(task("warren_compose", stop, check=True, diff=True)).result
    assert (planned["summary"], stopped()) == (["shop-web: would be stopped"], [])
    results = call(
        task("warren_compose", stop, diff=True),
        task("warren_compose", stop),
        task("warren_service", {"name": "shop-db", "state": "stopped"}),
    ).results
    assert stopped() == ["shop-db", "shop-web"]
    results += call(
        task("warren_service", {"name": "shop-db", "state": "started", "wait": False}),
        task("warren_service", {"name": "shop-db", "state": "started", "wait": False}),
        task("warren_compose", {"name": "shop", "state": "started", "wait": False}),
    ).results

    assert [each["changed"] for each in results] == [True, False, True, True, False, True]
    assert "shop-web.1" in planned["diff"]["prepared"]
    assert (results[0]["diff"], stopped()) == (planned["diff"], [])
