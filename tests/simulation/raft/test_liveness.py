"""Tests a schedule for each defect of pysyncobj that stops or slows a cluster.

The L numbers refer to docs/internals/design/log-tests.md.
"""

import pytest
from warren.store.raft.compaction import SnapshotLimits
from warren.store.raft.members import ChangeType, MemberChange
from warren.store.raft.messages import Message, SnapshotChunk
from warren.store.raft.pending import Done, RequestRejected, RequestResult, Unknown
from warren.store.raft.raft_state import Leader

from tests.simulation.raft import controls
from tests.simulation.raft.world import World


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("silently", [False, True])
def test_l1_a_leader_that_dies_after_a_quiet_minute_is_replaced_within_a_second(
    seed: int, silently: bool
) -> None:
    world = controls.a_world(seed)
    world.run(60.0)
    began = world.now

    world.crash("n1", silently=silently)

    controls.wait_leader(world, other_than="n1", seconds=2.0)
    assert world.now - began <= 1.0
    world.settle()


def test_l3_a_long_conflicting_tail_is_replaced_in_a_few_rounds() -> None:
    world = controls.a_world()
    controls.isolate(world, "n1")
    controls.write(world, "n1", "wrong", 1000)
    new = controls.wait_leader(world, other_than="n1")
    controls.write(world, new, "right", 5)
    world.run(0.5)
    before = world.network.messages
    controls.rejoin(world, "n1")

    def agrees() -> bool:
        return controls.last(world.processes["n1"]) == controls.last(world.processes[new])

    assert world.run(2.0, agrees)
    assert world.network.messages - before < 150
    world.settle()


def test_l4_nobody_spins_while_a_snapshot_is_written_or_sent() -> None:
    world = controls.a_world(limits=SnapshotLimits(snapshot_entries=20, tail_entries=0))
    object.__setattr__(world.plan, "snapshot_seconds", (1.0, 1.0))
    controls.isolate(world, "n3")
    controls.write(world, "n1", "op", 60)
    world.run(3.0)
    controls.rejoin(world, "n3")
    before = world.network.messages

    world.run(1.0)

    assert world.network.messages - before < 200
    world.settle()


def test_l5_a_member_that_returns_disturbs_nobody() -> None:
    world = controls.a_world()
    terms = len(world.checks.leaders)
    for number in range(10):
        controls.isolate(world, "n3")
        controls.write(world, "n1", f"op-{number}")
        world.run(3.0)
        controls.rejoin(world, "n3")
        world.run(2.0)

    assert len(world.checks.leaders) == terms
    world.settle()


def test_l5_one_broken_link_among_three_does_not_make_leadership_flap() -> None:
    world = controls.a_world()
    terms = len(world.checks.leaders)
    world.network.block("n1", "n3")

    world.run(60.0)

    assert len(world.checks.leaders) - terms <= 1
    world.settle()


def test_l6_a_partitioned_leader_serves_no_read() -> None:
    world = controls.a_world()
    process = world.processes["n1"]
    controls.isolate(world, "n1")
    answers: list[RequestResult] = []
    process.shell.submit(lambda now: process.node.read(now + 2.0, answers.append), answers.append)
    world.wake(process)

    world.run(0.6)

    assert answers == [RequestRejected(reason="this manager lost leadership")]
    assert not isinstance(process.node.raft.role, Leader)
    world.settle()


def test_l7_writes_go_on_while_a_snapshot_is_written() -> None:
    world = controls.a_world(limits=SnapshotLimits(snapshot_entries=20, tail_entries=5))
    object.__setattr__(world.plan, "snapshot_seconds", (5.0, 5.0))
    controls.write(world, "n1", "before", 50)
    world.run(0.5)
    assert world.processes["n1"].node._compaction.is_running

    during = controls.write(world, "n1", "during", 10)
    world.run(0.2)

    assert controls.acknowledged(world, during) == 10
    world.settle()


def test_l8_every_request_is_answered_once_by_its_deadline() -> None:
    world = controls.a_world()
    node = world.processes["n1"].node
    answers: list[RequestResult] = []
    controls.isolate(world, "n1")
    node.propose(controls.command("op"), world.now + 0.2, answers.append)

    world.run(5.0)

    assert [type(answer) for answer in answers] == [Unknown]
    world.settle()


def test_l10_a_second_member_counts_only_when_it_has_caught_up() -> None:
    world = controls.a_world(members=3)
    for gone in ("n3", "n2"):
        assert _change(world, MemberChange(type=ChangeType.REMOVE, node_id=gone)) == Done()
        world.retire(gone)
    controls.write(world, "n1", "op", 10)
    world.run(0.5)
    answer = _change(world, MemberChange(type=ChangeType.ADD, node_id="n9", address="n9:1"))
    assert answer == Done()
    early = _change(world, MemberChange(type=ChangeType.PROMOTE, node_id="n9"))
    alone = controls.write(world, "n1", "alone", 3)
    world.run(0.5)

    assert early == RequestRejected(reason="n9 has not caught up with the log yet")
    assert controls.acknowledged(world, alone) == 3


def test_l10_a_leader_removes_itself_and_another_one_leads_at_once() -> None:
    world = controls.a_world()

    assert _change(world, MemberChange(type=ChangeType.REMOVE, node_id="n1")) == Done()
    began = world.now
    controls.wait_leader(world, other_than="n1")

    assert world.now - began < 0.15
    world.retire("n1")
    world.settle()


def test_leadership_is_transferred_within_100_ms() -> None:
    world = controls.a_world()
    controls.write(world, "n1", "op", 100)
    process = world.processes["n1"]
    answers: list[RequestResult] = []
    process.shell.submit(
        lambda now: process.node.transfer("n2", now, answers.append), answers.append
    )
    world.wake(process)

    assert world.run(0.1, lambda: world.leader() == "n2" and world.processes["n2"].node.leads)
    world.run(0.05)
    assert answers == [Done()]
    world.settle()


def test_a_change_that_would_lose_the_quorum_is_rejected() -> None:
    world = controls.a_world()
    world.crash("n2")
    world.run(0.55)

    answer = _change(world, MemberChange(type=ChangeType.REMOVE, node_id="n3"))

    assert answer == RequestRejected(
        reason="quorum would be lost: 1 of the 2 remaining managers are reachable, "
        "and 2 are needed",
        transient=True,
    )
    world.settle()


def test_a_dead_member_is_replaced() -> None:
    world = controls.a_world()
    world.crash("n3")
    world.run(0.5)

    assert _change(world, MemberChange(type=ChangeType.REMOVE, node_id="n3")) == Done()
    world.ids.remove("n3")
    node_id = world.add_host()
    add = MemberChange(type=ChangeType.ADD, node_id=node_id, address="x:1")
    assert _change(world, add) == Done()
    world.run(0.5)
    assert _change(world, MemberChange(type=ChangeType.PROMOTE, node_id=node_id)) == Done()

    world.crash("n2")
    controls.write(world, "n1", "op", 3)
    world.settle()


def test_a_removed_member_does_not_come_back_by_itself() -> None:
    world = controls.a_world()
    world.crash("n3")
    world.run(0.4)
    _change(world, MemberChange(type=ChangeType.REMOVE, node_id="n3"))
    terms = len(world.checks.leaders)
    world.start("n3")
    world.run(5.0)
    back = _change(world, MemberChange(type=ChangeType.ADD, node_id="n3", address="n3:1"))

    assert len(world.checks.leaders) == terms
    node = world.processes["n3"].node
    assert node.refused == "n3 was removed from the cluster; its host must join again"
    assert back == RequestRejected(reason="n3 was removed; its host must join as a new node")


def test_a_member_whose_disk_was_wiped_is_stopped_before_it_votes() -> None:
    world = controls.a_world()
    controls.write(world, "n1", "op", 10)
    world.run(0.5)
    world.crash("n3")
    world.disk("n3").wipe()
    world.start("n3")
    world.run(1.0)

    reason = "n3 has lost its log: remove it and join its host again"
    assert world.stopped == {"n3": f"the other managers reject this manager: {reason}"}


def test_a_member_with_an_older_journal_than_its_peers_remember_is_stopped() -> None:
    world = controls.a_world()
    controls.write(world, "n1", "op", 10)
    world.run(0.5)
    image = type(world.disk("n3"))()
    image.copy_from(world.disk("n3"))
    for number in range(30):
        controls.write(world, "n1", f"more-{number}")
        world.run(0.1)
    controls.lead(world, "n2")
    world.crash("n3")
    world.disk("n3").copy_from(image)
    world.start("n3")
    world.run(1.0)

    (reason,) = world.stopped.values()
    assert reason.startswith(
        "the other managers reject this manager: the journal of n3 is older than its peers recorded"
    )


def test_a_full_disk_costs_only_the_leadership() -> None:
    world = controls.a_world()
    controls.write(world, "n1", "before", 10)
    world.run(0.2)
    world.disk("n1").is_full = True
    controls.write(world, "n1", "during", 3)
    new = controls.wait_leader(world, other_than="n1")
    after = controls.write(world, new, "after", 3)
    world.run(0.5)

    assert controls.acknowledged(world, after) == 3
    world.settle()


def test_a_snapshot_is_sent_in_chunks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("warren.store.raft.snapshots.CHUNK_BYTES", 200)
    world = controls.a_world(limits=SnapshotLimits(snapshot_entries=20, tail_entries=0))
    controls.isolate(world, "n3")
    controls.write(world, "n1", "op", 60)
    world.run(3.0)
    pieces: list[Message] = []
    world.network.on_message = lambda a, b, m: (
        pieces.append(m) if isinstance(m, SnapshotChunk) else None
    )
    controls.rejoin(world, "n3")
    world.run(2.0)

    assert len(pieces) >= 3
    world.settle()


def _change(world: World, wish: MemberChange) -> RequestResult:
    answers: list[RequestResult] = []
    world.change(wish, answers.append)
    assert world.run(3.0, lambda: bool(answers))
    return answers[0]
