"""Tests multiple connections between two members, late hellos, and mistaken rejections."""

from dataclasses import replace

import pytest
from warren.store.raft import elections
from warren.store.raft.connections import ConnectionStage
from warren.store.raft.messages import Heartbeat, Hello, Refused
from warren.store.raft.trust import MembershipView, StaleHello

from tests.simulation.raft import controls
from tests.simulation.raft.network import End
from tests.simulation.raft.world import World


def test_a_hello_that_was_overtaken_by_an_acknowledgement_stops_nobody() -> None:
    """n2 sends Hello on one connection, and a later acknowledgment on another arrives first."""
    world = controls.a_world()
    late = say_hello_late(world, "n2", "n1")
    controls.write(world, "n1", "op", 3)
    world.run(0.1)
    assert late.stage is ConnectionStage.GREETING

    world.run(0.5)

    assert world.stopped == {}
    assert world.leader() == "n1"
    world.settle()


@pytest.mark.parametrize("writes", [0, 3])
def test_the_hello_of_a_process_that_died_does_not_end_the_connection_of_the_next(
    writes: int,
) -> None:
    world = controls.a_world()
    late = say_hello_late(world, "n2", "n1")
    world.crash("n2")
    world.start("n2")
    world.run(0.2)
    controls.write(world, "n1", "op", writes)
    world.run(0.05)
    standing = world.network.newest("n1", "n2")
    assert (standing.stage, late.stage) == (ConnectionStage.UP, ConnectionStage.GREETING)

    world.run(1.0)

    assert (standing.stage, late.stage) == (ConnectionStage.UP, ConnectionStage.CLOSED)
    assert "n2" in elections.recently_active(world.processes["n1"].node.raft, world.now)
    assert world.stopped == {}
    world.settle()


def test_a_new_connection_with_the_leader_causes_no_election() -> None:
    world = controls.a_world()
    node = world.processes["n2"].node
    before = node.raft.deadline

    world.network.connect("n2", "n1")
    world.run(0.02, lambda: world.network.newest("n2", "n1").stage is ConnectionStage.UP)

    assert node.raft.leader == "n1"
    assert node.raft.deadline >= before
    world.settle()


def test_a_member_rejected_for_its_disk_reconnects_to_confirm(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """An older release may reject a peer, because it checks a late Hello against current data."""
    world = controls.a_world()
    refuse(monkeypatch, world, "n1", "n2", times=1)

    world.network.connect("n2", "n1")
    world.run(1.0)

    assert world.stopped == {}
    assert world.processes["n2"].node.raft.connected == {"n1", "n3"}
    world.settle()


def test_a_member_rejected_twice_sends_nothing_and_stops(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    world = controls.a_world()
    refuse(monkeypatch, world, "n1", "n2", times=2)
    said: list[str] = []

    world.network.connect("n2", "n1")
    world.run(0.5, lambda: "n1" not in world.processes["n2"].node.raft.connected)
    world.network.on_message = lambda a, _, m: said.append(type(m).__name__) if a == "n2" else None
    world.run(1.0)

    assert world.stopped == {"n2": "the other managers reject this manager: it is the test's wish"}
    assert set(said) == {"Hello"}


@pytest.mark.parametrize("seed", range(20))
def test_a_member_that_lost_a_part_of_its_journal_is_caught_on_whichever_connection(
    seed: int,
) -> None:
    """The member dials and is dialed while packets are lost and old connections appear open."""
    world = controls.a_world(seed)
    controls.write(world, "n1", "op", 10)
    world.run(0.5)
    image = type(world.disk("n3"))()
    image.copy_from(world.disk("n3"))
    for number in range(30):
        controls.write(world, "n1", f"more-{number}")
        world.run(0.05)
    world.network.loss = 0.2
    world.crash("n3", silently=seed % 2 == 0)
    world.disk("n3").copy_from(image)
    world.start("n3")
    for _ in range(3):
        world.network.connect("n3", "n1")
        world.network.connect("n1", "n3")
    world.run(5.0)

    (reason,) = world.stopped.values()
    assert "the journal of n3 is older than its peers recorded" in reason


def test_a_member_ignores_a_peer_whose_last_hello_it_rejected() -> None:
    """The transport also closes the connection, so the test delivers the messages itself."""
    world = controls.a_world()
    node, hello = world.processes["n2"].node, world.processes["n1"].node.hello()
    term = node.raft.term

    node.check_hello(replace(hello, cluster_id="other"), node.membership_view())
    node.receive("n1", Heartbeat(term=term + 1, round=0), world.now)
    assert node.raft.term == term

    node.check_hello(hello, node.membership_view())
    node.receive("n1", Heartbeat(term=term + 1, round=0), world.now)
    assert node.raft.term == term + 1


def say_hello_late(world: World, node_id: str, peer: str) -> End:
    """Opens another connection, on which the hellos arrive half a second late."""
    world.network.connect(node_id, peer)
    calling = world.network.newest(node_id, peer)
    assert world.run(1.0, lambda: calling.other is not None)
    called = calling.other
    assert called is not None
    assert world.run(1.0, lambda: called.stage is ConnectionStage.GREETING)
    for end in (calling, called):
        end.channel.held_until = world.now + 0.5
    return called


def refuse(
    monkeypatch: pytest.MonkeyPatch, world: World, node_id: str, peer: str, *, times: int
) -> None:
    """Makes a member reject a peer's next hellos."""
    node, left = world.processes[node_id].node, iter(range(times))
    meet = node.check_hello

    def wrong(hello: Hello, before: MembershipView) -> Refused | StaleHello | None:
        if hello.node_id == peer and next(left, None) is not None:
            return Refused(term=node.raft.term, reason="it is the test's wish", fatal=True)
        return meet(hello, before)

    monkeypatch.setattr(node, "check_hello", wrong)
