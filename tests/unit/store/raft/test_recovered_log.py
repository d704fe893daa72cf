"""Tests recovering the log at startup from a journal and a snapshot that may disagree.

They disagree if the host loses power after a snapshot from the leader is renamed into place, but
before the journal records it.
"""

from unittest.mock import create_autospec

import pytest
from warren.model.errors import FailedPrecondition
from warren.store.raft.entries import EntryKind, LogEntry
from warren.store.raft.journal import Journal, JournalContent
from warren.store.raft.members import Configuration, Member
from warren.store.raft.recovery import recovered_log
from warren.store.raft.snapshot_files import SnapshotMetadata

THREE = Configuration(members=(Member(node_id="n1", address="n1:1"),))


def entries(*terms: int) -> list[LogEntry]:
    return [LogEntry(index, term, EntryKind.COMMAND, b"") for index, term in enumerate(terms, 1)]


def test_entries_that_contradict_the_snapshot_are_dropped_with_all_that_follow() -> None:
    journal = create_autospec(Journal, instance=True)
    content = JournalContent(term=2, entries=entries(1, 1, 1, 1, 1))

    log = recovered_log(journal, content, SnapshotMetadata(index=3, term=2, configuration=THREE))

    assert (log.base_index, log.base_term, log.last_index, log.last_term) == (3, 2, 3, 2)
    journal.restart.assert_called_once_with(3, 2)


def test_entries_that_continue_the_snapshot_are_kept() -> None:
    journal = create_autospec(Journal, instance=True)
    content = JournalContent(term=2, entries=entries(1, 1, 2, 2))

    log = recovered_log(journal, content, SnapshotMetadata(index=3, term=2, configuration=THREE))

    assert (log.last_index, log.last_term, log.term_at(4)) == (4, 2, 2)
    journal.restart.assert_not_called()


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        (JournalContent(term=2, base_index=4, base_term=2), "a snapshot is missing"),
        (JournalContent(term=2, entries=entries(1, 2, 1)), "the journal is inconsistent"),
        (JournalContent(term=1, entries=entries(1, 1, 2)), "the journal is inconsistent"),
    ],
)
def test_files_that_cannot_form_a_log_are_refused_and_kept(content, problem):
    journal = create_autospec(Journal, instance=True)

    with pytest.raises(FailedPrecondition, match=problem):
        recovered_log(journal, content, SnapshotMetadata(index=3, term=2, configuration=THREE))

    assert journal.method_calls == []
