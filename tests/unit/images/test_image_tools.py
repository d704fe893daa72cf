"""Tests the choice of an image tool, with scripts in place of the tools."""

from pathlib import Path

import pytest
from warren.images import tools
from warren.images.sources import open_image
from warren.model.errors import DriverError, InvalidInput, NotFound

WORKS = 'case "$1" in version|images) exit 0;; esac; exit 1'
NO_ENGINE = "echo Cannot connect to the Docker daemon >&2; exit 1"


@pytest.fixture(autouse=True)
def empty_path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("WARREN_BUILDER", raising=False)


def install(directory: Path, **scripts: str) -> None:
    for name, script in scripts.items():
        (directory / name).write_text(f"#!/bin/sh\n{script}\n")
        (directory / name).chmod(0o755)


def usable(builder: str = "") -> list[str]:
    return [each.name for each in tools.usable_tools(builder)]


def test_docker_without_an_engine_does_not_count(tmp_path: Path) -> None:
    install(tmp_path, docker=NO_ENGINE, podman=WORKS, buildah=WORKS)

    assert usable() == ["podman", "buildah"]
    with pytest.raises(DriverError, match="docker does not work: Cannot connect to the Docker"):
        usable("docker")


def test_the_option_takes_precedence_over_the_variable(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    install(tmp_path, docker=WORKS, podman=WORKS)
    monkeypatch.setenv("WARREN_BUILDER", "Podman")

    assert (usable(), usable("docker"), usable("auto")) == (
        ["podman"],
        ["docker"],
        ["docker", "podman"],
    )


def test_a_missing_or_unknown_builder_is_named() -> None:
    with pytest.raises(
        DriverError, match=r"^no image builder is installed on this machine; install"
    ):
        usable()
    with pytest.raises(DriverError, match=r"^the builder podman is not installed"):
        usable("podman")
    with pytest.raises(InvalidInput, match=r"^the builder 'kaniko' is unknown"):
        usable("kaniko")


def test_an_image_is_looked_for_in_each_tool(tmp_path: Path) -> None:
    install(tmp_path, docker=WORKS, buildah=WORKS)
    (tmp_path / "shop").mkdir()

    with (
        pytest.raises(NotFound, match=r"^the image shop is not in docker or buildah on this"),
        open_image("shop", base=tmp_path),
    ):
        pass
