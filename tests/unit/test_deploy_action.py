"""The GitHub Action: a plan as a comment in pull requests, else the deployment."""

import os
import subprocess
import sys
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

import pytest
from warren.api import certificates
from warren.client import contexts
from warren.model.services import ServiceSpec

from tests.in_memory.fixtures import config_dir, manager, start_manager
from tests.in_memory.manager import InMemoryManager

__all__ = ["config_dir", "manager", "start_manager"]

ROOT = Path(__file__).resolve().parents[2]
WEB = "service: {name: web, image: 'web:1'}\n"
GH = """#!/bin/sh
case "$*" in *--edit-last*) exit 1;; esac  # there is no comment yet
for last; do :; done
cp "$last" "$COMMENT"
"""


@dataclass
class Action:
    """One job on a runner, whose `gh` keeps the comment in a file."""

    directory: Path
    context: str

    def run(self, manifest: str, pull_request: str = "", owner: str = "") -> tuple[int, str, str]:
        """Its exit code, what it printed, and the comment."""
        programs, comment = self.directory / "bin", self.directory / "comment.md"
        programs.mkdir(exist_ok=True)
        (programs / "gh").write_text(GH)
        (programs / "gh").chmod(0o755)
        (self.directory / "web.yml").write_text(manifest)
        environment = {
            "PATH": f"{programs}:{Path(sys.executable).parent}:{os.environ['PATH']}",
            "COMMENT": str(comment),
            "FILE": "web.yml",
            "OWNER": owner,
            "CONTEXT": self.context,
            "WAIT_TIMEOUT": "30s",
            "PULL_REQUEST": pull_request,
        }
        done = subprocess.run(
            [ROOT / "tools/deploy-action"],
            cwd=self.directory,
            env=environment,
            check=False,
            capture_output=True,
            text=True,
        )
        said = comment.read_text() if comment.exists() else ""
        return done.returncode, done.stdout, said


@pytest.fixture
def action(manager: InMemoryManager, tmp_path: Path) -> Action:
    key = certificates.new_key()
    request = certificates.signing_request(key, "ci")
    context = contexts.Context(
        cluster="demo",
        endpoints=(manager.listen_tls(),),
        ca_cert=manager.authority.certificate,
        client_cert=certificates.sign_operator(
            manager.authority, request, name="ci", now=datetime.now(UTC)
        ),
        client_key=str(key),
    )
    return Action(tmp_path, contexts.to_text(context))


def test_a_pull_request_gets_the_plan_and_changes_nothing(
    action: Action, manager: InMemoryManager
) -> None:
    code, printed, comment = action.run(WEB, pull_request="7")

    plan = "".join(f"    {line}\n" for line in printed.splitlines())
    assert (code, comment) == (0, f"**What Warren will do for `web.yml`**\n\n{plan}")
    assert "service web" in plan
    assert manager.state.services == {}


def test_a_manifest_that_is_refused_fails_the_check_and_says_why(action: Action) -> None:
    code, _, comment = action.run("service: {name: web, imaeg: 'web:1'}\n", pull_request="7")

    assert code == 1
    assert comment.startswith("**Warren refuses `web.yml`**\n\n    warren: ")
    assert "imaeg" in comment


def test_after_the_merge_the_services_are_deployed(
    action: Action, manager: InMemoryManager
) -> None:
    code, printed, comment = action.run(WEB)

    assert (code, printed, comment) == (0, "web: created, revision 1, 1 of 1 tasks run\n", "")
    assert manager.state.services["web"].spec == ServiceSpec(name="web", image="web:1")


def test_what_its_owner_declares_no_longer_is_shown_and_then_removed(
    action: Action, manager: InMemoryManager
) -> None:
    action.run(WEB, owner="shop")
    other = WEB.replace("name: web", "name: api")

    _, _, comment = action.run(other, pull_request="7", owner="shop")
    there = sorted(manager.state.services)
    code, _, _ = action.run(other, owner="shop")

    assert "    service web: is removed\n" in comment
    assert (code, there, sorted(manager.state.services)) == (0, ["web"], ["api"])
