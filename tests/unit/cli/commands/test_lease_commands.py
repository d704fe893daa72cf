"""Tests `warren cluster lease` against an in-memory manager."""

import sys
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from warren.client import Client, stacks

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run

LEASE = ("cluster", "lease")


def test_a_lease_is_taken_shown_renewed_and_released(warren: Run) -> None:
    words = ("take", "--reason", "new kernel", "--job", "https://ci.example/7")
    claim = warren(*LEASE, *words).out.strip()

    other = warren(*LEASE, "take")
    shown = warren(*LEASE, "show").out.splitlines()[1]
    renewed = warren(*LEASE, "renew", claim)
    released = warren(*LEASE, "release", claim)
    late = warren(*LEASE, "release", claim)

    assert claim.startswith("maintenance:")
    assert (other.code, len(other.err.splitlines())) == (1, 1)
    assert "for 'new kernel' (https://ci.example/7) until" in other.err
    assert "new kernel" in shown
    assert renewed.out.startswith("maintenance: valid until ")
    assert (released.code, released.err) == (0, "")
    assert late.err == "lease maintenance was no longer held\n"
    assert len(warren(*LEASE, "show").out.splitlines()) == 1


def test_a_command_runs_under_a_lease_and_returns_its_exit_code(warren: Run) -> None:
    script = "import os, sys; sys.exit(3 if os.environ['WARREN_LEASE'] else 0)"

    ran = warren(*LEASE, "run", "--", sys.executable, "-c", script)
    missing = warren(*LEASE, "run", "--", "/no/such/command")
    nothing = warren(*LEASE, "run")

    assert (ran.code, ran.err) == (3, "")
    assert missing.err == "warren: command: /no/such/command: No such file or directory\n"
    assert nothing.err == "warren: command: specify the command after --\n"
    assert len(warren(*LEASE, "show").out.splitlines()) == 1


def test_a_command_ends_when_its_lease_is_lost(warren: Run) -> None:
    """Another client breaks the lease while the command is running."""
    script = (
        "import time; from warren.cli import main;"
        "main.main(['cluster', 'lease', 'take', '--break-because', 'it hangs']); time.sleep(60)"
    )

    ran = warren(*LEASE, "run", "--valid", "10s", "--", sys.executable, "-c", script)

    assert ran.code == 1
    assert "lease maintenance was lost" in ran.err


def test_a_node_is_drained_only_under_a_lease_that_is_held(warren: Run) -> None:
    claim = warren(*LEASE, "take").out.strip()
    drain = ("node", "update", "m3", "--availability", "drain", "--lease", claim)
    drained = warren(*drain)

    released = warren(*LEASE, "release", claim)
    broken = warren(*LEASE, "take", "--break-because", "m3 stays off")
    refused = warren("node", "update", "m2", "--availability", "drain", "--lease", claim)

    assert drained.out == "m3: changed\n"
    assert released.err == (
        "lease maintenance stays blocked until these nodes are back in service: m3 is drained\n"
    )
    assert broken.code == 0
    assert "lease maintenance was lost" in refused.err


@pytest.mark.parametrize("is_lost", [False, True])
def test_the_deferred_removals_of_an_apply_need_its_lease(
    warren: Run,
    manager: InMemoryManager,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    is_lost: bool,
) -> None:
    file, wait_gone = tmp_path / "shop.yml", stacks.wait_gone
    file.write_text(
        "secrets: {key: {value: x}}\nservices: {web: {image: 'web:1', secrets: [{name: key}]}}"
    )
    warren("apply", "-f", str(file), "--owner", "shop")
    file.write_text("configs: {other: {content: x}}")
    claim = warren(*LEASE, "take").out.strip()

    def wait_and_lose(client: Client, *arguments: Any, **options: Any) -> None:
        wait_gone(client, *arguments, **options)
        if is_lost:
            client.take_lease("maintenance", valid=timedelta(minutes=1), break_because="test")

    monkeypatch.setattr(stacks, "wait_gone", wait_and_lose)
    pruned = warren("apply", "-f", str(file), "--owner", "shop", "--prune", "--lease", claim)

    assert (pruned.code, "was lost" in pruned.err) == (int(is_lost), is_lost)
    assert list(manager.state.secrets) == ["key"] * is_lost


def test_a_ranking_is_written_only_under_a_lease_that_is_held(warren: Run) -> None:
    claims = [warren(*LEASE, "take", "--break-because", "test").out.strip() for _ in range(2)]

    planned = warren("ranking", "set", "idle", "--lease", claims[0], "--dry-run")
    lost, held = (warren("ranking", "set", "idle", "--lease", each) for each in claims)

    assert planned == lost
    assert ("was lost" in lost.err, held.code) == (True, 0)
