"""Tests the objects that a Compose file declares under its top-level `x-warren`."""

from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

SERVICES = {
    "db": {"image": "db:1"},
    "web": {"image": "web:1", "depends_on": ["db"], "x-warren": {"ports": [{"target": 80}]}},
}
ROUTE = {"host": "shop.example.org", "service": "shop-web", "port": 80, "tls": "off"}
SECTIONS = {
    "imports": {"billing": {"from": ["west"], "allow_from": ["shop-web"]}},
    "routes": {"front": ROUTE},
    "admission_policies": {"rule": {"kinds": ["route"], "require": "true"}},
    "custom_resource_definitions": {"database": {"schema": {"type": "object"}}},
    "custom_resources": [{"kind": "database", "name": "main", "spec": {"size": 1}}],
}


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def up(warren: Run, extension: Any, services: Any = SERVICES) -> CliResult:
    project = {"name": "shop", "services": services, "x-warren": extension}
    Path("compose.yaml").write_text(yaml.safe_dump(project))
    return warren("compose", "up", "-d", "--wait-timeout", "20s")


def stored(manager: InMemoryManager) -> dict[str, int]:
    return {section: len(getattr(manager.state, section)) for section in SECTIONS}


def test_the_objects_are_created_kept_and_removed(warren: Run, manager: InMemoryManager) -> None:
    created = up(warren, SECTIONS)
    assert (created.code, stored(manager)) == (0, dict.fromkeys(SECTIONS, 1)), created

    again = up(warren, SECTIONS)
    assert (again.code, "will be" in again.err) == (0, False), again

    assert warren("compose", "down").code == 0
    assert stored(manager) == dict.fromkeys(SECTIONS, 0)


def test_the_converted_manifests_declare_the_same(warren: Run) -> None:
    up(warren, SECTIONS)
    Path("shop.yml").write_text(warren("compose", "convert").out)

    planned = warren("apply", "-f", "shop.yml", "--owner", "shop", "--prune", "--dry-run")

    assert (planned.code, planned.out.count(": no changes\n")) == (0, 7), planned


def test_an_omitted_field_is_reset_and_an_omitted_object_removed(
    warren: Run, manager: InMemoryManager
) -> None:
    up(warren, {key: SECTIONS[key] for key in ("imports", "routes")})

    ran = up(warren, {"imports": {"billing": {"from": ["west"]}}})

    spec = manager.state.imports["billing"].spec
    assert (ran.code, spec.allow_from, spec.stack) == (0, (), "shop"), ran
    assert not manager.state.routes


@pytest.mark.parametrize("kept", [["db", "web"], ["db"]])
def test_a_route_can_switch_to_a_service_that_starts_late(
    warren: Run, manager: InMemoryManager, kept: list[str]
) -> None:
    up(warren, {"routes": {"front": ROUTE}})
    services = {key: SERVICES[key] for key in kept} | {"new": SERVICES["web"]}

    ran = up(warren, {"routes": {"front": {**ROUTE, "service": "shop-new"}}}, services)

    assert (ran.code, manager.state.routes["front"].spec.service) == (0, "shop-new"), ran
    assert sorted(manager.state.services) == sorted(f"shop-{key}" for key in services)
    assert f"route front: {'changed' if 'web' in kept else 'created'}\n" in ran.out
    assert "route front: removed" not in ran.out


def test_an_anchor_with_the_fields_of_a_service_declares_nothing(
    warren: Run, manager: InMemoryManager
) -> None:
    anchor = {"routes": [{"host": "shop.example.org"}], "secrets": [{"name": "key"}], "init": True}

    ran = up(warren, anchor)

    assert (ran.code, "x-warren" in ran.err, dict(manager.state.routes)) == (0, False, {})


@pytest.mark.parametrize(
    ("extension", "code", "text"),
    [
        ({"import": {"a": {}}}, 0, "x-warren.import: is ignored: did you mean imports?"),
        ({"secrets": {"a": {}}}, 0, "x-warren.secrets: is ignored: declare it with warren apply"),
        ({"nodes": {"m1": {}}}, 0, "x-warren.nodes: is ignored: declare it with warren apply"),
        ({"imports": "billing"}, 1, "x-warren.imports: must be a mapping by name"),
        ({"imports": {"a": 1}}, 1, "x-warren.imports: imports.a: is not a mapping"),
        ({"imports": {"a": {"form": ["west"]}}}, 1, "imports.a.form: unknown key"),
        ({"imports": {"a": {}}}, 1, "a.from: "),
    ],
)
def test_a_mistake_is_reported(warren: Run, extension: Any, code: int, text: str) -> None:
    ran = up(warren, extension)

    assert (ran.code, text in ran.err) == (code, True), ran


def test_the_backup_of_a_volume_is_read_from_the_file(warren: Run) -> None:
    backup = {"target": "s3", "live": True}
    services = {"db": {"image": "db:1", "volumes": ["data:/data"]}}
    volumes = {"data": {"x-warren": {"backup": backup}}}
    project = {"name": "shop", "services": services, "volumes": volumes}
    Path("compose.yaml").write_text(yaml.safe_dump(project))

    converted = yaml.safe_load(warren("compose", "convert").out)

    assert converted["volumes"]["shop-data"]["backup"] == backup
