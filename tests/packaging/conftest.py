"""Runs `make release`'s build once for all tests."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]


@pytest.fixture(scope="session")
def release() -> Path:
    subprocess.run([sys.executable, ROOT / "tools/release.py"], cwd=ROOT, check=True)
    return ROOT / "dist/release"


def command_output(*command: str | Path, directory: Path = ROOT, **environment: str) -> str:
    """Runs a command that must succeed, and returns its output."""
    done = subprocess.run(
        command,
        cwd=directory,
        env={**os.environ, **environment},
        check=False,
        stdin=subprocess.DEVNULL,  # buildah leaves it non-blocking, which Ansible refuses
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    assert done.returncode == 0, done.stdout
    return done.stdout
