"""Tests that the playbooks find files of the control node from the working directory."""

import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.modules.conftest import ROOT

Run = Callable[..., str]


@pytest.fixture
def run(environment: dict[str, str], tmp_path: Path) -> Run:
    """Provides a function that runs ansible-playbook in the test's directory."""

    def run(*words: str) -> str:
        done = subprocess.run(
            [Path(sys.executable).with_name("ansible-playbook"), "-i", "localhost,", *words],
            cwd=tmp_path,
            env=environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=True,
        )
        return done.stdout

    return run


@pytest.mark.parametrize("name", ["warren.core.rotate_join_tokens", "rotate-join-tokens.yml"])
def test_a_path_is_relative_to_the_working_directory(run: Run, tmp_path: Path, name: str) -> None:
    (tmp_path / "tokens").mkdir()

    run(str(ROOT / name) if name.endswith(".yml") else name, "-e", "join_token_dest=tokens/new")

    assert (tmp_path / "tokens/new").is_file()


def test_the_tasks_of_a_users_playbook_run_in_its_directory(run: Run, tmp_path: Path) -> None:
    (tmp_path / "own").mkdir()
    (tmp_path / "own/play.yml").write_text(
        "- hosts: localhost\n  gather_facts: false\n"
        "  vars: {ansible_connection: warren.core.control_node}\n"
        "  tasks: [{ansible.builtin.raw: touch here}]\n"
    )

    run("own/play.yml")

    assert (tmp_path / "own/here").is_file()
