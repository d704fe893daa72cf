"""Tests that control characters in text from the cluster are escaped in piped output."""

import json
from datetime import UTC, datetime
from pathlib import Path

import pytest
import yaml
from warren.model.events import Event, EventKind
from warren.model.tasks import TaskState
from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run

RAW = "a\x1b[2J\x1b[8m\x1b]0;b\x07\rc\x9b2J\u202ed\u200fe"
ESCAPED = r"a\x1b[2J\x1b[8m\x1b]0;b\x07\rc\u009b2J\u202ed\u200fe"


@pytest.mark.parametrize("flags", [(), ("--output", "json"), ("--output", "yaml")])
def test_a_task_message_is_escaped_in_every_format(
    warren: Run, manager: InMemoryManager, flags: tuple[str, ...]
) -> None:
    manager.put(a_spec())
    manager.change_task("web.1", state=TaskState.RESTARTING, message=RAW)

    printed = warren("service", "ps", "web", *flags).out

    assert "0;b" in printed
    assert printed.replace("\n", "").isprintable()


@pytest.mark.parametrize("label", [RAW, "a\u202eb", "a\x85b", "a\r\n", "köln\u2028"])
def test_json_and_yaml_still_parse_to_the_stored_value(
    warren: Run, manager: InMemoryManager, label: str
) -> None:
    manager.put(a_spec(labels={"note": label}))

    as_json = warren("service", "inspect", "web", "-o", "json").out
    as_yaml = warren("service", "inspect", "web").out

    assert (as_json + as_yaml).replace("\n", "").isprintable()
    found = [json.loads(as_json), yaml.safe_load(as_yaml)]
    assert [each["labels"] for each in found] == [{"note": label}] * 2


def test_an_event_is_one_line(warren: Run, manager: InMemoryManager) -> None:
    at = datetime(2026, 1, 1, tzinfo=UTC)
    message = f"{RAW}\nw2 is down"
    manager.record_events(Event(index=7, at=at, kind=EventKind.ROLLOUT_ENDED, message=message))

    assert warren("events").out == f"2026-01-01T00:00:00.000Z  {ESCAPED}\\nw2 is down\n"


def test_a_change_in_a_plan_is_one_line(warren: Run, tmp_path: Path) -> None:
    file = tmp_path / "web.yml"
    file.write_text(json.dumps({"volumes": {"data": {"labels": {"a": f"{RAW}\nb"}}}}))

    printed = warren("apply", "-f", str(file), "--dry-run", "--show-values").out

    assert f"  {ESCAPED}\\nb\n" in printed


def test_an_error_is_escaped(warren: Run) -> None:
    assert ESCAPED in warren("apply", "-f", RAW).err
