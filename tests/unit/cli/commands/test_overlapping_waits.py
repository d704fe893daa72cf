"""Tests that the commands wait for several services at once."""

from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.client import waits

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run

NAMES = ("a", "b", "c")
SERVICES = {name: {"image": "web:1"} for name in NAMES}


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def unstable(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """The number of services that each wait has seen converged before it waits for stability."""
    counts: list[int] = []
    wait_stable = waits.WaitGroup.wait_stable

    def count(group: waits.WaitGroup) -> Any:
        if group._unstable:
            counts.append(len(group._unstable))
        return wait_stable(group)

    monkeypatch.setattr(waits.WaitGroup, "wait_stable", count)
    return counts


def write(**more: Any) -> None:
    Path("compose.yaml").write_text(yaml.safe_dump({"name": "shop", "services": SERVICES | more}))


def test_apply_waits_once_for_all_new_services(warren: Run, unstable: list[int]) -> None:
    Path("app.yml").write_text(yaml.safe_dump({"services": SERVICES}))

    ran = warren("apply", "-f", "app.yml")

    assert (ran.code, unstable) == (0, [3]), ran.err


def test_up_waits_once_for_each_wave(warren: Run, unstable: list[int]) -> None:
    healthy = {name: {"condition": "service_healthy"} for name in NAMES}
    write(web={"image": "web:1", "depends_on": healthy})

    ran = warren("compose", "up")

    assert (ran.code, unstable) == (0, [3, 4]), ran.err


def test_start_waits_once_for_all_services(warren: Run, unstable: list[int]) -> None:
    write()
    warren("compose", "up", "-d")
    warren("compose", "stop")

    ran = warren("compose", "start")

    assert (ran.code, unstable) == (0, [3]), ran.err


def test_the_jobs_of_a_wave_run_at_the_same_time(warren: Run, manager: InMemoryManager) -> None:
    jobs = {name: {"image": "stays:1", "x-warren": {"job": {}}} for name in NAMES}
    completed = {name: {"condition": "service_completed_successfully"} for name in NAMES}
    write(**jobs, web={"image": "web:1", "depends_on": completed})

    ran = warren("compose", "up", "--wait-timeout", "1s")

    assert ran.code != 0
    assert all(manager.state.tasks_of(f"shop-{name}") for name in NAMES), ran.err
