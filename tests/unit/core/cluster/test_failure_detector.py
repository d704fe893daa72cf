"""Tests the failure detector's memory and cost. tests/simulation/test_outages.py has scenarios."""

import sys
from collections.abc import Callable, Iterable
from dataclasses import replace
from types import FrameType

import pytest
from warren.core.cluster import nodes, outages
from warren.core.cluster.failure_detector import FailureDetector, Findings
from warren.model.nodes import NodeState, NodeStatus
from warren.state import maps
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Batch
from warren.testing.builders import a_node, a_service, a_state, a_task, at


class Leader:
    """A detector that has heard all nodes at time 0. They are down after 6 s."""

    def __init__(self, size: int, node_state: NodeState = NodeState.READY) -> None:
        self.names = [f"w{number}" for number in range(1, size + 1)]
        state = a_state(nodes=[a_node(name, number=1, state=node_state) for name in self.names])
        self.state: ClusterState = replace(state, nodes=maps.bucketed(state.nodes))
        self.detector = FailureDetector()
        self.alive = set(self.names) if node_state is NodeState.READY else set()
        self.clock = 0
        self.hear(self.alive)
        self.decide()

    def hear(self, names: Iterable[str]) -> None:
        for name in names:
            self.detector.record_heartbeat(name, self.clock)

    def check(self) -> Findings:
        return self.detector.check(self.state, at(self.clock), self.clock)

    def decide(self) -> None:
        while commands := nodes.decide(self.state, at(self.clock), self.check()).commands:
            self.state, _ = apply(self.state, Batch(commands=commands))

    def run_until(self, end: int) -> None:
        while self.clock < end:
            self.clock += 1
            self.hear(self.alive)
            self.decide()

    def down(self) -> set[str]:
        return {n.id for n in self.state.nodes.values() if n.status.state is NodeState.DOWN}


@pytest.mark.parametrize(
    ("size", "tolerated"), [(3, 2), (10, 2), (15, 3), (100, 20), (250, 50), (1000, 50)]
)
def test_an_outage_is_more_than_a_fifth_of_the_nodes_or_a_rack(size: int, tolerated: int) -> None:
    assert outages.tolerated(size) == tolerated


@pytest.mark.parametrize("returns", [False, True])
def test_a_node_that_is_about_to_go_down_with_another_is_silent_until_then(returns):
    leader = Leader(10)
    leader.alive.remove("w1")
    leader.run_until(1)
    leader.alive.remove("w2")

    leader.run_until(6)
    first, status = leader.down(), leader.state.nodes["w2"].status
    leader.alive |= {"w2"} if returns else set()
    leader.run_until(7)

    assert (first, status.silent_since, status.message) == ({"w1"}, at(1), "no heartbeat")
    assert leader.down() == ({"w1"} if returns else {"w1", "w2"})
    assert leader.state.nodes["w2"].status.silent_since is None


def test_a_silent_node_keeps_its_ready_time_and_says_why_it_is_not_down() -> None:
    leader = Leader(10)
    before = leader.state.nodes["w1"].status
    leader.alive -= {"w1", "w2", "w3"}

    leader.run_until(6)
    silent, summary = leader.state.nodes["w1"].status, leader.detector.silence.summary
    unreported = leader.detector.unreported(set(leader.names))
    leader.alive = set(leader.names)
    leader.run_until(7)

    why = "keeping its tasks, because many nodes fell silent at once"
    assert silent == replace(before, silent_since=at(0), message=f"no heartbeat; {why}")
    assert summary == f"no heartbeat from 3 nodes; {why.replace('its', 'their')}"
    assert unreported == {"w1", "w2", "w3"}
    assert (leader.state.nodes["w1"].status, leader.detector.silence.summary) == (before, "")


def test_an_outage_that_spreads_slowly_is_noticed() -> None:
    leader = Leader(20)

    for second in range(5):
        leader.alive -= set(leader.names[3 * second : 3 * second + 3])
        leader.run_until(4 * second + 4)
    leader.run_until(30)

    assert leader.down() == {"w1", "w2", "w3"}


def test_one_failure_after_that_of_a_rack_is_repaired_as_usual() -> None:
    leader = Leader(20)
    leader.alive -= {"w1", "w2", "w3", "w4"}
    leader.run_until(8)

    leader.alive.remove("w5")
    leader.run_until(14)

    assert leader.down() == {"w1", "w2", "w3", "w4", "w5"}


def test_a_flapping_node_does_not_prolong_the_wait() -> None:
    leader = Leader(10)
    leader.alive -= {"w1", "w2", "w3"}

    for end in range(10, 60, 10):
        leader.run_until(end)
        leader.hear(["w3"])

    assert leader.down() == {"w1", "w2"}


def test_a_cluster_that_stays_silent_is_down_in_the_end() -> None:
    leader = Leader(4)
    leader.alive.clear()

    leader.run_until(305)
    during = leader.down()
    leader.run_until(325)

    assert (during, leader.down()) == (set(), set(leader.names))


def test_a_finding_is_repeated_until_it_is_committed() -> None:
    state = a_state(nodes=[a_node("w1")], services=[a_service()], tasks=[a_task(1, "w1")])
    detector = FailureDetector()
    detector.record_heartbeat("w1", 0)

    first = nodes.decide(state, at(6), detector.check(state, at(6), 6)).commands
    again = nodes.decide(state, at(6), detector.check(state, at(6), 6)).commands
    state, _ = apply(state, first[0])
    rest = nodes.decide(state, at(6), detector.check(state, at(6), 6)).commands

    assert len(first) == 2
    assert (again, rest) == (first, first[1:])


def test_a_node_that_the_previous_leader_made_ready_gets_the_full_timeout() -> None:
    state = a_state(nodes=[a_node("w1")])

    assert FailureDetector(60).check(state, at(60), 60) == Findings(wake_at=at(66))


def test_an_assumed_heartbeat_does_not_revive_a_node_that_the_previous_leader_marked() -> None:
    state = a_state(nodes=[a_node("w1", state=NodeState.DOWN), a_node("w2", silent_since=at(0))])
    detector = FailureDetector(60, ["w1", "w2"])

    assumed = detector.check(state, at(60), 60).statuses
    wakes = detector.record_heartbeat("w2", 61)

    ready = NodeStatus(state=NodeState.READY, since=at(0))
    assert (assumed, wakes) == ({}, True)
    assert detector.check(state, at(61), 61).statuses == {"w2": ready}


@pytest.mark.parametrize("before", [NodeState.UNKNOWN, NodeState.DOWN])
def test_a_node_that_loses_its_session_while_many_nodes_start_keeps_its_tasks(before) -> None:
    leader = Leader(21, before)
    leader.hear(["w1"])
    leader.decide()

    for second in range(1, 11):
        leader.alive.update(leader.names[1 : 1 + 2 * second])
        leader.run_until(second)

    assert leader.down() == set()
    assert leader.detector.silence.count == 1


def test_one_short_delay_of_the_leader_does_not_postpone_a_repair() -> None:
    leader = Leader(5)
    leader.alive.remove("w1")
    leader.run_until(5)

    leader.detector.record_lag(0.4, 5)
    leader.run_until(6)

    assert leader.down() == {"w1"}


def lines_run(action: Callable[[], object]) -> int:
    count = 0

    def trace(_frame: FrameType, _event: str, _argument: object) -> Callable[..., object]:
        nonlocal count
        count += 1
        return trace

    before = sys.gettrace()
    sys.settrace(trace)  # type: ignore[arg-type]
    try:
        action()
    finally:
        sys.settrace(before)
    return count


def test_the_cost_of_a_check_without_a_timeout_does_not_grow_with_the_cluster() -> None:
    def cost(size: int) -> int:
        leader = Leader(size)
        leader.run_until(1)
        return lines_run(leader.decide)

    assert cost(400) == cost(20)


def test_the_cost_of_one_node_becoming_ready_does_not_grow_with_the_cluster() -> None:
    def cost(size: int) -> int:
        leader = Leader(size, NodeState.UNKNOWN)
        leader.hear(leader.names[1:])
        leader.decide()
        leader.hear(["w1"])
        return lines_run(leader.decide)

    assert cost(400) < 1.1 * cost(20)
