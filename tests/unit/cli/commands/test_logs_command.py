"""Tests how `warren logs` selects and formats lines."""

import io
import sys
from datetime import UTC, datetime, timedelta

import pytest
from warren.api import warren_pb2
from warren.cli.commands import logs
from warren.cli.main import main
from warren.model.rollouts import CanaryStep, Strategy, UpdatePolicy
from warren.model.services import ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run


@pytest.fixture(autouse=True)
def lines(manager: InMemoryManager) -> None:
    manager.put(ServiceSpec(name="web", image="web:1", replicas=2))
    manager.hosts.log_lines = [
        warren_pb2.LogLine(task_id="web.1", line=b"one"),
        warren_pb2.LogLine(task_id="web.2", line=b"two"),
    ]
    for line, text in zip(manager.hosts.log_lines, ("10:00", "12:00"), strict=True):
        line.time.FromJsonString(f"2026-06-01T{text}:00Z")


@pytest.mark.parametrize(
    ("options", "shown"),
    [
        (["--since", "2026-06-01T11:00"], "web.2 | two\n"),
        (["--since", "2026-06-01T13:00+02:00"], "web.2 | two\n"),
        (["--until", "2026-06-01T11:00Z"], "web.1 | one\n"),
        (["--since", "0s"], ""),
    ],
)
def test_lines_are_filtered_by_time(warren: Run, options: list[str], shown: str) -> None:
    """The time filter also works with a manager of an older release, which this one simulates."""
    assert warren("logs", "web", *options) == CliResult(0, shown, "")


def test_a_canary_is_distinguished_from_the_old_task_in_its_slot(warren, manager):
    canary = UpdatePolicy(strategy=Strategy.CANARY, steps=(CanaryStep(weight=10, manual=True),))
    manager.put(ServiceSpec(name="web", image="web:2", replicas=2, update=canary))

    lines = warren("logs", "web").out.splitlines()

    assert sorted(lines) == ["web.1 r1 | one", "web.1 r2 | one", "web.2 r1 | two"]


@pytest.fixture
def two_services(manager: InMemoryManager) -> None:
    """Adds log lines of `web` at 10:00 and 12:00, and of `db` at 11:00."""
    manager.put(ServiceSpec(name="db", image="db:1"))
    between = warren_pb2.LogLine(task_id="db.1", line=b"between")
    between.time.FromJsonString("2026-06-01T11:00:00Z")
    manager.hosts.log_lines.append(between)


@pytest.mark.usefixtures("two_services")
def test_lines_of_several_services_are_merged_by_time(warren: Run) -> None:
    shown = "web.1 | one\ndb.1  | between\nweb.2 | two\n"

    assert warren("logs", "web", "db") == CliResult(0, shown, "")


@pytest.mark.usefixtures("two_services")
def test_several_services_are_followed_together(warren: Run, monkeypatch) -> None:
    monkeypatch.setattr("warren.manager.api.log_lines.LATE_LINE_WAIT", timedelta(seconds=0.5))
    soon = datetime.now(UTC) + timedelta(seconds=1)

    ran = warren("logs", "-f", "web", "db", "--until", soon.isoformat())

    shown = ["db.1  | between", "web.1 | one", "web.2 | two"]
    assert (ran.code, sorted(ran.out.splitlines()), ran.err) == (0, shown, "")


@pytest.mark.parametrize("options", [(), ("--follow",)])
def test_an_unknown_service_among_several_is_reported(
    warren: Run, options: tuple[str, ...]
) -> None:
    ran = warren("logs", "web", "wbe", *options)

    assert (ran.code, ran.err) == (1, "warren: no service or task named wbe\n")


def test_a_duration_is_relative_to_now() -> None:
    before = datetime.now(UTC)

    found = logs.parse_time("1h30m")

    assert before <= found + timedelta(minutes=90) <= datetime.now(UTC)


def test_an_invalid_time_is_rejected(warren: Run) -> None:
    ran = warren("logs", "web", "--since", "yesterday")

    assert ran.code == 2
    assert "'yesterday' is neither a duration such as 10m nor a time such as" in ran.err


@pytest.mark.parametrize(
    ("no_color", "shown"),
    [
        ("", "\x1b[36mweb.1 | \x1b[0mone\x1b[0m\n\x1b[33mweb.2 | \x1b[0mtwo\x1b[0m\n"),
        ("1", "web.1 | one\nweb.2 | two\n"),
    ],
)
def test_each_task_has_a_color_on_a_terminal(
    endpoint: str, monkeypatch: pytest.MonkeyPatch, no_color: str, shown: str
) -> None:
    terminal = io.StringIO()
    monkeypatch.setattr(terminal, "isatty", lambda: True, raising=False)
    monkeypatch.setattr(sys, "stdout", terminal)
    monkeypatch.setenv("NO_COLOR", no_color)
    monkeypatch.setenv("WARREN_ENDPOINTS", endpoint)

    main(("logs", "web"))

    assert terminal.getvalue() == shown
