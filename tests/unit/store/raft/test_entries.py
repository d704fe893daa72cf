"""Tests the in-memory Raft log."""

from warren.store.raft import members
from warren.store.raft.entries import EntryKind, LogEntry, MemoryLog
from warren.store.raft.members import Configuration, Member


def test_membership_follows_appended_and_truncated_entries() -> None:
    log = MemoryLog()
    log.append(
        (a_membership_entry(1, "n1"), a_command(2), a_membership_entry(3, "n1", "n2"), a_command(4))
    )
    assert (log.configuration.ids, log.configuration_index) == (frozenset({"n1", "n2"}), 3)
    assert log.configuration_at(2).ids == {"n1"}

    log.truncate(3)

    assert (log.configuration.ids, log.configuration_index) == (frozenset({"n1"}), 1)
    assert (log.last_index, log.last_term) == (2, 1)


def test_membership_survives_compaction() -> None:
    log = MemoryLog()
    log.append(
        (a_membership_entry(1, "n1"), a_command(2), a_membership_entry(3, "n1", "n2"), a_command(4))
    )

    log.compact(2, (2, log.configuration_at(2)))
    log.truncate(3)

    assert (log.base_index, log.base_term, log.last_index) == (2, 1, 2)
    assert log.configuration.ids == {"n1"}


def test_a_restarted_log_contains_only_the_snapshot() -> None:
    log = MemoryLog()
    log.append((a_membership_entry(1, "n1"), a_command(2)))

    log.restart(50, 7, Configuration(members=(a_member("n3"),)))

    assert (log.base_index, log.last_index, log.last_term) == (50, 50, 7)
    assert [log.term_at(index) for index in (49, 50, 51)] == [None, 7, None]
    assert (log.configuration.ids, log.configuration_index) == (frozenset({"n3"}), 50)


def test_a_slice_is_bounded_by_count_and_bytes_except_for_its_first_entry() -> None:
    log = MemoryLog()
    log.append(tuple(LogEntry(n, 1, EntryKind.COMMAND, b"x" * 100) for n in range(1, 11)))

    assert indexes(log.slice(3, count=4, size_bytes=10_000)) == [3, 4, 5, 6]
    assert indexes(log.slice(3, count=9, size_bytes=250)) == [3, 4]
    assert indexes(log.slice(3, count=9, size_bytes=1)) == [3]
    assert indexes(log.slice(10, count=9, size_bytes=1)) == [10]
    assert indexes(log.slice(11, count=9, size_bytes=1)) == []
    assert log.size_between(3, 6) == 300


def test_sizes_are_correct_after_compaction() -> None:
    log = MemoryLog()
    log.append(tuple(LogEntry(n, 1, EntryKind.COMMAND, b"x" * n) for n in range(1, 11)))

    log.compact(4, (4, Configuration()))

    assert log.size_between(4, 6) == 5 + 6
    assert log.size_between(6, 10) == 7 + 8 + 9 + 10


def test_a_member_may_be_a_voter_until_its_removal_is_committed() -> None:
    log = MemoryLog()
    log.append((a_membership_entry(1, "n1", "n2"), a_command(2), a_membership_entry(3, "n1")))

    assert log.may_be_voter("n2", commit=2)
    assert not log.may_be_voter("n2", commit=3)
    assert not log.may_be_voter("n9", commit=0)


def indexes(entries: tuple[LogEntry, ...]) -> list[int]:
    return [entry.index for entry in entries]


def a_member(node_id: str) -> Member:
    return Member(node_id=node_id, address=f"{node_id}:1", voter=True)


def a_command(index: int) -> LogEntry:
    return LogEntry(index, 1, EntryKind.COMMAND, b"x")


def a_membership_entry(index: int, *ids: str) -> LogEntry:
    configuration = Configuration(members=tuple(a_member(node_id) for node_id in ids))
    return LogEntry(index, 1, EntryKind.MEMBERS, members.to_bytes(configuration))
