"""Tests converting the `build` key of a Compose file."""

from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.compose import reading
from warren.compose.converting import ConvertedProject, convert
from warren.model import declarations
from warren.model.builds import BuildSecret, BuildSpec, DeclaredBuild
from warren.model.services import Bytes, Secret

EVERY_KEY = """
context: web
dockerfile: Own
args: [A=1, FROM_ENV, UNSET]
labels: [a=b, empty]
target: last
platforms: [linux/arm64]
additional_contexts: {files: ../files, base: "service:db"}
secrets: [token, {source: file, target: npmrc}]
ssh: [default, own=keys/id]
network: host
extra_hosts: ["db:10.0.0.1"]
shm_size: 1mb
ulimits: {nofile: {soft: 1, hard: 2}, nproc: 3}
cache_from: [cache]
cache_to: [cache]
no_cache: true
pull: true
tags: [other]
"""


def converted(directory: Path, **services: Any) -> ConvertedProject:
    secrets = {"token": {"environment": "TOKEN"}, "file": {"file": "npmrc"}}
    file = directory / "compose.yaml"
    file.write_text(yaml.safe_dump({"name": "shop", "services": services, "secrets": secrets}))
    return convert(reading.load([str(file)], environment={"FROM_ENV": "2", "TOKEN": "hunter2"}))


def builds_in(project: ConvertedProject) -> tuple[DeclaredBuild, ...]:
    project.raise_for_errors()
    return declarations.parse(project.sections_with_defaults, lambda _path: b"").builds


def test_each_key_is_passed_on_or_noted(tmp_path: Path) -> None:
    project = converted(tmp_path, web={"build": yaml.safe_load(EVERY_KEY)}, db={"image": "db:1"})

    spec = BuildSpec(
        context=f"{tmp_path}/web",
        dockerfile="Own",
        args={"A": "1", "FROM_ENV": "2"},
        labels={"a": "b", "empty": ""},
        target="last",
        platforms=("linux/arm64",),
        additional_contexts={"files": f"{tmp_path.parent}/files", "base": "docker-image://db:1"},
        secrets=(
            BuildSecret(id="token", env="TOKEN", value=Secret("hunter2")),
            BuildSecret(id="npmrc", src=f"{tmp_path}/npmrc"),
        ),
        ssh=("default", f"own={tmp_path}/keys/id"),
        network="host",
        extra_hosts={"db": "10.0.0.1"},
        shm_size=Bytes(1 << 20),
        ulimits={"nofile": "1:2", "nproc": "3"},
        cache_from=("cache",),
        cache_to=("cache",),
        no_cache=True,
        pull=True,
    )
    assert builds_in(project) == (DeclaredBuild(service="shop-web", image="shop-web", spec=spec),)
    assert [each.path for each in project.warnings] == ["services.web.build.tags"]
    assert project.sections["secrets"] == []


@pytest.mark.parametrize(
    ("keys", "fallbacks"),
    [
        ({"image": "backend:latest"}, [False]),
        ({"image": "localhost/team/backend"}, [False]),
        ({"image": "example/backend"}, [True]),
        ({"image": "example/backend", "pull_policy": "build"}, [False]),
        ({"image": "example/backend", "pull_policy": "never"}, [False]),
        ({"image": "example/backend@sha256:" + "a" * 64}, []),
    ],
)
def test_only_an_image_with_an_account_or_registry_is_pulled_first(
    tmp_path: Path, keys: dict[str, str], fallbacks: list[bool]
) -> None:
    project = converted(tmp_path, web={"build": ".", **keys})

    assert [each.spec.fallback for each in builds_in(project)] == fallbacks
    assert "pull" not in project.sections["services"][0]


@pytest.mark.parametrize(
    ("build", "path"),
    [
        ({"privileged": True}, "privileged"),
        ({"entitlements": ["network.host"]}, "entitlements"),
        ({"context": "https://example.com/app.tar.gz"}, "context"),
        ({"platforms": ["windows/amd64"]}, "platforms[0]"),
    ],
)
def test_what_cannot_be_built_is_rejected_by_name(
    tmp_path: Path, build: dict[str, Any], path: str
) -> None:
    project = converted(tmp_path, web={"build": build})

    assert [each.path for each in project.refusals] == [f"services.web.build.{path}"]


def test_a_service_that_becomes_a_sidecar_keeps_its_build(tmp_path: Path) -> None:
    proxy = {"build": ".", "network_mode": "service:web", "restart": "always"}

    (build,) = builds_in(converted(tmp_path, web={"image": "web:1"}, tunnel=proxy))

    assert (build.service, build.sidecar, build.image) == ("shop-web", "tunnel", "shop-tunnel")
