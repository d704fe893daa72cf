"""Deploys the applications in examples/compose on the scenario's hosts, as a user would."""

import json
import os
import subprocess
import sys
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

import yaml
from warren.client.client import Client

from tests.harness import ROOT
from tests.harness.shared import FLEET, REGISTRY
from tests.harness.web import fetch


@dataclass(frozen=True, slots=True, kw_only=True)
class Application:
    """An application in the directory of the same name."""

    name: str
    client: Client

    @property
    def file(self) -> str:
        return str(ROOT / "examples/compose" / self.name / "compose.yaml")

    def run(self, *arguments: str, **variables: str) -> str:
        """Runs a `warren compose` command that must succeed, and returns its output."""
        done = subprocess.run(
            ["warren", "compose", *arguments],
            cwd=ROOT / "examples/compose" / self.name,
            env={**os.environ, "WARREN_CONTEXT": FLEET, "REGISTRY": REGISTRY, **variables},
            capture_output=True,
            text=True,
        )
        said = done.stdout + done.stderr
        assert done.returncode == 0, said
        return said

    def by_module(self) -> dict[str, Any]:
        """Deploys the application with warren_compose and returns the module's result."""
        options = {"src": [self.file], "context": FLEET}
        done = subprocess.run(
            [
                *("ansible", "localhost", "-c", "local", "-m", "warren.core.warren_compose"),
                *("-a", json.dumps(options), "-e", f"ansible_python_interpreter={sys.executable}"),
            ],
            cwd=ROOT,
            # Molecule forces colors, which would override ANSIBLE_NOCOLOR.
            env={**os.environ, "REGISTRY": REGISTRY, "ANSIBLE_FORCE_COLOR": "0"},
            capture_output=True,
            text=True,
        )
        _, _, answer = done.stdout.partition(" => ")
        assert done.returncode == 0, done.stdout + done.stderr
        found: dict[str, Any] = yaml.safe_load(answer)
        return found

    def exit_code(self, service: str, *command: str) -> int:
        """Runs a command in the service's first task and returns its exit code."""
        task = f"{self.name}-{service}.1"
        return self.client.execute(task, command, timeout=timedelta(seconds=10)).exit_code

    def revisions(self) -> dict[str, int]:
        """Returns each service's revision, by short name. A new revision means that tasks are
        replaced.
        """
        begin = f"{self.name}-"
        return {
            view.service.spec.name.removeprefix(begin): view.service.revision
            for view in self.client.list_services()
            if view.service.spec.name.startswith(begin)
        }

    def left(self) -> list[str]:
        """Returns the names of the application's objects that are still in the cluster."""
        found = [
            *(view.service.spec.name for view in self.client.list_services()),
            *(view.volume.spec.name for view in self.client.list_volumes()),
            *(config.spec.name for config in self.client.list_configs()),
            *(secret.spec.name for secret in self.client.list_secrets()),
        ]
        return [name for name in found if name.startswith(f"{self.name}-")]


def fetch_text(url: str, data: str | None = None) -> str:
    """Returns the response body of a GET, or of a POST if there is data."""
    return fetch(url, None if data is None else data.encode(), timeout=10)


def fetch_json(url: str, data: str | None = None) -> Any:
    return json.loads(fetch_text(url, data))
