"""Runs programs from the repository root, and reads what they print."""

import shlex
import subprocess
from collections.abc import Mapping
from pathlib import Path

from tests.harness import ROOT

SHOWN_CHARACTERS = 5000


class CommandFailed(subprocess.CalledProcessError):
    """A failed command, whose message has the end of its output."""

    def __str__(self) -> str:
        output = "".join(text[-SHOWN_CHARACTERS:] for text in (self.stdout, self.stderr) if text)
        return f"{shlex.join(map(str, self.cmd))} exited with {self.returncode}:\n{output}"


def run(*command: str | Path, **options) -> subprocess.CompletedProcess[str]:
    """Runs a command that must succeed. The options are those of `attempt`."""
    return checked(attempt(*command, **options))


def attempt(
    *command: str | Path,
    stdin: str = "",
    environment: Mapping[str, str] | None = None,
    timeout: float | None = None,
) -> subprocess.CompletedProcess[str]:
    """Runs a command, and returns its result even if it fails."""
    return subprocess.run(
        command,
        cwd=ROOT,
        env=environment,
        input=stdin,
        capture_output=True,
        text=True,
        timeout=timeout,
    )


def checked(done: subprocess.CompletedProcess[str]) -> subprocess.CompletedProcess[str]:
    if done.returncode:
        raise CommandFailed(done.returncode, done.args, done.stdout, done.stderr)
    return done


def changed_hosts(output: str) -> dict[str, int]:
    """Returns each host's `changed=` count from a play recap."""
    recap = output.rsplit("PLAY RECAP", 1)[1]
    rows = (line.split() for line in recap.splitlines() if "changed=" in line)
    return {row[0]: int(next(w for w in row if w.startswith("changed="))[8:]) for row in rows}
