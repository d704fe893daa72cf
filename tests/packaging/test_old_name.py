"""Tests upgrading from version 0.1.0, which was installed as `warren`, to `warren-cluster`."""

import shutil
import subprocess
import venv
from pathlib import Path

import pytest

from tests.packaging.conftest import ROOT
from tests.packaging.test_published import command_output


@pytest.fixture
def pip(tmp_path: Path) -> Path:
    """Returns the pip of an environment with the old package, including a since-removed module."""
    sources = tmp_path / "agent"
    left_out = shutil.ignore_patterns("build", "*.egg-info", "__pycache__")
    shutil.copytree(ROOT / "agent", sources, ignore=left_out)
    project = sources / "pyproject.toml"
    project.write_text(project.read_text().replace('"warren-cluster"', '"warren"'))
    (sources / "warren/gone.py").touch()
    venv.create(tmp_path / "venv", with_pip=True)
    pip = tmp_path / "venv/bin/pip"
    command_output(pip, "install", "--no-deps", sources)
    return pip


def installed(pip: Path) -> list[str]:
    listed = subprocess.check_output([pip, "freeze", "--all"], text=True).splitlines()
    return [line.split("==")[0].split(" @")[0] for line in listed if line.startswith("warren")]


def test_the_documented_way_leaves_nothing_of_the_old_name(pip: Path) -> None:
    command_output(pip, "uninstall", "-y", "warren")
    command_output(pip, "install", "--no-deps", "./agent")

    assert installed(pip) == ["warren-cluster"]
    assert list(pip.parents[1].glob("lib/*/site-packages/warren/gone.py")) == []
    assert command_output(pip.with_name("python"), "-c", "import warren") == ""


def test_removing_the_old_name_too_late_is_fixed_by_reinstalling(pip: Path) -> None:
    command_output(pip, "install", "--no-deps", "./agent")
    command_output(pip, "uninstall", "-y", "warren")
    command_output(pip, "install", "--no-deps", "./agent")

    assert installed(pip) == ["warren-cluster"]
    assert command_output(pip.with_name("python"), "-c", "import warren.cli") == ""
