"""Caches the files of a stopped fleet on which Warren is installed, with the cluster's context.

A snapshot is used only for the same key, which covers everything that an installation reads. It
expires after a day, so that no test meets old certificates. Each fleet has at most one snapshot.
"""

import hashlib
import json
import shutil
import time
from pathlib import Path

from tests.harness import ROOT
from tests.harness.commands import run
from tests.harness.fleet import base, fleets, locks, mounts

SOURCES = ("ansible.cfg", "playbooks", "plugins", "roles", "examples/hello", "tests/harness")
"""The agent is not listed, because the bundle's manifest has the digest of its wheel."""
MAX_AGE_SECONDS = 24 * 3600


def key_of(description: object) -> str:
    """Returns the key for a description of the hosts, their variables and their bundle."""
    digest = hashlib.sha256(json.dumps(description, sort_keys=True).encode())
    names = run("git", "ls-files", "-co", "--exclude-standard", "--", *SOURCES).stdout.splitlines()
    for name in sorted(names):
        if (ROOT / name).is_file():
            digest.update(name.encode() + hashlib.sha256((ROOT / name).read_bytes()).digest())
    return digest.hexdigest()[:16]


def restore(name: str, key: str, context: Path) -> bool:
    """Copies the snapshot to a fleet that does not exist. Returns False if there is none."""
    snapshot = base.snapshots() / f"{name}.{key}"
    with locks.held("snapshots"):
        if not snapshot.is_dir() or _is_expired(snapshot):
            return False
        fleets.STATE.mkdir(parents=True, exist_ok=True)
        run("cp", "--archive", "--no-target-directory", snapshot / "fleet", fleets.STATE / name)
        context.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(snapshot / "context.yml", context)
    return True


def save(name: str, key: str, context: Path) -> None:
    """Replaces the snapshot of a stopped fleet, and removes the expired ones of all fleets."""
    with locks.held("snapshots"):
        base.snapshots().mkdir(mode=0o700, parents=True, exist_ok=True)
        for old in base.snapshots().iterdir():
            if old.stem == name or _is_expired(old):
                mounts.remove_tree(old)
        part = base.snapshots() / f"{name}.part"
        part.mkdir()
        run("cp", "--archive", fleets.STATE / name, part / "fleet")
        shutil.copy(context, part / "context.yml")
        part.rename(part.with_suffix(f".{key}"))


def _is_expired(snapshot: Path) -> bool:
    return time.time() - snapshot.stat().st_mtime > MAX_AGE_SECONDS
