"""Tests that dry runs show the rollouts that a new value of a secret or config starts."""

import json
from pathlib import Path

import pytest

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run


def apply(warren: Run, path: Path, manifest: object, *options: str) -> CliResult:
    path.write_text(json.dumps(manifest))
    ran = warren("apply", "-f", str(path), "-d", *options)
    assert ran.code == 0, ran.err
    return ran


@pytest.mark.parametrize(("section", "key"), [("secrets", "value"), ("configs", "content")])
def test_a_dry_run_shows_the_rollouts_that_a_new_value_starts(
    warren: Run, manager: InMemoryManager, tmp_path: Path, section: str, key: str
) -> None:
    path, service = tmp_path / "app.yml", {"image": "web:1", section: [{"name": "token"}]}
    both = {"web": service, "other": service}
    apply(warren, path, {"services": both, section: {"token": {key: "1"}}})
    changed = {"services": {"web": service}, section: {"token": {key: "2"}}}

    text = apply(warren, path, changed, "--dry-run").out
    web, token = json.loads(apply(warren, path, changed, "--dry-run", "-o", "json").out)

    assert text.startswith("service web: revision 1 -> 2 (rolling)\n")
    assert "  starts a rollout of other, web\n" in text
    assert (web["changed"], web["rollout_plan"]["to_revision"]) == (True, 2)
    assert token["rollouts"] == ["other", "web"]
    assert manager.state.services["web"].revision == 1


def test_a_dry_run_of_the_same_value_shows_no_rollout(warren: Run, tmp_path: Path) -> None:
    manifest = {
        "services": {"web": {"image": "web:1", "secrets": [{"name": "token"}]}},
        "secrets": {"token": {"value": "1"}},
    }
    apply(warren, tmp_path / "app.yml", manifest)

    ran = apply(warren, tmp_path / "app.yml", manifest, "--dry-run")

    assert ran.out == "service web: no changes\nsecret token: no changes\n"
