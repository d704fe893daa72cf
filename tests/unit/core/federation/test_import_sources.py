"""Tests the choice of the peer that serves an import."""

import pytest
from warren.core.federation import sources
from warren.model.nodes import NodeState
from warren.testing.builders import NOON, a_state
from warren.testing.federation_builders import (
    a_border_node,
    a_link,
    a_peering,
    an_export,
    an_import,
    federated,
)

SOUTH = a_peering("south", services=[an_export()], links=[a_link("10.94.9.0/24")])


@pytest.mark.parametrize(
    ("west", "problem"),
    [
        (a_peering("north"), "peering west not found"),
        (a_peering(links=[a_link()]), "west does not export web to this cluster"),
        (a_peering(services=[an_export()], links=[a_link(up=False)]), "no link to west is up"),
        (
            a_peering(services=[an_export(ready=False)], links=[a_link()]),
            "web has no ready task in west",
        ),
        (
            a_peering(services=[an_export()], links=[a_link()], paused=True),
            "the peering with west is paused",
        ),
    ],
)
def test_the_next_peer_serves_if_the_first_cannot(west, problem):
    state = federated(a_state(nodes=[a_border_node()]), peerings=[west, SOUTH])

    found = sources.of_import(state, an_import(from_=("west", "south")).spec)

    assert [each.problem for each in found] == [problem, ""]
    assert sources.serving(found).name == "south"


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ({}, {}, ["w1", "w2"]),
        ({"silent_since": NOON}, {}, ["w2"]),
        ({"silent_since": NOON}, {"state": NodeState.DOWN}, ["w1"]),
        ({"state": NodeState.DOWN}, {"state": NodeState.DOWN}, []),
    ],
)
def test_a_link_on_a_silent_node_is_used_only_if_there_is_no_other(first, second, expected):
    state = a_state(nodes=[a_border_node("w1", **first), a_border_node("w2", **second)])
    peering = a_peering(links=[a_link(node="w1"), a_link("10.94.1.0/24", node="w2")])

    assert [link.node_id for link in sources.usable_links(state, peering)] == expected
