"""Builds the provider and runs `tofu` with it. Nothing here contacts a provider registry.

`WARREN_TEST_TOFU=terraform` runs HashiCorp's program instead.
"""

import json
import os
import shutil
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parents[2]
_PROVIDERS = 'terraform {\n required_providers {\n warren = { source = "cuemby/warren" }\n }\n}\n'


def install_provider(directory: Path) -> Path:
    """Installs the provider in a mirror, and returns a CLI configuration that uses only that."""
    subprocess.run([ROOT / "tools/terraform-provider", directory], check=True)
    path = directory / "tofurc"
    path.write_text(f'provider_installation {{\n filesystem_mirror {{ path = "{directory}" }}\n}}')
    return path


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """A saved plan."""

    output: str
    actions: Mapping[str, str]
    """The actions by address, such as `update` or `delete+create`. Unchanged ones are left out."""
    before: Mapping[str, Any]
    """The refreshed attributes by address."""


class Tofu:
    """A working directory. Output is returned on one line, because `tofu` wraps messages."""

    def __init__(self, directory: Path, cli_config: Path, variables: Mapping[str, str]) -> None:
        name = os.environ.get("WARREN_TEST_TOFU", "tofu")
        program = shutil.which(name)
        assert program, f"{name} is not in PATH; `make test SUITES=terraform` can install tofu"
        self._program = program
        self.directory = directory
        self.environment = {
            "HOME": str(directory),
            "TF_CLI_CONFIG_FILE": str(cli_config),
            "TF_INPUT": "0",
            "TF_CLI_ARGS": "-no-color",
            "CHECKPOINT_DISABLE": "1",
            **variables,
        }
        """The complete environment, so that no proxy or credential of the user applies."""
        directory.mkdir(exist_ok=True)
        self.write("")
        self.succeed("init")

    def write(self, text: str) -> None:
        """Replaces the configuration."""
        providers = "" if "required_providers" in text else _PROVIDERS
        (self.directory / "main.tf").write_text(providers + text)

    def start(self, *arguments: str) -> subprocess.Popen[str]:
        """Starts a command whose output and errors go to one pipe."""
        return subprocess.Popen(
            [self._program, *arguments],
            cwd=self.directory,
            env=self.environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def succeed(self, *arguments: str) -> str:
        """Runs a command that must succeed, and returns its output."""
        return " ".join(self._run(arguments, 0).split())

    def fail(self, *arguments: str) -> str:
        """Runs a command that must fail, and returns its output."""
        return " ".join(self._run(arguments, 1).split())

    def apply(self, text: str | None = None) -> str:
        """Applies this configuration, or the current one."""
        if text is not None:
            self.write(text)
        return self.succeed("apply", "-auto-approve")

    def plan(self, text: str | None = None) -> Plan:
        """Plans this configuration, or the current one, and saves the plan as the file `plan`."""
        if text is not None:
            self.write(text)
        output = self.succeed("plan", "-out=plan")
        changes = self.json("show", "-json", "plan").get("resource_changes", [])
        managed = {each["address"]: each["change"] for each in changes if each["mode"] == "managed"}
        actions = {address: "+".join(change["actions"]) for address, change in managed.items()}
        return Plan(
            output=output,
            actions={address: action for address, action in actions.items() if action != "no-op"},
            before={address: change["before"] for address, change in managed.items()},
        )

    def state(self) -> dict[str, Any]:
        """Returns the attributes of each resource and data source, by address."""
        module = self.json("show", "-json").get("values", {}).get("root_module", {})
        return {each["address"]: each["values"] for each in module.get("resources", [])}

    def json(self, *arguments: str) -> Any:
        """Runs a command that prints JSON."""
        return json.loads(self._run(arguments, 0))

    def _run(self, arguments: tuple[str, ...], expected: int) -> str:
        with self.start(*arguments) as process:
            output, _ = process.communicate()
        assert process.returncode == expected, f"exit code {process.returncode}:\n{output}"
        return output
