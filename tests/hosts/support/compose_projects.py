"""Runs `warren compose` on a file that a test writes."""

import os
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from tests.harness.shared import FLEET


@dataclass(frozen=True, slots=True, kw_only=True)
class Compose:
    """A Compose project in a temporary directory."""

    name: str
    directory: Path

    @property
    def file(self) -> Path:
        return self.directory / "compose.yaml"

    def write(self, content: dict[str, Any]) -> None:
        self.file.write_text(yaml.safe_dump({"name": self.name, **content}, sort_keys=False))

    def run(self, *arguments: str) -> str:
        """Runs a command that must succeed, and returns its output."""
        done = subprocess.run(
            ["warren", "compose", *arguments, "--wait-timeout", "90s"],
            cwd=self.directory,
            env={**os.environ, "WARREN_CONTEXT": FLEET},
            capture_output=True,
            text=True,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout + done.stderr
