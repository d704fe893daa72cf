"""Tests the priorities for floating addresses, their problems, and their part in a drain."""

from dataclasses import replace
from datetime import timedelta

import pytest
from warren.core.cluster.floating_addresses import DRAINED, ISOLATED, penalty
from warren.core.plans import actions, drain_status
from warren.core.problems import floating_addresses as problems
from warren.model.nodes import Availability, Node, NodeState
from warren.testing.builders import NOON, a_condition, a_floating_node, a_state, at, counting_ids

HOLDER, STANDBY = a_floating_node("w1", held=True), a_floating_node("w2")
HOOK = "the takeover hook timed out"


def with_status(node: Node, **status) -> Node:
    return replace(node, status=replace(node.status, **status))


def drained(node: Node) -> Node:
    return replace(node, spec=replace(node.spec, availability=Availability.DRAIN))


def test_the_holder_is_the_last_to_lose_the_mesh_and_the_first_to_regain_it() -> None:
    probes = [True] * 5 + [False] * 7 + [True] * 5

    penalties = [
        tuple(penalty(probes[end - 5 : end], drained=False, held=held) for held in (True, False))
        for end in range(5, len(probes) + 1)
    ]

    assert set(penalties) == {(0, 0), (0, ISOLATED), (ISOLATED, ISOLATED)}


def test_a_drained_node_outranks_an_isolated_one() -> None:
    assert penalty([True], drained=True, held=True) == DRAINED < ISOLATED


@pytest.mark.parametrize(
    ("nodes", "expected"),
    [
        ([HOLDER, STANDBY], []),
        ([a_floating_node("w1", held=True, isolated=True)], []),
        (
            [HOLDER, a_floating_node("w2", held=True)],
            ["critical: is held by w1 and w2; allow VRRP (IP protocol 112) between them"],
        ),
        ([HOLDER, a_floating_node("w2", held=True, since=at(50))], []),
        ([with_status(HOLDER, silent_since=NOON), a_floating_node("w2", held=True)], []),
        ([with_status(HOLDER, state=NodeState.DOWN), STANDBY], []),
        ([with_status(HOLDER, state=NodeState.DOWN)], ["critical: no ready node holds it"]),
        ([STANDBY], ["critical: no ready node holds it"]),
        ([replace(STANDBY, spec=replace(STANDBY.spec, edge=False))], []),
        ([a_floating_node("w1", held=True, problem=HOOK)], [f"critical: on w1, {HOOK}"]),
        ([HOLDER, a_floating_node("w2", problem="it stops")], ["warning: on w2, it stops"]),
        (
            [HOLDER, a_floating_node("w2", isolated=True)],
            ["warning: w2 reaches no other node through the mesh"],
        ),
    ],
)
def test_lists_the_problems_that_outlast_a_failover(nodes: list[Node], expected: list[str]) -> None:
    found = list(problems.find(a_state(nodes=nodes), at(60)))

    assert [f"{each.severity.value}: {each.message}" for each in found] == expected
    assert {(each.kind.value, each.name) for each in found} <= {("address", "192.0.2.100")}


def test_a_holder_that_may_be_dead_is_no_second_holder_until_it_would_be_down() -> None:
    successor = a_floating_node("w2", held=True)
    state = a_state(nodes=[HOLDER, successor], node_down_after=timedelta(seconds=60))

    assert [len(list(problems.find(state, at(seconds)))) for seconds in (70, 80)] == [0, 1]


def test_a_drain_announces_the_move_and_waits_for_it() -> None:
    state = a_state(nodes=[drained(HOLDER), STANDBY])

    plan = actions.of_node(state, "w1", NOON, counting_ids())

    assert plan == ("192.0.2.100  leaves w1, which ends its open connections",)
    assert [each.reason for each in drain_status.remaining_tasks(state, state.nodes["w1"])] == [
        "address 192.0.2.100 has not moved yet"
    ]


@pytest.mark.parametrize(
    "other",
    [
        drained(STANDBY),
        with_status(STANDBY, state=NodeState.DOWN),
        replace(STANDBY, conditions=(a_condition("ingress", "failing"),)),
        a_floating_node("w2", isolated=True),
        a_floating_node("w2", problem="it stops"),
        a_floating_node("w2", address="192.0.2.101"),
    ],
)
def test_a_drain_does_not_wait_if_no_node_can_take_over(other: Node) -> None:
    state = a_state(nodes=[drained(HOLDER), other])

    plan = actions.of_node(state, "w1", NOON, counting_ids())

    assert plan == ("192.0.2.100  stays on w1: no other ingress node can take it over",)
    assert drain_status.remaining_tasks(state, state.nodes["w1"]) == ()
