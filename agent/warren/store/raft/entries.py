"""Defines log entries and a member's in-memory log.

`elections`, `replication` and `snapshots` only read the log. `node.py` applies their effects to it
and writes the same changes to the journal. The log also tracks the configuration: in Raft, a
membership change takes effect as soon as its entry is in the log, committed or not, so the
configuration follows every append and truncation.
"""

from bisect import bisect_right
from collections.abc import Sequence
from enum import IntEnum
from itertools import pairwise
from typing import NamedTuple

from warren.store.raft import members
from warren.store.raft.members import Configuration


class EntryKind(IntEnum):
    """The type of an entry's data."""

    COMMAND = 0
    """A command for the state machine."""
    NOOP = 1
    """A new leader's no-op entry. Committing it also commits the entries of earlier terms."""
    MEMBERS = 2
    """A complete `Configuration`."""


class LogEntry(NamedTuple):
    """A log entry. It is a tuple because a busy leader creates thousands per second."""

    index: int  # type: ignore[assignment]  # hides tuple.index, which nobody calls
    term: int
    kind: int
    data: bytes


class MemoryLog:
    """The in-memory Raft log."""

    def __init__(self) -> None:
        self.base_index = 0
        """The index just before the first retained entry. Its term is known, but not its data."""
        self.base_term = 0
        self._entries: list[LogEntry] = []
        self._ends: list[int] = []
        """The running total of data bytes, which makes `size_between` a single subtraction."""
        self._configurations: list[tuple[int, Configuration]] = [(0, Configuration())]
        """The configurations, oldest first. The first is the snapshot's and is never truncated."""

    @property
    def last_index(self) -> int:
        """The index of the last entry, or `base_index` if no entries are retained."""
        return self.base_index + len(self._entries)

    @property
    def last_term(self) -> int:
        """The term of the last entry."""
        return self._entries[-1].term if self._entries else self.base_term

    @property
    def configuration(self) -> Configuration:
        """The latest configuration in the log."""
        return self._configurations[-1][1]

    @property
    def configuration_index(self) -> int:
        """The index of the latest configuration, or 0 if the log has none."""
        return self._configurations[-1][0]

    def configuration_at(self, index: int) -> Configuration:
        """Returns the configuration as of `index`, for a snapshot taken there."""
        return next(c for at, c in reversed(self._configurations) if at <= index)

    def may_be_voter(self, node_id: str, commit: int) -> bool:
        """Returns True if the node is a voter in the committed configuration or a later one."""
        return any(node_id in c.voters for c in self.possible_configurations(commit))

    def possible_configurations(self, commit: int) -> list[Configuration]:
        """Returns the committed configuration and all later ones, newest first."""
        found = []
        for at, configuration in reversed(self._configurations):
            found.append(configuration)
            if at <= commit:
                break
        return found

    def term_at(self, index: int) -> int | None:
        """Returns the term of an entry, or None if the index is outside the log."""
        position = index - self.base_index - 1
        if position == -1:
            return self.base_term
        if 0 <= position < len(self._entries):
            return self._entries[position].term
        return None

    def entry(self, index: int) -> LogEntry:
        """Returns the entry at an index, which must be in the log."""
        position = index - self.base_index - 1
        assert position >= 0
        return self._entries[position]

    def slice(self, first: int, *, count: int, size_bytes: int) -> tuple[LogEntry, ...]:
        """Returns up to `count` entries from `first` on, with at most `size_bytes` of data.

        The first entry is returned even if it alone is larger than that.
        """
        start = first - self.base_index - 1
        assert start >= 0
        stop = min(start + count, len(self._entries))
        if start >= stop:
            return ()
        before = self._ends[start - 1] if start else 0
        stop = bisect_right(self._ends, before + size_bytes, start + 1, stop)
        return tuple(self._entries[start:stop])

    def size_between(self, after: int, last: int) -> int:
        """Returns the data size of the entries after `after`, up to and including `last`."""
        return self._end_of(last) - self._end_of(after)

    def append(self, entries: Sequence[LogEntry]) -> None:
        """Appends entries that directly follow the last one."""
        end = self._ends[-1] if self._ends else 0
        for entry in entries:
            assert entry.index == self.base_index + len(self._entries) + 1, "gap in the log"
            end += len(entry.data)
            self._entries.append(entry)
            self._ends.append(end)
            if entry.kind == EntryKind.MEMBERS:
                self._configurations.append((entry.index, members.from_bytes(entry.data)))

    def truncate(self, first: int) -> None:
        """Deletes the entries from `first` on, and any configurations among them."""
        position = first - self.base_index - 1
        assert position >= 0
        del self._entries[position:]
        del self._ends[position:]
        while len(self._configurations) > 1 and self._configurations[-1][0] >= first:
            self._configurations.pop()

    def restart(self, index: int, term: int, configuration: Configuration) -> None:
        """Discards all entries and restarts the log from a snapshot at `index`."""
        self.base_index, self.base_term = index, term
        self._entries, self._ends = [], []
        self._configurations = [(index, configuration)]

    def compact(self, base: int, snapshot: tuple[int, Configuration]) -> None:
        """Discards the entries up to and including `base`, which `snapshot` covers."""
        index, configuration = snapshot
        assert base <= index
        newer = [known for known in self._configurations if known[0] > index]
        self._configurations = [(index, configuration), *newer]
        if base <= self.base_index:
            return
        self.base_term = self.entry(base).term
        count = base - self.base_index
        gone = self._ends[count - 1]
        del self._entries[:count]
        self._ends = [end - gone for end in self._ends[count:]]
        self.base_index = base

    def is_consistent(self) -> bool:
        """Returns True if terms never decrease. This is checked after each recovery."""
        terms = [self.base_term, *(entry.term for entry in self._entries)]
        return all(before <= after for before, after in pairwise(terms))

    def _end_of(self, index: int) -> int:
        position = index - self.base_index - 1
        return self._ends[min(position, len(self._ends) - 1)] if position >= 0 and self._ends else 0
