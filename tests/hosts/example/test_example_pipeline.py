"""Releases bad versions with the example's Makefile, and tests that they are rolled back."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.hosts.example import cluster

pytestmark = pytest.mark.fleet


def release_with(old: str, new: str, version: str, work: Path) -> subprocess.CompletedProcess[str]:
    """Builds and releases a copy of the example in which the source code is changed."""
    source = shutil.copytree(cluster.SOURCE, work / "source", ignore=lambda *_: ["target"])
    app = source / "src/app.rs"
    assert old in app.read_text()
    app.write_text(app.read_text().replace(old, new))
    make = cluster.make(f"OUT={work}", version=version, source=source)
    build = cluster.attempt(*make, "build")
    assert build.returncode == 0, build.stderr
    assert "Compiling axum" not in build.stderr, "the dependencies were not cached"
    return cluster.attempt(*make, "release")


def service() -> dict:
    return json.loads(cluster.run("warren", "service", "inspect", "hello", "-o", "json"))


def test_the_cluster_rolls_back_a_version_that_fails_its_health_check(tmp_path: Path) -> None:
    image = service()["image"]

    release = release_with('.route("/health"', '.route("/healthz"', "unhealthy", tmp_path)

    assert release.returncode != 0
    assert "rolled back" in release.stderr
    assert "404" in release.stderr
    assert service()["image"] == image
    cluster.run(*cluster.make("verify"))


def test_the_pipeline_rolls_back_a_healthy_version_that_fails_from_outside(tmp_path: Path) -> None:
    image = service()["image"]

    release = release_with('"x-frame-options"', '"x-frame-option"', "frameable", tmp_path)

    assert release.returncode != 0
    assert "lacks the header x-frame-options" in release.stderr
    assert service()["image"] == image
    cluster.run(*cluster.make("verify"))


def test_a_failed_verification_does_not_roll_back_an_unchanged_service() -> None:
    revision = service()["revision"]

    release = cluster.attempt(*cluster.make("release", "CURL=false"))

    assert release.returncode != 0
    assert "does not answer" in release.stderr
    assert "rollback" not in release.stdout
    assert service()["revision"] == revision


def test_releasing_the_running_version_again_changes_nothing() -> None:
    revision = service()["revision"]

    cluster.run(*cluster.make("build", "release"))

    assert service()["revision"] == revision
