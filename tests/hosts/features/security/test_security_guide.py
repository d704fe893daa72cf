"""Runs the example of docs/security/security-check.md as a viewer."""

import json
import subprocess
import sys
from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model import manifest

from tests.harness import documented
from tests.harness.shared import FLEET, REGISTRY

NAME, VIEWER = "checked", "security-viewer"
MINUTE = timedelta(minutes=1)


def warren(*words: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "warren.cli.main", *words]
    return subprocess.run(command, capture_output=True, text=True, check=False)


@pytest.fixture
def viewer(client: Client, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Makes a viewer's credential the only context."""
    file = str(tmp_path / "viewer.yml")
    warren("--context", FLEET, "access", "issue", VIEWER, "--role", "viewer", "--file", file)
    with monkeypatch.context() as patch:
        patch.setenv("WARREN_CONFIG_DIR", str(tmp_path / "config"))
        patch.setenv("WARREN_CONTEXT", VIEWER)
        warren("context", "add", VIEWER, file).check_returncode()
        yield
    client.revoke_access(VIEWER)


@pytest.fixture
def service(client: Client) -> Iterator[None]:
    (example,) = documented.services_in("security/security-check.md")
    # The image's own command writes to the root file system.
    command = ["busybox", "httpd", "-f", "-p", "8080", "-h", "/tmp"]
    own = {
        "name": NAME,
        "image": f"{REGISTRY}/hello:1",
        "command": command,
        "stop_grace_period": "1s",
    }
    health = {**example["health"], "interval": "1s", "timeout": "1s"}
    client.apply_service(*manifest.parse_service({**example, **own, "health": health}))
    yield
    client.delete_service(NAME)
    wait_service_gone(client, NAME, timeout=MINUTE)


@pytest.mark.usefixtures("service", "viewer")
def test_the_example_runs_and_has_no_findings(client: Client) -> None:
    report: Any = json.loads(warren("security", "check", "--isolation", "-o", "json").stdout)

    statuses = {each["id"]: each["status"] for each in report["checks"]}
    assert [each for each in report["findings"] if each["object"] == f"service {NAME}"] == []
    assert report["summary"]["errors"] == 0
    assert (statuses["ISO-01"], statuses["HOST-01"]) == ("passed", "skipped")
    wait_service(client, NAME, timeout=MINUTE)
