"""Tests how a follower receives snapshot chunks, and how snapshot files are validated."""

import pytest
from warren.model.errors import FailedPrecondition
from warren.store.raft import snapshots
from warren.store.raft.compaction import SnapshotLimits
from warren.store.raft.members import Configuration, Member
from warren.store.raft.messages import SnapshotAnswer, SnapshotChunk
from warren.store.raft.raft_state import (
    Follower,
    IncomingSnapshot,
    InstallSnapshot,
    RaftDecision,
    RaftState,
    Send,
    Timing,
    WriteChunk,
)
from warren.store.raft.snapshot_files import SnapshotFiles, SnapshotMetadata

from tests.simulation.raft import controls
from tests.simulation.raft.disk import SimulatedDisk
from tests.simulation.raft.world import World

META = SnapshotMetadata(
    index=7, term=2, configuration=Configuration(members=(Member(node_id="n1", address="n1:1"),))
)


def test_chunks_of_a_file_are_received_in_order() -> None:
    first = _receive(_follower(), _chunk(offset=0))
    second = _receive(first.raft, _chunk(offset=4))

    assert first.effects == (WriteChunk(offset=0, data=b"abcd", first=True), _held(4))
    assert second.effects == (
        WriteChunk(offset=4, data=b"abcd", first=False),
        InstallSnapshot(sender="n1", index=7, term=2, round=3),
    )


def test_an_out_of_order_chunk_is_requested_again() -> None:
    first = _receive(_follower(), _chunk(offset=0))

    assert _receive(first.raft, _chunk(offset=0)).effects == (_held(4),)
    assert _receive(_follower(), _chunk(offset=4)).effects == (_held(0),)


@pytest.mark.parametrize(
    "other", [{"leader": "n3"}, {"term": 4}, {"index": 6}, {"size": 9}], ids=lambda o: next(iter(o))
)
def test_a_chunk_of_another_file_does_not_continue_this_one(other: dict[str, int | str]) -> None:
    mine = {"leader": "n1", "term": 5, "index": 7, "size": 8, "offset": 4, **other}
    raft = _follower(IncomingSnapshot(**mine))  # type: ignore[arg-type]

    assert _receive(raft, _chunk(offset=4)).effects == (_held(0),)


def test_a_file_that_was_changed_on_the_way_is_not_installed() -> None:
    world, file = _world_and_snapshot()
    node = world.processes["n3"].node
    damaged = file[:40] + b"?" + file[41:]

    _send_file(world, "n3", damaged)

    assert (node.newest_snapshot.index, node.applied) == (0, 0)
    assert node.raft.commit == 0


def test_entries_after_an_installed_snapshot_stay_in_the_log() -> None:
    world, file = _world_and_snapshot()
    node = world.processes["n3"].node
    last = node.log.last_index

    _send_file(world, "n3", file)

    assert node.applied == world.processes["n1"].node.newest_snapshot.index < last
    assert node.log.last_index == last


def test_a_snapshot_round_trips_and_the_previous_one_is_kept() -> None:
    disk = SimulatedDisk()
    files = SnapshotFiles(disk, "c1")
    files.open()
    for index in (3, 5, 7):
        meta = SnapshotMetadata(index=index, term=2, configuration=META.configuration)
        files.publish(files.write(meta, iter([b"state ", b"%d" % index])))

    again = SnapshotFiles(disk, "c1")
    state = again.open()

    assert state == b"state 7"
    assert (again.newest.index, again.newest.term) == (7, 2)
    assert again.newest.configuration == META.configuration
    assert len(disk.names()) == 2


def test_a_truncated_snapshot_is_rejected_and_the_previous_one_is_named() -> None:
    disk = SimulatedDisk()
    files = SnapshotFiles(disk, "c1")
    files.open()
    for index in (3, 7):
        meta = SnapshotMetadata(index=index, term=2, configuration=META.configuration)
        files.publish(files.write(meta, iter([b"state"])))
    newest = disk.names()[-1]
    disk.truncate(newest, disk.size(newest) - 5)

    with pytest.raises(FailedPrecondition, match=f"{newest} is corrupt, and this manager cannot"):
        SnapshotFiles(disk, "c1").open()


def test_another_clusters_snapshot_is_rejected() -> None:
    disk = SimulatedDisk()
    files = SnapshotFiles(disk, "c1")
    files.open()
    files.publish(files.write(META, iter([b"state"])))

    with pytest.raises(FailedPrecondition, match="another cluster's data directory"):
        SnapshotFiles(disk, "c2").open()


def _follower(incoming: IncomingSnapshot | None = None) -> RaftState:
    return RaftState(
        me="n2", timing=Timing(), term=5, role=Follower(leader="n1"), incoming=incoming
    )


def _chunk(*, offset: int) -> SnapshotChunk:
    return SnapshotChunk(term=5, index=7, last_term=2, size=8, offset=offset, data=b"abcd", round=3)


def _receive(raft: RaftState, chunk: SnapshotChunk) -> RaftDecision:
    return snapshots.receive_chunk(raft, "n1", chunk, 10.0, 0.5)


def _held(offset: int) -> Send:
    return Send(to="n1", message=SnapshotAnswer(term=5, index=7, offset=offset, round=3))


def _world_and_snapshot() -> tuple[World, bytes]:
    """Returns a cluster in which n3 has the log but not the commit index, and n1's snapshot
    file.
    """
    world = controls.a_world(limits=SnapshotLimits(snapshot_entries=20, tail_entries=0))
    controls.write(world, "n1", "op", 15)
    world.run(0.5)
    controls.write(world, "n1", "more", 25)
    world.run(0.002)
    world.run(1.0, lambda: world.processes["n3"].node.applied >= 40)
    controls.write(world, "n1", "tail", 5)
    world.run(1.0, lambda: world.processes["n3"].node.durable >= 46)
    world.crash("n3")
    world.run(1.0)
    for other in ("n1", "n2"):
        world.network.block("n3", other)
    disk = world.disk("n3")
    for name in disk.names():
        if name.startswith("snapshot"):
            disk.remove(name)
    world.start("n3")
    node = world.processes["n1"].node
    assert node.newest_snapshot.index
    return world, node._files.chunk(0, node.newest_snapshot.size_bytes)


def _send_file(world: World, to: str, file: bytes) -> None:
    leader = world.processes["n1"].node
    chunk = SnapshotChunk(
        term=leader.raft.term,
        index=leader.newest_snapshot.index,
        last_term=leader.newest_snapshot.term,
        size=len(file),
        offset=0,
        data=file,
        round=0,
    )
    node = world.processes[to].node
    node.check_hello(leader.hello(), node.membership_view())
    node.receive("n1", chunk, world.now)
