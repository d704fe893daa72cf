"""Rebuilds a member's log from its journal and its newest snapshot when it starts."""

from warren.model.errors import FailedPrecondition
from warren.store.raft import snapshots
from warren.store.raft.entries import Log
from warren.store.raft.journal import Content, Journal
from warren.store.raft.members import Configuration
from warren.store.raft.snapshot_files import SnapshotMetadata


def recovered_log(journal: Journal, content: Content, newest: SnapshotMetadata) -> Log:
    """The log as journal and snapshot agree on it; what contradicts the snapshot is dropped."""
    if content.base_index > newest.index:
        raise FailedPrecondition(
            f"the journal begins after entry {content.base_index}, and the newest snapshot ends "
            f"with {newest.index}: a snapshot is missing; remove the node and join its host anew"
        )
    log = Log()
    log.restart(content.base_index, content.base_term, Configuration())
    log.append(content.entries)
    if not log.is_sound() or content.term < log.last_term:
        raise FailedPrecondition("the journal contradicts itself; remove the node and join anew")
    if snapshots.agrees(log, newest.index, newest.term):
        log.compact(log.base_index, (newest.index, newest.configuration))
    else:
        log.restart(newest.index, newest.term, newest.configuration)
        journal.restart(newest.index, newest.term)
    return log
