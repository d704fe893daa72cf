"""Tests the cache of installed fleets."""

import os
import shutil

import pytest

from tests.harness import snapshots
from tests.harness.fleet import base, fleets, locks


@pytest.fixture
def context(tmp_path, monkeypatch):
    """Returns the context file of the fleet `a`, which has a snapshot with the key `one`."""
    monkeypatch.setenv("WARREN_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr(fleets, "STATE", tmp_path / "fleets")
    monkeypatch.setattr(locks, "LOCKS", tmp_path / "locks")
    (fleets.STATE / "a").mkdir(parents=True)
    (fleets.STATE / "a/disk").write_text("installed")
    context = tmp_path / "context.yml"
    context.write_text("credential")
    snapshots.save("a", "one", context)
    shutil.rmtree(fleets.STATE)
    context.unlink()
    return context


def test_only_the_same_key_restores_the_hosts_and_the_context(context):
    assert (snapshots.restore("a", "two", context), fleets.STATE.exists()) == (False, False)

    assert snapshots.restore("a", "one", context)
    assert [(fleets.STATE / "a/disk").read_text(), context.read_text()] == [
        "installed",
        "credential",
    ]


def test_an_old_snapshot_is_not_used(context):
    os.utime(base.snapshots() / "a.one", (0, 0))

    assert not snapshots.restore("a", "one", context)


def test_a_fleet_has_one_snapshot(context):
    snapshots.restore("a", "one", context)

    snapshots.save("a", "two", context)

    assert [path.name for path in base.snapshots().iterdir()] == ["a.two"]
