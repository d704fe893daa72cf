"""Tests that `warren support-bundle` includes diagnostics but none of the planted secrets."""

import json
import subprocess
import tarfile
from pathlib import Path

import pytest
from warren import config
from warren.client import support
from warren.config import Config

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run
from tests.unit.store.audit_lines import some_lines

PLANTED = "planted-3f9a-secret"
MANIFEST = f"""
secrets: [{{name: db, value: {PLANTED}-db}}]
configs: [{{name: nginx, content: "key {PLANTED}-config"}}]
volumes: [{{name: data, labels: {{key: {PLANTED}-volume}}}}]
services:
  - name: web
    image: web:1
    env: {{PASSWORD: {PLANTED}-env, name: {PLANTED}-name, image: {PLANTED}-image}}
    command: [run, "--token={PLANTED}-command"]
    args: ["--key={PLANTED}-args"]
    labels: {{key: {PLANTED}-label}}
    health: {{http: {{port: 80, path: "/?key={PLANTED}-path"}}}}
    secrets: [{{name: db}}]
"""
JOURNAL = f"INFO node w1: somebody wrote {PLANTED}-args, and {PLANTED}-env\n"


@pytest.fixture(autouse=True)
def host(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Simulates a host that runs no daemons and whose journal contains secrets."""

    def run(command: list[str], **options: object) -> subprocess.CompletedProcess[str]:
        return subprocess.CompletedProcess(command, 0, JOURNAL, "")

    monkeypatch.setattr(config, "load", lambda: Config(run_dir=tmp_path / "run"))
    monkeypatch.setattr(subprocess, "run", run)


def unpacked(path: Path) -> dict[str, str]:
    with tarfile.open(path) as archive:
        files = {entry.name: archive.extractfile(entry) for entry in archive}
        return {
            name.partition("/")[2]: file.read().decode() for name, file in files.items() if file
        }


def test_the_bundle_has_the_cluster_and_no_secret(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    (tmp_path / "app.yml").write_text(MANIFEST)
    applied = warren("apply", "-f", str(tmp_path / "app.yml"), "--owner", "shop")
    manager.write_audit([some_lines(1)[0].line])
    path = tmp_path / "help.tar.gz"

    written = warren("support-bundle", str(path), "--since", "100000d")

    assert (applied.code, written.code) == (0, 0), applied.err + written.err
    files = unpacked(path)
    assert PLANTED not in "".join(files.values())
    (web,) = json.loads(files["cluster/services.json"])
    assert (web["name"], web["image"], len(web["tasks"])) == ("web", "web:1", 1)
    assert web["env"] == dict.fromkeys(("PASSWORD", "name", "image"), "(hidden)")
    assert files["host/journal.log"].startswith("INFO node w1: somebody wrote ")
    assert json.loads(files["cluster/audit.jsonl"])["by"] == "alice"
    assert path.stat().st_mode & 0o777 == 0o600


def test_the_contents_can_be_listed_in_advance(warren: Run, tmp_path: Path) -> None:
    listed = warren("support-bundle", "--list", "-o", "json")
    path = tmp_path / "help.tar.gz"
    written = warren("support-bundle", str(path))

    names = [part["name"] for part in json.loads(listed.out)]
    missing = json.loads(unpacked(path)["missing.json"])
    assert set(names) == set(unpacked(path)) - {"missing.json"} | set(missing)
    assert set(missing) == {
        "host/manager-metrics.txt",
        "host/manager-tasks.txt",
        "host/worker-tasks.txt",
    }
    assert all(f"not included: {name}: " in written.out for name in missing)


def test_an_existing_archive_is_not_overwritten(warren: Run, tmp_path: Path) -> None:
    path = tmp_path / "help.tar.gz"
    path.write_text("mine")

    refused = warren("support-bundle", str(path))

    assert (refused.code, refused.err) == (1, f"warren: {path}: already exists\n")
    assert path.read_text() == "mine"


def test_the_manual_names_every_file() -> None:
    manual = (Path(__file__).parents[4] / "docs/monitor/debugging.md").read_text()

    assert [part.name for part in support.PARTS if f"`{part.name}`" not in manual] == []


def test_debug_requires_a_daemon_on_this_host(warren: Run, tmp_path: Path) -> None:
    away = warren("debug", "tasks", "manager")
    long = warren("debug", "profile", "worker", "--for", "2m")

    socket = tmp_path / "run/manager-debug.sock"
    assert (away.code, away.err) == (
        1,
        f"warren: {socket}: No such file or directory: is the daemon running on this host?\n",
    )
    assert (long.code, long.err) == (1, "warren: --for: must be at most 60s\n")
