"""Reads the audit trail in pages, newest first, at a cost that does not depend on its length.

Lines are ordered by number and time, so a binary search finds where a page starts. A filter can
skip many lines, so a page also ends when `SCAN_BYTES_MAX` have been read.
"""

import json
import os
from bisect import bisect_left
from collections.abc import Callable, Generator, Iterator
from contextlib import closing, suppress
from dataclasses import dataclass, field, replace
from datetime import datetime
from pathlib import Path
from typing import Any, BinaryIO

from warren.model.audit import AuditQuestion, breaches
from warren.store import audit_file

SCAN_BYTES_MAX = 2 * 2**20
"""The amount of the trail that one page searches, which is about 7,000 entries."""
PROBLEMS_MAX = 10
_BLOCK_BYTES = 2**16

Entry = dict[str, Any]


@dataclass(frozen=True, slots=True, kw_only=True)
class PageRequest:
    """The filters and the position of a page."""

    question: AuditQuestion = field(default_factory=AuditQuestion)
    before: int = 0
    """The number that all entries are below, or 0 to start at the newest."""
    until: datetime | None = None
    limit: int = 100

    def is_too_new(self, entry: Entry) -> bool:
        """Returns True if the page starts before this entry."""
        is_late = self.until is not None and _time(entry) > self.until
        return is_late or 0 < self.before <= entry["number"]

    def is_too_old(self, entry: Entry) -> bool:
        """Returns True if neither this entry nor an older one can match."""
        return self.question.since is not None and _time(entry) < self.question.since


@dataclass(frozen=True, slots=True, kw_only=True)
class AuditPage:
    """Matching entries, newest first."""

    entries: tuple[Entry, ...] = ()
    next: int | None = None
    """The `before` of the next page, or None if there is nothing left to search."""
    problems: tuple[str, ...] = ()
    """The gaps and modifications in the part of the trail that was searched."""


def read(directory: Path, request: PageRequest, scan_bytes: int = SCAN_BYTES_MAX) -> AuditPage:
    """Returns a page. Raises OSError if the files cannot be read."""
    searched: list[str] = []
    with closing(_newest_first(directory, request.is_too_new)) as lines:
        page = _collect(lines, request, scan_bytes, searched)
    return replace(page, problems=tuple(breaches(reversed(searched)))[-PROBLEMS_MAX:])


def _collect(
    lines: Iterator[bytes], request: PageRequest, bytes_left: int, searched: list[str]
) -> AuditPage:
    """Fills a page, and appends each line that it reads to `searched`."""
    found: list[Entry] = []
    for line in lines:
        searched.append(line.decode(errors="replace"))
        if (entry := _parse(line)) is not None:
            if request.is_too_old(entry):
                break
            if len(found) == request.limit or bytes_left <= 0:
                return AuditPage(entries=tuple(found), next=entry["number"] + 1)
            if request.question.fits(entry):
                found.append(entry)
        bytes_left -= len(line)
    return AuditPage(entries=tuple(found))


def _newest_first(
    directory: Path, is_too_new: Callable[[Entry], bool]
) -> Generator[bytes, None, None]:
    for path in reversed(audit_file.files(directory)):
        # The writer may have removed the oldest file since the directory was listed.
        with suppress(FileNotFoundError), path.open("rb") as file:
            yield from _lines_before(file, _end_of_page(file, is_too_new))


def _end_of_page(file: BinaryIO, is_too_new: Callable[[Entry], bool]) -> int:
    """Returns the offset after the last entry that is not too new."""

    def seek_line(offset: int) -> int:
        """Moves to the first line that starts at or after the offset."""
        file.seek(max(offset - 1, 0))
        if offset:
            file.readline()
        return file.tell()

    def is_past_end(offset: int) -> bool:
        seek_line(offset)
        entry = next(filter(None, map(_parse, file)), None)
        return entry is None or is_too_new(entry)

    if is_past_end(0):
        return 0
    return seek_line(bisect_left(range(file.seek(0, os.SEEK_END)), True, key=is_past_end))


def _lines_before(file: BinaryIO, end: int) -> Iterator[bytes]:
    """Yields the complete lines before an offset, last first. The last may still be written."""
    rest, is_complete = b"", False
    while end:
        start = max(end - _BLOCK_BYTES, 0)
        file.seek(start)
        rest, *lines = (file.read(end - start) + rest).split(b"\n")
        if lines and not is_complete:
            is_complete = True
            lines.pop()
        yield from reversed(lines)
        end = start
    if is_complete:
        yield rest


def _parse(line: bytes) -> Entry | None:
    """Returns the entry, or None if the line is damaged."""
    with suppress(ValueError, TypeError):
        match entry := json.loads(line):
            case {"number": int(), "time": str(), "by": str(), "changes": list(changes)}:
                is_named = all(isinstance(dict(each).get("object"), str) for each in changes)
                return dict(entry) if is_named and _time(entry).tzinfo else None
    return None


def _time(entry: Entry) -> datetime:
    return datetime.fromisoformat(entry["time"])
