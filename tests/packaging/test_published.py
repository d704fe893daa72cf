"""Tests that every release artifact is accepted by the tools that consume it."""

import os
import shutil
import subprocess
import venv
from pathlib import Path

import pytest
from warren.installer.playbooks import Ansible

from tests.packaging.conftest import ROOT, command_output
from tests.packaging.pages import dead_links
from tests.unit.test_documented_examples import all_problems


def test_galaxy_imports_the_collection_without_warnings(release: Path, tmp_path: Path) -> None:
    (archive,) = release.glob("warren-core-*.tar.gz")
    shutil.copy(archive, tmp_path)
    environment = {name: text for name, text in os.environ.items() if name != "ANSIBLE_CONFIG"}

    done = subprocess.run(
        ["python", "-m", "galaxy_importer.main", archive.name],
        cwd=tmp_path,
        env=environment,
        check=True,
        capture_output=True,
        text=True,
    )

    lines = (done.stdout + done.stderr).splitlines()
    assert [line for line in lines if line.startswith(("WARNING", "ERROR"))] == []
    assert "Importer processing completed successfully" in lines


def test_the_docs_site_has_no_dead_link(tmp_path: Path) -> None:
    command_output("mkdocs", "build", "--quiet", "--site-dir", tmp_path)

    assert list(dead_links(tmp_path)) == []


def test_an_execution_environment_gets_what_the_client_needs() -> None:
    """ansible-builder omits PyYAML from the requirements, because Ansible installs it."""
    told = command_output("ansible-builder", "introspect", ROOT / "collections")

    needed = (ROOT / "meta/ee-requirements.txt").read_text().splitlines()
    needed += (ROOT / "meta/ee-bindep.txt").read_text().splitlines()
    missing = [each for each in needed if f"'{each}  # from collection warren.core'" not in told]
    assert missing == ["PyYAML>=6"]


def test_the_control_node_wheel_runs_playbooks_without_a_checkout(
    release: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (wheel,) = release.glob("warren_ansible-*.whl")
    venv.create(tmp_path / "venv", with_pip=True)
    programs = tmp_path / "venv/bin"
    command_output(programs / "pip", "install", wheel)
    alone = ("env", "-i", f"HOME={tmp_path}", f"PATH={programs}", "LC_ALL=C.UTF-8")
    (packages,) = tmp_path.glob("venv/lib/*/site-packages")
    monkeypatch.chdir(tmp_path)

    command_output(*alone, "warren", "examples", directory=tmp_path)
    tasks = command_output(*alone, "warren", "playbook", "site", "--list-tasks", directory=tmp_path)
    built = command_output(
        *(programs / "ansible", "localhost", "-m", "warren.core.warren_agent_wheel", "-a"),
        f"agent={next(tmp_path.glob('venv/lib/*/*/ansible_collections/warren/core/agent'))} "
        f"cache={tmp_path}/cache",
        directory=tmp_path,
    )

    assert "Create the cluster" in tasks
    assert "/warren_cluster-" in built
    assert all_problems(Ansible(scripts=programs, collections=packages)) == []
