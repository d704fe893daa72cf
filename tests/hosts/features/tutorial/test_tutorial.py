"""Runs the commands of docs/start/tutorial.md in order, and compares their output with the page.

Only `console` blocks are run; `sh` blocks start and remove the demo. A `...` line stands for any
number of lines. To follow the tutorial on the demo cluster instead of the scenario's, run:

    make demo && TUTORIAL_FLEET=demo .venv/bin/pytest tests/hosts/features/tutorial
"""

import os
import re
import subprocess
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.harness import ROOT
from tests.harness.fleet import fleets
from tests.harness.shared import FLEET, INVENTORY

PAGE = (ROOT / "docs/start/tutorial.md").read_text()
RETRY_SECONDS = 20
"""How long a read-only command is retried, because changes reach the nodes asynchronously."""
_READ_ONLY = re.compile(r"curl |warren \w+ (ls|ps|history|status)\b")
_LISTING = re.compile(r"warren \w+ ls$")
_STEP = re.compile(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", re.MULTILINE)
_MASKS = (
    (r"\b\d+\.\d+\.\d+\.\d+\b", "ADDRESS"),
    (r"\b[mw]\d\b", "NODE"),
    (r" instead of NODE", ""),
    (r"\bgreeter\.\d\b", "TASK"),
    (r"\bgreeter-\d-\w+", "ID"),
    (r"\b(ready|running) \d+[smhd]\w*", r"\1 AGE"),
    (r"\(\d+ times\)", "(N times)"),
    (r"running, at [^']*", "running, at ENDPOINTS"),
    (r"(?<=active) .* ADDRESS", " USAGE ADDRESS"),
    (r"CPUs .* free on \d+ nodes", "CAPACITY"),
    (r"[ \t]+", " "),
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Step:
    """A command on the page, with the output that is shown below it."""

    command: str
    output: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Shell:
    """Runs the page's commands against the cluster under test."""

    substitutions: Mapping[str, str]
    environment: Mapping[str, str]

    def run(self, command: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["bash", "-o", "pipefail", "-c", self.substitute(command)],
            cwd=ROOT,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=180,
            check=False,
        )

    def substitute(self, text: str) -> str:
        pattern = "|".join(map(re.escape, self.substitutions))
        return re.sub(pattern, lambda found: self.substitutions[found[0]], text)


@pytest.fixture
def shell(warm: Path, tmp_path: Path) -> Iterator[Shell]:
    """Provides a shell with the page's files, and removes what a failed test leaves behind."""
    name = os.environ.get("TUTORIAL_FLEET", FLEET)
    network = fleets.existing(name).host("m1").address.rpartition(".")[0]
    environment = {
        **os.environ,
        "PATH": f"{warm.parent}:{ROOT / '.venv/bin'}:{os.environ['PATH']}",
        "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"),
        "ANSIBLE_FORCE_COLOR": "0",
        "ANSIBLE_NOCOLOR": "1",
        "WARREN_CONTEXT": name,
    }
    if name != FLEET:
        # The demo saves its context in the user's own configuration directory.
        del environment["WARREN_CONFIG_DIR"]
    substitutions = {
        "inventory/demo": str(INVENTORY) if name == FLEET else f"inventory/{name}",
        "10.77.0.": f"{network}.",
        "examples/tutorial/": f"{tmp_path}/",
        "/tmp/greeter": f"{tmp_path}/greeter",
    }
    shell = Shell(substitutions=substitutions, environment=environment)
    for path, content in files().items():
        Path(shell.substitute(path)).write_text(shell.substitute(content))
    yield shell
    shell.run("warren service rm greeter; warren secret rm greeter-tls")


def test_commands_print_what_the_tutorial_shows(shell: Shell) -> None:
    found = steps(PAGE)

    assert found
    for step in found:
        deadline = time.monotonic() + (RETRY_SECONDS if _READ_ONLY.match(step.command) else 0)
        result = shell.run(step.command)
        while not matches(step, result) and time.monotonic() < deadline:
            result = shell.run(step.command)
        assert matches(step, result), (
            f"$ {step.command}\nThe page shows:\n{step.output}\n"
            f"The command exited with {result.returncode} and printed:\n{result.stdout}"
        )


def test_the_tutorial_shows_the_example_files() -> None:
    examples = {
        str(path.relative_to(ROOT)): path.read_text().removeprefix("---\n")
        for path in (ROOT / "examples/tutorial").iterdir()
    }

    assert files() == examples


def test_the_readme_shows_a_step_of_the_tutorial() -> None:
    (plan,) = steps((ROOT / "README.md").read_text())

    assert plan in steps(PAGE)


def blocks(page: str, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", page, re.MULTILINE | re.DOTALL)


def steps(page: str) -> list[Step]:
    return [
        Step(command=command, output=output)
        for block in blocks(page, "console")
        for command, output in _STEP.findall(block)
    ]


def files() -> dict[str, str]:
    """Returns the content of each YAML block, by the path in its first line."""
    parts = (block.partition("\n") for block in blocks(PAGE, "yaml"))
    return {comment.removeprefix("# "): content for comment, _, content in parts}


def matches(step: Step, result: subprocess.CompletedProcess[str]) -> bool:
    """Returns True if the exit code and the masked output agree with the page."""
    if (result.returncode != 0) != ("failed=1" in step.output):
        return False
    shown, printed = masked(step.output), masked(result.stdout)
    if _LISTING.match(step.command):
        # The scenario has more nodes than the demo, and other tests add their own resources.
        return set(shown) <= set(printed)
    pattern = "".join(r"(?:.*\n)*" if line == "..." else re.escape(f"{line}\n") for line in shown)
    return re.fullmatch(pattern, "".join(f"{line}\n" for line in printed)) is not None


def masked(output: str) -> list[str]:
    """Returns the nonempty lines, without column padding and values that differ between runs."""
    for pattern, replacement in _MASKS:
        output = re.sub(pattern, replacement, output)
    return [line.strip() for line in output.splitlines() if line.strip()]
