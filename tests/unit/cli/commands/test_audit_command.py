"""Tests how `warren audit` shows and verifies the audit trail."""

import json

import pytest

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run
from tests.unit.store.audit_lines import some_lines


@pytest.fixture
def lines(manager: InMemoryManager) -> list[str]:
    """Writes three entries to the manager's audit trail and returns them."""
    lines = [each.line for each in some_lines(3)]
    manager.write_audit(lines)
    return lines


def test_changes_are_printed_as_text_and_as_json(warren: Run, lines: list[str]) -> None:
    told = warren("audit", "--object", "service web-2", "--by", "alice")
    data = warren("audit", "--object", "web-2", "-o", "json")
    none = warren("audit", "--since", "1h")

    assert told.out == "2026-06-01T12:00:02.000Z  alice: service web-2 created\n"
    assert data.out == f"{lines[1]}\n"
    assert (none.code, none.out) == (0, "")


def test_an_entry_shows_the_changed_fields_and_the_new_image(
    warren: Run, manager: InMemoryManager
) -> None:
    change = {"object": "service web", "did": "changed", "fields": ["image", "env"]}
    line = {
        "time": "2026-06-01T12:00:02.000Z",
        "by": "alice",
        "origin": "job 7",
        "changes": [{**change, "image": "web:2"}, {"object": "lease l", "did": "taken"}],
    }
    manager.write_audit([json.dumps(line)])

    assert warren("audit").out == (
        "2026-06-01T12:00:02.000Z  alice (job 7): service web changed (image, env; image web:2), "
        "lease l taken\n"
    )


def test_a_check_reports_missing_entries(
    warren: Run, manager: InMemoryManager, lines: list[str]
) -> None:
    whole = warren("audit", "--check")
    some = warren("audit", "--check", "--by", "alice")
    manager.write_audit([lines[0], lines[2]])
    broken = warren("audit", "--check")

    assert (whole.code, whole.out) == (0, "verified 3 entries: none missing or modified\n")
    assert (some.code, some.err) == (
        1,
        "warren: --check: cannot be combined with --since, --object or --by\n",
    )
    assert (broken.code, broken.out) == (1, "line 2 is missing\n")
