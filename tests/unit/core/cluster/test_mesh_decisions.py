"""Tests the leader's mesh decisions: MTU, peers, and the steps of a key rotation."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.base.decisions import Decision
from warren.core.cluster import mesh
from warren.model.assignments import Peer
from warren.model.clusters import ClusterSpec
from warren.model.nodes import Node, NodeState
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import (
    AllowKeySwitch,
    Applied,
    Command,
    FinishKeyRotation,
    OfferNodeKey,
    Rejected,
    RequestKeyRotation,
)
from warren.testing.builders import NOON, a_condition, a_mesh_key, a_node, a_state


def with_mtu(name: str, mtu: int) -> Node:
    node = a_node(name)
    return replace(node, description=replace(node.description, mtu=mtu))


def with_mesh(node: Node, **values: Any) -> Node:
    return replace(node, mesh=replace(node.mesh, **values))


def after(state: ClusterState, *commands: Command) -> ClusterState:
    """Applies the commands, all of which must be accepted."""
    for command in commands:
        state, outcome = apply(state, command)
        assert isinstance(outcome, Applied), outcome
    return state


LATER = NOON + mesh.KEY_SWITCH_INTERVAL
"""The earliest time for another key switch after one at noon."""


class TestMtu:
    def test_the_smallest_mtu_in_the_mesh_is_used(self) -> None:
        nodes = [with_mtu("w1", 1420), with_mtu("w2", 1370), with_mtu("w3", 1400)]

        assert mesh.mtu(ClusterSpec(), nodes) == 1370

    def test_includes_down_nodes_and_ignores_nodes_without_a_report(self) -> None:
        down = with_mtu("w2", 1300)
        down = replace(down, status=replace(down.status, state=NodeState.DOWN))

        assert mesh.mtu(ClusterSpec(), [with_mtu("w1", 1420), down, a_node("w3")]) == 1300

    @pytest.mark.parametrize(("said", "told"), [(576, 1280), (8920, 1420)])
    def test_is_clamped_to_the_supported_range(self, said: int, told: int) -> None:
        assert mesh.mtu(ClusterSpec(), [with_mtu("w1", said)]) == told

    def test_the_setting_of_the_cluster_overrides(self) -> None:
        assert mesh.mtu(ClusterSpec(mesh_mtu=8920), [with_mtu("w1", 1420)]) == 8920

    def test_is_unknown_before_any_node_has_reported(self) -> None:
        assert mesh.mtu(ClusterSpec(), [a_node("w1")]) == 0


class TestPeer:
    def test_a_node_behind_nat_also_has_its_observed_endpoint(self) -> None:
        node = with_mesh(a_node("w1"), seen_address="198.51.100.7")

        assert mesh.peer(node) == Peer(
            node_id="w1",
            name="w1",
            public_key=a_mesh_key("w1"),
            endpoint="192.0.2.1:51820",
            address="10.86.0.1",
            subnet="10.88.1.0/24",
            seen_endpoint="198.51.100.7:51820",
        )

    def test_a_node_observed_at_its_own_address_has_one_endpoint(self) -> None:
        node = with_mesh(a_node("w1"), seen_address="192.0.2.1")

        assert mesh.peer(node).seen_endpoint == ""


class TestRotation:
    def test_goes_through_its_steps_and_ends_with_the_new_key(self) -> None:
        state = a_state(nodes=[a_node("w1"), a_node("w2")])

        state = after(
            state,
            RequestKeyRotation(node_id="w1"),
            OfferNodeKey(node_id="w1", public_key="new"),
        )
        offered = state.nodes["w1"].mesh
        (allow,) = mesh.decide(state, LATER, {"w2": state.index}).commands
        state = after(state, allow, FinishKeyRotation(node_id="w1", public_key="new", now=NOON))

        assert (offered.next_public_key, offered.offered_index) == ("new", state.index - 2)
        assert state.nodes["w1"].mesh == replace(
            a_node("w1").mesh,
            public_key="new",
            offered_index=state.index - 2,
            key_since=NOON,
        )

    def test_waits_for_every_available_node(self) -> None:
        state = self._offered("w1")

        waits = Decision(awaits=frozenset({state.index}))
        assert mesh.decide(state, LATER, {"w2": state.index}) == waits
        assert mesh.decide(state, LATER, {"w2": state.index, "w3": state.index - 1}) == waits
        assert mesh.decide(state, LATER, dict.fromkeys(("w2", "w3"), state.index)) == Decision(
            commands=(AllowKeySwitch(node_id="w1", public_key="new"),)
        )

    def test_does_not_wait_for_a_node_that_is_down(self) -> None:
        state = self._offered("w1")
        w3 = state.nodes["w3"]
        w3 = replace(w3, status=replace(w3.status, state=NodeState.DOWN))
        state = replace(state, nodes={**state.nodes, "w3": w3})

        decision = mesh.decide(state, LATER, {"w2": state.index})

        assert decision.commands == (AllowKeySwitch(node_id="w1", public_key="new"),)

    def test_waits_for_a_node_that_is_still_generating_its_own_key(self) -> None:
        state = after(self._offered("w1"), RequestKeyRotation(node_id="w2"))
        carried = dict.fromkeys(state.nodes, 999)

        assert mesh.decide(state, LATER, carried).commands == ()

    @pytest.mark.parametrize(
        "w2",
        [
            a_node("w2", state=NodeState.DOWN),
            replace(a_node("w2"), conditions=(a_condition("mesh", "failing"),)),
        ],
        ids=["down", "failing mesh"],
    )
    def test_does_not_wait_for_a_node_that_cannot_generate_its_key(self, w2: Node) -> None:
        state = self._offered("w1")
        state = replace(state, nodes={**state.nodes, "w2": with_mesh(w2, rotating=True)})

        decision = mesh.decide(state, LATER, dict.fromkeys(state.nodes, 999))

        assert decision.commands == (AllowKeySwitch(node_id="w1", public_key="new"),)

    def test_one_node_switches_at_a_time(self) -> None:
        state = after(
            self._offered("w1"),
            RequestKeyRotation(node_id="w2"),
            OfferNodeKey(node_id="w2", public_key="new too"),
        )
        carried = dict.fromkeys(state.nodes, 999)
        state = after(state, *mesh.decide(state, LATER, carried).commands)

        meanwhile = mesh.decide(state, LATER, carried)
        state = after(state, FinishKeyRotation(node_id="w1", public_key="new", now=NOON))

        assert meanwhile == Decision()
        assert mesh.decide(state, LATER, carried).commands == (
            AllowKeySwitch(node_id="w2", public_key="new too"),
        )

    def test_the_next_switch_waits_for_the_switch_interval(self) -> None:
        state = self._offered("w1")
        w2 = with_mesh(state.nodes["w2"], key_since=NOON)
        state = replace(state, nodes={**state.nodes, "w2": w2})
        carried = dict.fromkeys(state.nodes, 999)

        assert mesh.decide(state, NOON + timedelta(seconds=1), carried) == Decision(wake_at=LATER)
        assert mesh.decide(state, LATER, carried).commands == (
            AllowKeySwitch(node_id="w1", public_key="new"),
        )

    def test_a_host_that_lost_its_next_key_offers_another(self) -> None:
        state = self._offered("w1")
        state = after(state, *mesh.decide(state, LATER, dict.fromkeys(state.nodes, 999)).commands)

        state = after(state, OfferNodeKey(node_id="w1", public_key="newer"))

        found = state.nodes["w1"].mesh
        assert (found.next_public_key, found.switching) == ("newer", False)

    def test_a_decision_about_a_key_that_was_replaced_is_rejected(self) -> None:
        state = after(self._offered("w1"), OfferNodeKey(node_id="w1", public_key="newer"))

        _, outcome = apply(state, AllowKeySwitch(node_id="w1", public_key="new"))

        assert outcome == Rejected(
            index=state.index + 1,
            reason="Conflict",
            message="w1 has since offered a different key",
        )

    def test_a_key_that_another_node_has_is_rejected_with_its_name(self) -> None:
        state = after(self._offered("w1"), RequestKeyRotation(node_id="w2"))

        refusals = [
            apply(state, OfferNodeKey(node_id="w2", public_key=key))[1]
            for key in (a_mesh_key("w3"), "new", a_mesh_key("w2"))
        ]

        assert [r.message for r in refusals if isinstance(r, Rejected)] == [
            "w3 has the same mesh key",
            "w1 has the same mesh key",
            "w2 has the same mesh key",
        ]

    def test_a_switch_that_was_not_allowed_is_rejected(self) -> None:
        state = self._offered("w1")

        _, outcome = apply(state, FinishKeyRotation(node_id="w1", public_key="new", now=NOON))

        assert isinstance(outcome, Rejected)
        assert outcome.message == "w1 is not yet allowed to switch to this key"

    def test_rotates_only_keys_of_a_minimum_age(self) -> None:
        young = with_mesh(a_node("w1"), key_since=NOON)
        hour = timedelta(hours=1)

        assert not mesh.needs_rotation(young, hour, NOON + timedelta(minutes=59))
        assert mesh.needs_rotation(young, hour, NOON + hour)
        assert mesh.needs_rotation(a_node("w1"), hour, NOON + hour)
        assert mesh.needs_rotation(with_mesh(young, rotating=True), hour, NOON)

    def _offered(self, name: str) -> ClusterState:
        """Returns a state with w1, w2 and w3 ready, in which one has offered the key `new`."""
        state = a_state(nodes=[a_node("w1"), a_node("w2"), a_node("w3")])
        return after(
            state,
            RequestKeyRotation(node_id=name),
            OfferNodeKey(node_id=name, public_key="new"),
        )
