"""Tests deploying and removing applications with `warren compose`."""

import json
from pathlib import Path

import pytest
import yaml
from warren.model.services import ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

FILE = """
name: shop
services:
  web:
    image: web:1
    ports: ["80:8080", "[::1]:9000:9000"]
    secrets: [key]
    depends_on:
      db: {condition: service_healthy}
      setup: {condition: service_completed_successfully}
  setup: {image: "ends:1", depends_on: [db]}
  db: {image: "db:1", volumes: ["data:/data"]}
volumes: {data: }
secrets: {key: {environment: KEY}}
"""
NOTES = (
    "compose.yaml:6: services.web.ports[1]: is not published: ::1 is an IPv6 address; use an IPv4 "
    "address or none\n"
    "compose.yaml:8: services.web.depends_on.db: db has no healthcheck in this file, so it counts "
    "as healthy once it is running\n"
)
WITHOUT_DEPENDENCIES = FILE.replace("depends_on", "x-depends-on")
"""A copy of `FILE` in which no service depends on another."""


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Writes a Compose file to the current directory."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KEY", "hunter2")
    path = tmp_path / "compose.yaml"
    path.write_text(FILE)
    return path


def test_an_application_is_deployed_in_the_order_of_its_file(
    warren: Run, manager: InMemoryManager, file: Path
) -> None:
    planned = warren("compose", "up", "--dry-run")
    before = dict(manager.state.services)
    created = warren("compose", "up")
    again = warren("compose", "up")

    assert before == {}
    assert planned.err == NOTES
    assert "service shop-web: will be created" in planned.out
    plan = (
        "service shop-web: will be created\n"
        "service shop-setup: will be created\n"
        "service shop-db: will be created"
    )
    assert created.err.startswith(f"{NOTES}{plan}\nsecret shop-key: will be created\n")
    assert created.out.splitlines() == [
        "shop-web: created, revision 1, 1 of 1 tasks running",
        "shop-setup: created, revision 1, 1 task complete",
        "shop-db: created, revision 1, 1 of 1 tasks running",
        "secret shop-key: created",
        "volume shop-data: created",
        "shop-web is at http://192.0.2.1:80",
    ]
    assert [line.split(",")[0] for line in again.out.splitlines()] == [
        "shop-web: unchanged",
        "shop-setup: unchanged",
        "shop-db: unchanged",
        "secret shop-key: unchanged",
        "volume shop-data: unchanged",
        "shop-web is at http://192.0.2.1:80",
    ]
    ages = sorted(manager.state.services.values(), key=lambda service: service.created_at)
    assert [each.spec.name for each in ages] == ["shop-db", "shop-setup", "shop-web"]


def test_updates_keep_the_order_and_do_not_prune_later_services(
    warren: Run, manager: InMemoryManager, file: Path
) -> None:
    at_once = "x-warren: {update: {monitor: 0s}}"
    text = (
        "name: shop\nservices:\n"
        f"  web: {{image: 'web:1', depends_on: [db], {at_once}}}\n"
        f"  db: {{image: 'db:1', {at_once}}}\n"
    )
    file.write_text(text)
    warren("compose", "up", "-d")
    file.write_text(text.replace(":1", ":2"))

    ran = warren("compose", "up", "-d")

    assert (ran.code, len(ran.out.splitlines())) == (0, 2), ran.err
    services = manager.state.services
    assert {name: each.revision for name, each in services.items()} == {"shop-db": 2, "shop-web": 2}
    assert services["shop-db"].version < services["shop-web"].version


def test_up_removes_objects_that_are_no_longer_in_the_file(
    warren: Run, manager: InMemoryManager, file: Path
) -> None:
    manager.put(ServiceSpec(name="other", image="other:1"))
    file.write_text(WITHOUT_DEPENDENCIES)
    warren("compose", "up", "-d")
    file.write_text("name: shop\nservices: {web: {image: 'web:2', ports: ['80:80']}}")

    ran = warren("compose", "up")

    assert " web:1 -> web:2\n" in ran.err
    assert "service shop-db: would be removed\n" in ran.err
    assert ran.out.splitlines() == [
        "shop-web: changed, revision 2, 1 of 1 tasks running",
        "service shop-db: removed",
        "service shop-setup: removed",
        "secret shop-key: removed",
        "volume shop-data: no longer declared, but kept: it holds data; use warren volume rm to "
        "remove it with its data",
        "shop-web is at http://192.0.2.1:80",
    ]
    assert sorted(manager.state.services) == ["other", "shop-web"]


@pytest.mark.parametrize(
    "condition", ["service_started", "service_healthy", "service_completed_successfully"]
)
def test_a_failed_dependency_blocks_its_dependents(
    warren: Run, manager: InMemoryManager, file: Path, condition: str
) -> None:
    depends = f"{{db: {{condition: {condition}}}}}"
    file.write_text(
        "name: shop\nservices:\n"
        f"  web: {{image: 'web:1', depends_on: {depends}}}\n"
        "  db: {image: 'fails:1'}\n"
    )

    ran = warren("compose", "up")

    assert (ran.code, ran.out) == (1, "")
    assert ran.err.splitlines()[-1].startswith("warren: shop-db: shop-db.1 on m1 failed 3 times")
    assert list(manager.state.services) == ["shop-db"]


def test_all_errors_are_reported_and_nothing_is_deployed(
    warren: Run, manager: InMemoryManager, file: Path
) -> None:
    socket = "/var/run/docker.sock"
    services = (
        f"  a:\n    {{uts: host, image: a}}\n  b:\n    image: b\n    volumes: ['{socket}:/x']"
    )
    file.write_text(f"services:\n{services}")

    ran = warren("compose", "up")

    assert ran == CliResult(
        1,
        "",
        f"warren: compose.yaml:6: services.b.volumes[0]: {socket}: the nodes do not run Docker, "
        "and b only watches it: leave it out with --without-docker-socket (in Ansible, "
        "without_docker_socket: true)\n"
        "compose.yaml:3: services.a.uts: each task has its own hostname: remove this key\n",
    )
    assert manager.calls == ["ListServices", "ListVolumes"]


def test_down_removes_data_only_on_request(
    warren: Run, manager: InMemoryManager, file: Path
) -> None:
    file.write_text(WITHOUT_DEPENDENCIES)
    warren("compose", "up", "-d")

    planned = warren("compose", "down", "--dry-run")
    removed = warren("compose", "-p", "shop", "down")
    volumes = list(manager.state.volumes)
    with_data = warren("compose", "-p", "shop", "down", "--volumes")
    nothing = warren("compose", "-p", "shop", "down", "--volumes")

    stays = "use --volumes to remove it with its data"
    assert planned.out.splitlines() == [
        "service shop-db: will be removed",
        "service shop-setup: will be removed",
        "service shop-web: will be removed",
        "secret shop-key: will be removed",
        f"volume shop-data: retained: {stays}",
    ]
    assert removed.out.splitlines()[:3] == [
        "service shop-db: removed",
        "service shop-setup: removed",
        "service shop-web: removed",
    ]
    assert volumes == ["shop-data"]
    assert with_data.out == "volume shop-data: removed\n"
    assert nothing == CliResult(1, "", "warren: stack shop not found\n")


def test_down_does_not_report_a_volume_as_removed_before_its_node_has_deleted_it(
    warren: Run, manager: InMemoryManager, file: Path
) -> None:
    file.write_text(WITHOUT_DEPENDENCIES)
    warren("compose", "up", "-d")
    warren("compose", "down")
    manager.disconnect(manager.state.volumes["shop-data"].node_name)

    ran = warren("compose", "down", "--volumes", "--wait-timeout", "1ms")

    assert ran.code != 0
    assert "volume shop-data is being removed" in ran.err


def test_tasks_and_logs_are_those_of_the_application(
    warren: Run, manager: InMemoryManager, file: Path
) -> None:
    manager.put(ServiceSpec(name="other", image="other:1"))
    file.write_text(WITHOUT_DEPENDENCIES)
    warren("compose", "up", "-d")

    listed = warren("compose", "ps", "--quiet")
    one = warren("compose", "ps", "db", "--quiet")
    none = warren("compose", "ps", "cache")
    logs = warren("compose", "-p", "shop", "logs", "db", "--tail", "1")

    assert [line.rsplit("-", 2)[0] for line in listed.out.splitlines()] == [
        "shop-db",
        "shop-setup",
        "shop-web",
    ]
    assert one.out.startswith("shop-db-1-")
    assert none == CliResult(
        1,
        "",
        "warren: service cache not found in the deployed application shop: use db, setup, web\n",
    )
    assert (logs.code, logs.err) == (0, "")


def test_convert_prints_valid_manifests_without_secret_values(
    warren: Run, manager: InMemoryManager, file: Path, tmp_path: Path
) -> None:
    converted = warren("compose", "convert")
    (tmp_path / "shop.yml").write_text(converted.out)
    applied = warren("apply", "-f", "shop.yml", "--dry-run")

    data = yaml.safe_load(converted.out)
    assert list(data) == ["services", "volumes", "secrets"]
    assert data["secrets"] == {"shop-key": {}}
    assert "hunter2" not in converted.out + converted.err
    assert converted.err.endswith(
        "shop-key: the value is not printed; set it with warren secret create\n"
    )
    assert applied.err == "warren: shop-key.value: is required\n"


def test_x_warren_fields_are_printed_as_typed(warren: Run, file: Path) -> None:
    own = "{args: [0443, 1.10], update: {monitor: 0s}}"
    file.write_text(f"name: shop\nservices: {{web: {{image: 'web:1', x-warren: {own}}}}}")

    ran = warren("compose", "convert")

    assert "    args:\n    - 0443\n    - 1.10\n" in ran.out
    assert "    update:\n      monitor: 0s\n" in ran.out


def test_files_are_printed_as_they_are_read(warren: Run, file: Path, tmp_path: Path) -> None:
    (tmp_path / "more.yaml").write_text("services: {db: {image: 'db:${TAG}', profiles: [x]}}")
    (tmp_path / "tags").write_text("TAG=7")

    options = ("-f", "compose.yaml", "-f", "more.yaml", "--env-file", "tags", "--profile", "x")
    ran = warren("compose", *options, "-p", "mine", "config", "-o", "json")

    data = json.loads(ran.out)
    assert (data["name"], data["services"]["db"]["image"]) == ("mine", "db:7")


def test_files_are_printed_without_the_values_of_secrets(
    warren: Run, file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("KEY", "hunter2")
    web = "{image: 'web:1', secrets: [key]}"
    file.write_text(f"name: shop\nservices: {{web: {web}}}\nsecrets: {{key: {{environment: KEY}}}}")

    ran = warren("compose", "config", "-o", "json")

    assert json.loads(ran.out)["secrets"] == {"key": {"name": "shop_key", "environment": "KEY"}}


def test_the_output_of_config_converts_like_the_file(warren: Run, tmp_path: Path) -> None:
    route = {"host": "www.example.com", "service": "shop-web", "port": 80}
    project = {
        "name": "shop",
        "services": {"web": {"image": "a:1", "environment": {"PROMPT": "$$USER"}}},
        "x-warren": {"routes": {"www": route}},
    }
    written, printed = tmp_path / "written.yaml", tmp_path / "printed.yaml"
    written.write_text(json.dumps(project))

    printed.write_text(warren("compose", "-f", str(written), "config").out)

    first, second = (warren("compose", "-f", str(e), "convert").out for e in (written, printed))
    assert "www.example.com" in first
    assert second == first
