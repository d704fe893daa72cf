"""Creates a new Raft log, from a seed or from a survivor's log.

Both functions write into an empty directory, which is used only when it is complete, so the
previous data is never modified. Former members that are no longer needed are recorded as removed,
so they can never return with their old data.
"""

from collections.abc import Sequence

from warren.store.raft import members
from warren.store.raft.disks import Disk
from warren.store.raft.entries import EntryKind, LogEntry
from warren.store.raft.inspection import LogFiles
from warren.store.raft.journal import JournalIdentity, open_journal
from warren.store.raft.snapshot_files import SnapshotFiles, SnapshotMetadata
from warren.store.seeds import LogSeed

BATCH = 1000


def create_from_seed(
    disk: Disk, identity: JournalIdentity, seed: LogSeed, *, new_disk_id: str
) -> None:
    """Creates a member's log. All members of the seed must get the same one."""
    meta = SnapshotMetadata(index=seed.index, term=seed.term, configuration=seed.configuration)
    files = SnapshotFiles(disk, identity.cluster_id)
    files.publish(files.write(meta, seed.snapshot))
    journal, _ = open_journal(disk, identity, new_disk_id)
    journal.save_state(seed.term, None)
    journal.restart(meta.index, meta.term)
    journal.sync()
    journal.close()


def force_single_member(
    source: Disk,
    files: LogFiles,
    disk: Disk,
    identity: JournalIdentity,
    address: str,
    *,
    removed: Sequence[str] = (),
    new_disk_id: str,
) -> None:
    """Copies the log in `source`, which `files` was read from, and makes it single-member.

    Every entry is kept, including the last ones, which may or may not have been committed. The
    membership change is one more entry, in a new term.
    """
    _copy_snapshot(source, disk)
    journal, _ = open_journal(disk, identity, new_disk_id)
    term = files.term + 1
    journal.save_state(term, None)
    if files.base_index:
        journal.restart(files.base_index, files.base_term)
    for start in range(0, len(files.entries), BATCH):
        journal.append(files.entries[start : start + BATCH])
        journal.sync()
    known = (*files.configuration.removed, *removed)
    alone = members.to_bytes(LogSeed.single(identity.node_id, address, removed=known).configuration)
    journal.append((LogEntry(files.last_index + 1, term, EntryKind.MEMBERS, alone),))
    journal.sync()
    journal.close()


def _copy_snapshot(source: Disk, disk: Disk) -> None:
    names = [name for name in source.names() if name.startswith("snapshot-")]
    for name in names[-1:]:
        copy = disk.create("snapshot.tmp")
        copy.write(source.read(name))
        copy.sync()
        copy.close()
        disk.rename("snapshot.tmp", name)
        disk.sync_directory()
