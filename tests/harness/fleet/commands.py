"""Runs external programs and turns their failures into one-line errors.

Every program that the fleet waits for goes through `run`. Hosts and the registry do not, because
they outlive the command that starts them.
"""

import subprocess
from collections.abc import Mapping, Sequence

from tests.harness.fleet.errors import FleetError


def run(
    argv: Sequence[str],
    *,
    text_in: str | None = None,
    environment: Mapping[str, str] | None = None,
    label: str | None = None,
) -> str:
    """Runs a program and returns its output. An error message starts with the label."""
    try:
        done = subprocess.run(
            argv,
            input=text_in,
            stdin=subprocess.DEVNULL if text_in is None else None,
            capture_output=True,
            text=True,
            env=environment,
            check=False,
        )
    except FileNotFoundError as error:
        raise FleetError(
            f"{argv[0]} is not installed: see tests/harness/fleet/apt-packages.txt"
        ) from error
    if done.returncode:
        reason = _reason(done.stderr) or _reason(done.stdout) or f"exit code {done.returncode}"
        raise FleetError(f"{label or ' '.join(argv[:4])}: {reason}")
    return done.stdout


def succeeds(argv: Sequence[str]) -> bool:
    """Returns True if the program exits with code 0."""
    try:
        run(argv)
    except FleetError:
        return False
    return True


def _reason(output: str) -> str:
    """Returns the last error line of apt or mmdebstrap, or else the last line of the output."""
    lines = [line.strip() for line in output.splitlines() if line.strip()]
    marked = [line.removeprefix("E: ") for line in lines if line.startswith("E: ")]
    return (marked or lines or [""])[-1]
