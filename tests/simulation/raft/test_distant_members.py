"""Tests members at different sites, where a large message takes longer than the timeouts."""

import pytest
from warren.store.raft.compaction import SnapshotLimits
from warren.store.raft.messages import Append, SnapshotChunk
from warren.store.raft.snapshots import CHUNK_BYTES

from tests.simulation.raft import controls
from tests.simulation.raft.world import World

BANDWIDTH = 200_000
"""The bytes per second that TCP achieves with a round trip of 80 ms and 1 % loss."""


@pytest.mark.parametrize("seed", range(3))
def test_a_write_that_takes_seconds_to_arrive_causes_no_election(seed: int) -> None:
    world = a_distant_world(seed)
    before = terms(world)

    written = controls.write(world, "n1", "large", size=2 * BANDWIDTH)
    world.run(3.0)

    assert (controls.acknowledged(world, written), terms(world)) == (1, before)
    world.settle()


def test_a_leader_that_dies_in_the_middle_of_a_message_is_replaced() -> None:
    world = a_distant_world()
    controls.write(world, "n1", "large", size=2 * BANDWIDTH)
    world.run(1.0)

    controls.isolate(world, "n1")

    controls.wait_leader(world, other_than="n1", seconds=2.0)
    world.settle()


def test_a_former_leader_with_a_conflicting_log_gets_a_large_entry_once() -> None:
    world = controls.a_world()
    controls.isolate(world, "n1")
    controls.write(world, "n1", "uncommitted")
    world.run(0.05)
    world.crash("n1")
    leader = controls.wait_leader(world)
    controls.write(world, leader, "large", size=2 * BANDWIDTH)
    world.run(0.5)
    controls.lead(world, "n2" if leader == "n3" else "n3")  # It knows nothing about n1's log.
    move_apart(world)
    sizes: list[int] = []
    world.network.on_message = lambda _sender, _receiver, message: sizes.extend(
        len(entry.data) for entry in (message.entries if isinstance(message, Append) else ())
    )

    controls.rejoin(world, "n1")
    world.start("n1")
    world.run(30.0)

    assert sum(size > BANDWIDTH for size in sizes) == 1
    world.settle()


def test_each_chunk_of_a_snapshot_is_sent_once_over_a_slow_link() -> None:
    world, offsets = a_world_that_sends_a_snapshot()

    world.run(30.0)

    assert len(offsets) > 3
    assert offsets == sorted(set(offsets))
    world.settle()


@pytest.mark.parametrize("seconds", [1.0, 5.0], ids=["pre-vote", "new connection"])
def test_a_snapshot_transfer_resumes_after_a_stall(seconds: float) -> None:
    world, offsets = a_world_that_sends_a_snapshot()
    assert world.run(30.0, lambda: len(set(offsets)) == 3)

    world.network.block("n1", "n3")
    world.run(seconds)
    world.network.unblock("n1", "n3")
    world.run(30.0)

    assert offsets.count(CHUNK_BYTES) == 1
    world.settle()


def a_world_that_sends_a_snapshot() -> tuple[World, list[int]]:
    """Returns a cluster to which n3 returns, and a list that collects the offset of each chunk."""
    world = controls.a_world(limits=SnapshotLimits(snapshot_entries=20, tail_entries=0))
    world.crash("n3")
    for number in range(30):
        world.write("n1", f"op-{number}".ljust(50_000, "x"))
    world.run(1.0)
    move_apart(world)
    offsets: list[int] = []
    world.network.on_message = lambda _sender, _receiver, message: (
        offsets.append(message.offset) if isinstance(message, SnapshotChunk) else None
    )
    world.start("n3")
    return world, offsets


def a_distant_world(seed: int = 1) -> World:
    world = controls.a_world(seed)
    move_apart(world)
    world.run(2.0)
    return world


def move_apart(world: World) -> None:
    world.network.latency = (0.036, 0.044)
    world.network.bandwidth = BANDWIDTH


def terms(world: World) -> set[int]:
    return {process.node.raft.term for process in world.processes.values()}
