"""Defines the audit trail, a hash chain with one line for each change by a user.

`apply` produces the lines, so they are identical on every manager. This module has the code that
readers share: filtering, and detecting missing or modified lines.
"""

import hashlib
import json
from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime
from fnmatch import fnmatchcase
from typing import Any

from warren.model.records import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class AuditLine:
    """The latest line of the audit trail. Written by `apply`."""

    number: int
    """The sequence number, which starts at 1 and has no gaps."""
    line: str
    """The JSON text, without the line break."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AuditQuestion:
    """A filter for audit lines. An empty field matches every line."""

    since: datetime | None = None
    object: str = ""
    """An object such as `service web`, or `web` for any kind with that name. `*` is a wildcard."""
    by: str = ""
    """The user name. `*` is a wildcard."""

    def fits(self, line: Mapping[str, Any]) -> bool:
        """Returns True if the line matches the filter."""
        if self.since is not None and datetime.fromisoformat(line["time"]) < self.since:
            return False
        if self.by and not fnmatchcase(line["by"], self.by):
            return False
        return not self.object or any(
            self._matches_object(each["object"]) for each in line["changes"]
        )

    def _matches_object(self, found: str) -> bool:
        name = found.rpartition(" ")[2]
        return fnmatchcase(found, self.object) or fnmatchcase(name, self.object)


def digest(line: str) -> str:
    """Returns the digest that the next line stores in `previous`."""
    return hashlib.sha256(line.encode()).hexdigest()


def time_text(time: datetime) -> str:
    """Formats a timestamp identically on every manager."""
    return time.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def breaches(lines: Iterable[str]) -> Iterator[str]:
    """Yields a message for each gap or modification in consecutive audit lines."""
    before: str | None = None
    number = 0
    for line in lines:
        try:
            found = json.loads(line)
            follows, previous = int(found["number"]), str(found["previous"])
        except (ValueError, KeyError, TypeError):
            yield f"after line {number}: not a valid audit line: {line[:80]!r}"
            continue
        if before is not None and follows != number + 1:
            yield _gap_message(number + 1, follows - 1)
        elif before is not None and previous != digest(before):
            yield f"line {number} was changed: it does not match the digest in line {follows}"
        before, number = line, follows


def _gap_message(first: int, last: int) -> str:
    if last < first:
        return f"line {last + 1} comes after line {first - 1}"
    return f"line {first} is missing" if first == last else f"lines {first} to {last} are missing"
