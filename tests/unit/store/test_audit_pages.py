"""Tests reading the audit trail in pages."""

import json
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from warren.model.audit import AuditLine, AuditQuestion, digest, time_text
from warren.store import audit_file, audit_pages
from warren.store.audit_file import AuditFile
from warren.store.audit_pages import AuditPage, PageRequest

START = datetime(2026, 6, 1, tzinfo=UTC)


def at(number: int) -> datetime:
    return START + timedelta(minutes=number)


def write_trail(directory: Path, count: int, *, lines_per_file: int = 7, origin: str = "") -> None:
    """Writes one entry per minute. Every fifth is by bob, and entry N changes the service webN."""
    file, previous = AuditFile(directory, lines_per_file=lines_per_file), ""
    for number in range(1, count + 1):
        entry = {
            "number": number,
            "time": time_text(at(number)),
            "by": "alice" if number % 5 else "bob",
            "origin": origin,
            "changes": [{"object": f"service web{number}", "did": "created"}],
            "previous": previous,
        }
        line = json.dumps(entry, separators=(",", ":"))
        file.put(AuditLine(number=number, line=line))
        previous = digest(line)


def numbers(page: AuditPage) -> list[int]:
    return [entry["number"] for entry in page.entries]


def all_pages(directory: Path, request: PageRequest, **limits: int) -> list[list[int]]:
    page = audit_pages.read(directory, request, **limits)
    assert page.problems == ()
    rest = all_pages(directory, replace(request, before=page.next), **limits) if page.next else []
    return [numbers(page), *rest]


@pytest.mark.parametrize("origin", ["", "x" * 70_000], ids=["short", "longer than a block"])
def test_pages_cover_all_files_newest_first(tmp_path: Path, origin: str) -> None:
    write_trail(tmp_path, 12, origin=origin)

    found = all_pages(tmp_path, PageRequest(limit=4))

    assert found == [[12, 11, 10, 9], [8, 7, 6, 5], [4, 3, 2, 1]]


@pytest.mark.parametrize(
    ("wanted", "expected"),
    [
        (PageRequest(question=AuditQuestion(by="b*")), [20, 15, 10, 5]),
        (PageRequest(question=AuditQuestion(object="web3")), [3]),
        (PageRequest(question=AuditQuestion(since=at(6)), until=at(9)), [9, 8, 7, 6]),
        (PageRequest(until=at(0)), []),
        (PageRequest(before=1), []),
    ],
)
def test_filters_select_entries(tmp_path: Path, wanted: PageRequest, expected: list[int]) -> None:
    write_trail(tmp_path, 20)

    assert all_pages(tmp_path, wanted) == [expected]


def test_a_search_that_reads_too_much_continues_on_the_next_page(tmp_path: Path) -> None:
    write_trail(tmp_path, 20)

    found = all_pages(tmp_path, PageRequest(question=AuditQuestion(object="web1")), scan_bytes=1500)

    assert found == [[], [], [1]]


def test_a_page_in_the_middle_parses_few_other_lines(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_trail(tmp_path, 1500, lines_per_file=500)
    parsed, loads = [], json.loads

    def counting(line: bytes) -> Any:
        parsed.append(line)
        return loads(line)

    monkeypatch.setattr(json, "loads", counting)

    page = audit_pages.read(tmp_path, PageRequest(until=at(750), limit=2))

    assert (numbers(page), page.next) == ([750, 749], 749)
    assert len(parsed) < 30


def test_a_line_that_is_being_written_is_ignored(tmp_path: Path) -> None:
    write_trail(tmp_path, 2)
    with audit_file.files(tmp_path)[-1].open("a") as file:
        file.write('{"number":3,"ti')

    assert all_pages(tmp_path, PageRequest()) == [[2, 1]]


@pytest.mark.parametrize("damage", [b"\xff\0", b"[]", b'{"number":3}'])
def test_damage_is_reported_and_hides_no_other_entry(tmp_path: Path, damage: bytes) -> None:
    write_trail(tmp_path, 5)
    (path,) = audit_file.files(tmp_path)
    lines = path.read_bytes().splitlines()
    path.write_bytes(b"\n".join([*lines[:2], damage, *lines[3:], b""]))

    page = audit_pages.read(tmp_path, PageRequest(before=5))

    assert numbers(page) == [4, 2, 1]
    assert page.problems[-1] == "line 3 is missing"


def test_a_manager_without_a_trail_has_an_empty_page(tmp_path: Path) -> None:
    assert audit_pages.read(tmp_path / "audit", PageRequest()) == AuditPage()
