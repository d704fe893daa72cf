"""Runs the real modules on this machine against an in-memory manager.

`call` runs them in this process. `play` and `playbook` use a preloaded Ansible, for tests that
depend on its output, its variable handling or the project's playbooks.
"""

import json
import os
import re
import subprocess
import sys
from base64 import b64decode
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.harness.fast_start import warm_python
from tests.harness.in_memory.fixtures import manager, start_manager
from tests.harness.in_memory.manager import InMemoryManager
from tests.modules import in_process
from tests.modules.jobs import Job

__all__ = ["manager", "start_manager"]

ROOT = Path(__file__).parents[2]


@dataclass
class CallResult:
    """The results of a list of tasks."""

    results: list[dict[str, Any]]

    @property
    def result(self) -> dict[str, Any]:
        """Returns the result of the first task."""
        return self.results[0]


@dataclass
class PlayResult(CallResult):
    """The result and output of one ansible-playbook run."""

    code: int
    output: str


Call = Callable[..., CallResult]
Play = Callable[..., PlayResult]
StartPlaybook = Callable[..., Job]


def task(name: str, options: dict[str, Any], **keywords: Any) -> dict[str, Any]:
    """Returns a task for a Warren module. `check` sets both `check_mode` and `diff`."""
    if keywords.pop("check", False):
        keywords |= {"check_mode": True, "diff": True}
    return {f"warren.core.{name}": options, **keywords}


@pytest.fixture(scope="session")
def settings(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """Returns the environment variables for all Ansible runs."""
    directory = tmp_path_factory.mktemp("ansible")
    ssh = directory / "ssh"
    ssh.write_text("#!/bin/sh\necho no host is reached from here >&2\nexit 255\n")
    ssh.chmod(0o755)
    kept = {key: value for key, value in os.environ.items() if not key.startswith("WARREN_")}
    return {
        **kept,
        "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"),
        "ANSIBLE_LOCAL_TEMP": str(directory / "tmp"),
        "ANSIBLE_LOCALHOST_WARNING": "false",
        "ANSIBLE_INVENTORY_UNPARSED_WARNING": "false",
        "ANSIBLE_STDOUT_CALLBACK": "ansible.builtin.default",
        "ANSIBLE_CALLBACK_RESULT_FORMAT": "json",
        # No test may reach a host, not even this one, so every SSH connection fails.
        "ANSIBLE_SSH_EXECUTABLE": str(ssh),
        "HOME": str(directory),
    }


@pytest.fixture(scope="session")
def warm(settings: dict[str, str], tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Provides the directory of the preloaded commands, which start immediately."""
    directory = tmp_path_factory.mktemp("warm")
    with warm_python.installed(directory, settings):
        yield directory


@pytest.fixture
def environment(
    settings: dict[str, str], manager: InMemoryManager, tmp_path: Path
) -> dict[str, str]:
    """Returns the environment of a user who is configured for the test's manager."""
    return {
        **settings,
        "HOME": str(tmp_path),
        "WARREN_CONFIG_DIR": str(tmp_path / "config"),
        "WARREN_ENDPOINTS": manager.listen_unix(tmp_path / "warren.sock"),
    }


@pytest.fixture
def call(environment: dict[str, str]) -> Call:
    """Provides a function that runs tasks sequentially in this process."""

    def run(*tasks: dict[str, Any]) -> CallResult:
        return CallResult([in_process.call(each, environment) for each in tasks])

    return run


@pytest.fixture
def play(environment: dict[str, str], warm: Path, tmp_path: Path) -> Play:
    """Provides a function that runs tasks sequentially in one play.

    `cold` uses a new Ansible process and a new Python for each task. `blocks` run after the tasks,
    and their results are not recorded.
    """

    def run(
        *tasks: dict[str, Any],
        blocks: Sequence[dict[str, Any]] = (),
        flags: tuple[str, ...] = (),
        cold: bool = False,
    ) -> PlayResult:
        playbook = tmp_path / "playbook.yml"
        names = [f"result_{number}" for number in range(len(tasks))]
        steps: list[dict[str, Any]] = [
            {**each, "register": name, "ignore_errors": True}
            for each, name in zip(tasks, names, strict=True)
        ]
        steps += blocks
        results = f"results:{{{{ [{', '.join(names)}] | to_json | b64encode }}}}:"
        steps.append({"ansible.builtin.debug": {"msg": results}})
        playbook.write_text(yaml.safe_dump([_local_play(steps)]))
        command = _command(str(playbook), *flags) if cold else _warm(warm, str(playbook), *flags)
        code, output = _run(command, environment)
        found = re.search("results:([^:]+):", output)
        assert found is not None, output
        return PlayResult(json.loads(b64decode(found[1])), code, output.replace(found[0], ""))

    return run


@pytest.fixture
def start_playbook(environment: dict[str, str]) -> Iterator[StartPlaybook]:
    """Provides a function that starts one of the project's playbooks in the background."""
    started: list[Job] = []

    def start(name: str, *flags: str) -> Job:
        job = Job(_command(str(ROOT / name), *flags), environment, ROOT)
        started.append(job)
        return job

    yield start
    for job in started:
        job.kill()


@pytest.fixture
def playbook(environment: dict[str, str], warm: Path) -> Play:
    """Provides a function that runs one of the project's playbooks: `playbook(name, *flags)`."""

    def play(name: str, *flags: str) -> PlayResult:
        return PlayResult([], *_run(_warm(warm, str(ROOT / name), *flags), environment))

    return play


def _local_play(tasks: list[dict[str, Any]]) -> dict[str, Any]:
    return {
        "hosts": "localhost",
        "connection": "local",
        "gather_facts": False,
        "vars": {"ansible_python_interpreter": "{{ ansible_playbook_python }}"},
        "tasks": tasks,
    }


def _run(command: list[str], environment: dict[str, str]) -> tuple[int, str]:
    """Runs the command and returns its exit code and output."""
    done = subprocess.run(
        command,
        cwd=ROOT,
        env=environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
        timeout=300,
    )
    return done.returncode, done.stdout + done.stderr


def _command(*words: str) -> list[str]:
    return [str(Path(sys.executable).with_name("ansible-playbook")), "-i", "localhost,", *words]


def _warm(directory: Path, *words: str) -> list[str]:
    return [str(directory / warm_python.ANSIBLE_PLAYBOOK), *_command(*words)[1:]]
