"""Tests that the node index, when updated incrementally, equals a search of all nodes."""

from dataclasses import replace

from hypothesis import given
from hypothesis import strategies as st
from warren.model.nodes import NodeRole
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.testing.builders import a_node, a_state

from tests.unit.strategies import states


@given(states(), states(), st.booleans())
def test_incremental_updates_equal_a_search(
    one: ClusterState, other: ClusterState, large: bool
) -> None:
    one.managers()
    nodes = sorted(other.nodes.values(), key=lambda node: node.spec.name)
    other = replace(other, nodes=maps.bucketed(other.nodes) if large else other.nodes)
    object.__setattr__(other, "cache", one.cache)

    assert other.managers() == tuple(n for n in nodes if NodeRole.MANAGER in n.spec.roles)
    for name in {node.spec.name for node in (*one.nodes.values(), *nodes)}:
        assert other.node_named(name) == next((n for n in nodes if n.spec.name == name), None)


def test_nodes_that_swap_names_are_found_under_the_new_ones() -> None:
    w1, w2 = a_node("w1"), a_node("w2")
    before = a_state(nodes=[w1, w2])
    before.node_named("w1")
    after = a_state(nodes=[replace(w1, spec=w2.spec), replace(w2, spec=w1.spec)])
    object.__setattr__(after, "cache", before.cache)

    assert [after.node_named(name) for name in ("w2", "w1")] == list(after.nodes.values())
