"""Tests reading a log without changing it, and rebuilding one from a state or a survivor's log."""

import random
from dataclasses import replace

import pytest
from warren.model.errors import FailedPrecondition
from warren.store.raft import inspection, members, rebuild
from warren.store.raft.entries import EntryKind, LogEntry
from warren.store.raft.inspection import LogFiles
from warren.store.raft.journal import JournalIdentity, open_journal
from warren.store.raft.members import Configuration, Member
from warren.store.raft.snapshot_files import SnapshotFiles, SnapshotMetadata
from warren.store.raft.trust import AckRecord
from warren.store.seeds import LogSeed

from tests.simulation.raft.disk import SimulatedDisk

ME = JournalIdentity(cluster_id="c1", node_id="n1")
THREE = Configuration(
    members=tuple(Member(node_id=f"n{n}", address=f"10.86.0.{n}:1", voter=True) for n in (1, 2, 3)),
    removed=("n0",),
)
ALONE = Configuration(
    members=(Member(node_id="n1", address="10.86.0.1:1", voter=True),), removed=("n0", "n3")
)


def an_entry(index: int, term: int = 2) -> LogEntry:
    return LogEntry(index, term, EntryKind.COMMAND, b"command %d" % index)


def a_disk(last: int = 20, *, snapshot: int = 0, ack: int = 0) -> SimulatedDisk:
    """Returns the disk of n1, one of three members, with entries of term 2 up to `last`."""
    disk = SimulatedDisk()
    if snapshot:
        files = SnapshotFiles(disk, ME.cluster_id)
        files.publish(
            files.write(SnapshotMetadata(index=snapshot, term=2, configuration=THREE), [b"state"])
        )
    journal, _ = open_journal(disk, ME, "disk")
    journal.save_state(2, "n1")
    first = LogEntry(1, 1, EntryKind.MEMBERS, members.to_bytes(THREE))
    journal.append((first, *(an_entry(index) for index in range(2, last + 1))))
    if ack:
        journal.record_ack(AckRecord(node_id="n2", disk_id="d2", term=2, index=ack))
    journal.sync()
    journal.close()
    return disk


def read(disk: SimulatedDisk, identity: JournalIdentity = ME) -> LogFiles:
    found = inspection.read(disk, identity)
    assert found is not None
    return found


def content(disk: SimulatedDisk) -> dict[str, bytes]:
    return {name: disk.read(name) for name in disk.names()}


def continued(source: SimulatedDisk) -> SimulatedDisk:
    target = SimulatedDisk()
    rebuild.force_single_member(
        source, read(source), target, ME, "10.86.0.1:1", removed=("n3",), new_disk_id="new"
    )
    return target


def test_a_log_is_read_as_stored() -> None:
    found = read(a_disk(20, snapshot=12, ack=15))

    assert (found.term, found.last_index, found.last_term) == (2, 20, 2)
    assert (found.committed_index, found.snapshot.index) == (15, 12)
    assert found.configuration == THREE
    assert (found.last_term, found.last_index) == (2, 20)


def test_a_disk_without_a_log_has_none() -> None:
    assert inspection.read(SimulatedDisk(), ME) is None


def test_reading_changes_nothing_not_even_a_torn_write() -> None:
    disk = a_disk()
    disk.extend("journal-00000001").write(b"torn")
    before = content(disk)

    found = read(disk)

    assert found.last_index == 20
    assert content(disk) == before


def test_corruption_is_rejected_as_at_startup() -> None:
    disk = a_disk()
    damaged = bytearray(disk.read("journal-00000001"))
    damaged[3] ^= 1
    disk.create("journal-00000001").write(bytes(damaged))

    with pytest.raises(FailedPrecondition, match="the header of journal-00000001 is corrupt"):
        read(disk)


def test_another_clusters_log_is_rejected() -> None:
    with pytest.raises(
        FailedPrecondition, match="belongs to cluster c1, but this node belongs to c2"
    ):
        read(a_disk(), replace(ME, cluster_id="c2"))


def test_a_survivor_becomes_the_only_member_and_keeps_all_entries() -> None:
    source = a_disk(20, snapshot=12)
    before = content(source)

    found = read(continued(source))

    assert found.entries[:-1] == read(source).entries
    assert found.entries[-1] == LogEntry(21, 3, EntryKind.MEMBERS, members.to_bytes(ALONE))
    assert (found.term, found.last_index, found.snapshot.index) == (3, 21, 12)
    assert found.configuration == ALONE
    assert content(source) == before


def test_a_survivor_with_only_a_snapshot_becomes_the_only_member() -> None:
    source = SimulatedDisk()
    files = SnapshotFiles(source, ME.cluster_id)
    files.publish(files.write(SnapshotMetadata(index=12, term=2, configuration=THREE), [b"state"]))
    journal, _ = open_journal(source, ME, "disk")
    journal.save_state(4, None)
    journal.restart(12, 2)
    journal.sync()

    found = read(continued(source))

    assert (found.base_index, found.last_index, found.term) == (12, 13, 5)
    assert found.configuration == ALONE


def test_a_power_loss_after_the_rebuild_loses_nothing() -> None:
    for seed in range(50):
        target = continued(a_disk(20, snapshot=12))

        target.lose_power(random.Random(seed))

        assert read(target).last_index == 21


def test_a_state_becomes_the_log_of_one_member() -> None:
    disk = SimulatedDisk()
    seed = LogSeed.single(ME.node_id, "10.86.0.1:1", [b"a", b"b"], removed=("n0", "n1", "n3"))

    rebuild.create_from_seed(disk, ME, seed, new_disk_id="new")

    found = read(disk)
    assert (found.term, found.last_index, found.last_term, found.snapshot.index) == (1, 1, 1, 1)
    assert found.configuration == ALONE
    assert SnapshotFiles(disk, "c1").open() == b"ab"
