"""Tests that a cluster which uses no extension point loads none of their libraries."""

import subprocess
import sys
from pathlib import Path

LIBRARIES = (
    *("apprise", "cel_expr_python", "jsonschema_rs", "jwt"),
    *("warren.manager.notifier", "warren.sdk", "warren.drivers.keepalived"),
)
PROGRAM = """
import asyncio, importlib, pkgutil, sys

import warren.cli.commands, warren.cli.main, warren.manager.main, warren.worker.main
from tests.unit.manager.gateway.gateway_kit import a_site

async def use_a_manager():
    web = {"name": "web", "image": "nginx:1", "ports": [{"target": 80}]}
    route = {"name": "www", "host": "a.example.com", "service": "web"}
    declared = {"services": [web], "routes": [route], "volumes": [{"name": "data"}]}
    async with a_site() as site:
        assert (await site.ask("POST", "/declaration", declared)).status == 200
        assert (await site.ask("PATCH", "/services/web", {"replicas": 2})).status == 200
        assert (await site.ask("GET", "/security-check")).status == 200

for command in pkgutil.walk_packages(warren.cli.commands.__path__, "warren.cli.commands."):
    importlib.import_module(command.name)
asyncio.run(use_a_manager())
print([name for name in sys.argv[1:] if name in sys.modules])
for name in sys.argv[1:]:
    assert importlib.util.find_spec(name), f"{name} was renamed"
"""


def test_the_daemons_and_the_cli_load_no_library_of_an_unused_extension() -> None:
    root = Path(__file__).resolve().parents[2]
    command = [sys.executable, "-c", PROGRAM, *LIBRARIES]

    done = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)

    assert (done.returncode, done.stdout) == (0, "[]\n"), done.stderr


WITHOUT_LIBRARIES = """
import importlib, pkgutil, sys

sys.modules.update(cel_expr_python=None, jsonschema_rs=None)  # Importing them now fails.
for package in map(importlib.import_module, sys.argv[1:]):
    for module in pkgutil.walk_packages(package.__path__, f"{package.__name__}."):
        importlib.import_module(module.name)
"""


def test_the_worker_and_the_cli_need_no_library_that_only_managers_have() -> None:
    """The import contracts in `pyproject.toml` also cover the imports inside functions."""
    packages = ("warren.worker", "warren.cli", "warren.client", "warren.bootstrap")
    command = [sys.executable, "-c", WITHOUT_LIBRARIES, *packages]

    done = subprocess.run(command, capture_output=True, text=True, check=False)

    assert done.returncode == 0, done.stderr
