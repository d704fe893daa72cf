"""Tests `build` in `warren compose` and `warren apply`, with buildah and an in-memory manager."""

import json
import shutil
from dataclasses import replace
from pathlib import Path

import pytest
import yaml
from warren.model.images import ImageFindings
from warren.testing.builders import a_node

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run
from tests.unit.images.image_kit import use_builder, write_files

SOURCES = {"web/Dockerfile": "FROM scratch\nCOPY index.html /\n", "web/index.html": "1"}
NO_BUILDER = (
    "warren: no image builder is installed on this machine; install Docker, Podman or buildah\n"
)


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    use_builder(monkeypatch, tmp_path / "builder")
    monkeypatch.chdir(write_files(tmp_path / "shop", SOURCES))
    define(web={"build": "web"})
    return tmp_path / "shop"


def define(**services: object) -> None:
    Path("compose.yaml").write_text(yaml.safe_dump({"name": "shop", "services": services}))


def remove_builders(patch: pytest.MonkeyPatch) -> None:
    patch.setenv("PATH", "/nonexistent")
    patch.delenv("WARREN_BUILDER")


def images(manager: InMemoryManager) -> dict[str, str]:
    return {each.spec.name: each.spec.image for each in manager.state.services.values()}


def pushed(warren: Run) -> list[object]:
    return list(json.loads(warren("image", "ls", "-o", "json").out))


def up(warren: Run, *flags: str) -> CliResult:
    result = warren("compose", "up", *flags)
    assert result.code == 0, result.err
    return result


def test_unchanged_sources_need_no_builder_on_any_machine(
    warren: Run, manager: InMemoryManager, project: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    first = up(warren)
    monkeypatch.chdir(
        shutil.copytree(project, project.with_name("clone"), copy_function=shutil.copy)
    )
    remove_builders(monkeypatch)

    planned, again = up(warren, "--dry-run"), up(warren)

    assert "building shop-web:latest for linux/amd64 with buildah\n" in first.err
    assert images(manager)["shop-web"].startswith("shop-web:latest@sha256:")
    assert planned == CliResult(
        0, "service shop-web: no changes\n", "image shop-web:latest: sources unchanged\n"
    )
    assert again.out.startswith("shop-web: unchanged, revision 1")
    for flag in ("--build", "--pull", "--no-cache"):
        assert warren("compose", "up", flag) == CliResult(1, "", NO_BUILDER)


def test_a_change_is_planned_built_and_reverted_without_a_build(
    warren: Run, manager: InMemoryManager, project: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    up(warren)
    before, stored = images(manager), pushed(warren)
    write_files(project, {"web/index.html": "2"})

    planned = up(warren, "--dry-run")

    assert (images(manager), pushed(warren)) == (before, stored)
    assert planned.err.startswith(
        "image shop-web:latest: would be built for linux/amd64 and pushed"
    )
    title, _last_change, change, *plan = planned.out.splitlines()
    assert title == "service shop-web: revision 1 -> 2 (rolling)"
    assert change.endswith(" -> shop-web:latest (to be built)")
    applied = up(warren)
    assert "\n".join(plan) in applied.err
    assert images(manager) != before

    write_files(project, SOURCES)
    remove_builders(monkeypatch)
    assert "built earlier from these sources" in up(warren).err
    assert images(manager) == before


def test_sources_that_change_during_a_build_are_built_again(
    warren: Run, project: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    editing = f'[ "$1" = build ] && echo 2 > web/index.html\nexec {shutil.which("buildah")} "$@"'
    write_files(project, {"bin/buildah": f"#!/bin/sh\n{editing}"})
    (project / "bin/buildah").chmod(0o755)
    monkeypatch.setenv("PATH", str(project / "bin"), prepend=":")

    output = up(warren).err
    write_files(project, SOURCES)

    assert "sources changed during the build" in output
    assert "would be built" in up(warren, "--dry-run").err


def test_a_failed_build_changes_nothing(warren: Run, manager: InMemoryManager) -> None:
    broken = {"context": "web", "dockerfile_inline": "FROM scratch\nCOPY absent /"}
    define(a={"build": "web"}, b={"build": broken}, db={"image": "db:1"})

    result = warren("compose", "up")

    assert result.code == 1
    assert (
        "warren: shop-b.build: buildah failed to build shop-b:latest for linux/amd64" in result.err
    )
    assert (images(manager), pushed(warren)) == ({}, [])


@pytest.mark.parametrize(
    ("services", "message"),
    [
        (
            {"a": {"build": "web", "ports": ["81:81"]}, "b": {"image": "b", "ports": ["81:81"]}},
            "shop-b.ports[0]",
        ),
        (
            {"a": {"build": {"context": "web", "platforms": ["linux/s390x"]}}},
            "shop-a.build: no node can run linux/s390x: the nodes are amd64",
        ),
        (
            {
                "a": {"image": "app", "build": "web"},
                "b": {"image": "app", "build": {"context": "web", "args": {"A": "1"}}},
            },
            "shop-b.build: builds app:latest differently than shop-a.build",
        ),
        ({"a": {"build": "."}}, "shop-a.build: "),
    ],
)
def test_mistakes_are_found_before_anything_is_built(
    warren: Run, monkeypatch: pytest.MonkeyPatch, services: dict[str, object], message: str
) -> None:
    define(**services)
    remove_builders(monkeypatch)

    result = warren("compose", "up")

    assert (result.code, result.err.count("\n")) == (1, 1)
    assert result.err.startswith(f"warren: {message}")


def test_services_share_builds_and_build_on_each_other(
    warren: Run, manager: InMemoryManager, project: Path
) -> None:
    derived = {
        "context": "web",
        "dockerfile_inline": "FROM base\nUSER 7",
        "additional_contexts": {"base": "service:web"},
    }
    write_files(project, {"empty/.keep": ""})
    define(
        admin={"build": derived | {"context": "empty"}},
        web={"build": "web", "image": "app"},
        worker={"build": "web"},
        cron={"image": "app"},
    )

    built = up(warren).err
    write_files(project, {"web/index.html": "2"})

    digests = {name: image.partition("@")[2] for name, image in images(manager).items()}
    assert digests["shop-web"] == digests["shop-worker"] == digests["shop-cron"] != ""
    assert built.count("building ") == 2
    assert "image shop-admin:latest: would be built" in up(warren, "--dry-run").err


def test_a_node_of_another_architecture_gets_a_build(warren: Run, manager: InMemoryManager) -> None:
    up(warren)
    node = a_node("pi")
    manager.add_node(replace(node, description=replace(node.description, architecture="aarch64")))

    up(warren)

    (service,) = manager.state.services.values()
    assert service.spec.architectures == ("amd64", "arm64")
    assert "sources unchanged" in up(warren).err


def test_an_image_of_a_registry_is_built_only_if_it_is_not_there(
    warren: Run, manager: InMemoryManager
) -> None:
    there, absent = "registry.example/there:1", "registry.example/absent:1"
    found = ImageFindings(digest="sha256:" + "a" * 64)
    define(a={"build": "web", "image": there}, b={"build": "web", "image": absent})
    manager.hosts.image_findings[there] = found

    up(warren)
    first = images(manager)
    manager.hosts.image_findings.clear()
    manager.hosts.image_findings[absent] = found
    up(warren)

    assert first["shop-a"] == f"{there}@{found.digest}"
    assert first["shop-b"].startswith(f"{absent}@")
    assert images(manager) == first
    assert f"image {there}: would be built" in up(warren, "--build", "--dry-run").err


def test_compose_build_pushes_the_selected_images_and_deploys_nothing(
    warren: Run, manager: InMemoryManager
) -> None:
    define(
        web={"build": "web"}, other={"build": {"context": "web", "target": "absent"}, "uts": "host"}
    )

    (result,) = json.loads(warren("compose", "build", "web", "-o", "json").out)

    assert (result["image"], result["built"], images(manager)) == ("shop-web:latest", True, {})
    assert warren("compose", "build", "web").out == "image shop-web:latest: sources unchanged\n"
    assert (
        warren("compose", "build", "db").err == "warren: shop has no service db with a build key\n"
    )


def test_a_manifest_builds_its_sidecar_from_paths_next_to_the_file(
    warren: Run, manager: InMemoryManager, project: Path
) -> None:
    service = {"name": "api", "image": "api:1", "sidecars": [{"name": "ui", "build": "../web"}]}
    write_files(project, {"deploy/api.yml": yaml.safe_dump({"service": service})})

    refused = warren("service", "create", "-f", "deploy/api.yml")
    applied = warren("apply", "-f", "deploy")

    assert (
        refused.err
        == "warren: api.sidecars.ui.build: this command does not build images; use warren apply\n"
    )
    assert applied.code == 0, applied.err
    (stored,) = manager.state.services.values()
    assert stored.spec.sidecars[0].image.startswith("warren.internal/api/ui:latest@sha256:")
    assert warren("apply", "-f", "deploy", "--dry-run").out == "service api: no changes\n"


def test_convert_prints_a_manifest_without_the_values_of_build_secrets(
    warren: Run, project: Path
) -> None:
    services = {"web": {"build": {"context": "web", "secrets": ["key"]}}}
    file = {"name": "shop", "services": services, "secrets": {"key": {"environment": "KEY"}}}
    write_files(project, {"compose.yaml": yaml.safe_dump(file), ".env": "KEY=hunter2"})

    converted = warren("compose", "convert").out
    write_files(project, {"converted.yml": converted})

    assert "hunter2" not in converted
    assert warren("apply", "-f", "converted.yml").err.endswith(
        "warren: shop-web.build.secrets[0]: the variable KEY is not set\n"
    )
