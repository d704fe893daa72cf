"""Tests the allocation of links, and their state."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.federation import links
from warren.model.catalogs import Catalog, CatalogLink
from warren.model.links import LinkReport, PeeringRole
from warren.model.nodes import NodeState
from warren.model.peerings import Peering
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Rejected, SetLinks
from warren.testing.builders import NOON, a_node, a_state
from warren.testing.federation_builders import (
    a_border_node,
    a_link,
    a_peering,
    a_remote_border,
    federated,
)

ACCEPTOR, DIALER = PeeringRole.ACCEPTOR, PeeringRole.DIALER
LATER = NOON + timedelta(minutes=1)
FIRST, SECOND = "10.94.0.0/24", "10.94.1.0/24"
SOUTH = a_peering("south", role=ACCEPTOR, links=[a_link(FIRST, remote="s1")])


def cluster(*peerings: Peering, nodes: str = "w1", **settings: Any) -> ClusterState:
    state = a_state(nodes=[a_border_node(name) for name in nodes.split()], **settings)
    return federated(state, peerings=peerings)


def told(peering: Peering, **values: Any) -> Peering:
    """Returns the peering with these fields of its catalog. The peer has one border node."""
    assert peering.catalog is not None
    values = {"border_nodes": (a_remote_border(),), **values}
    return replace(peering, catalog=replace(peering.catalog, **values))


def settle(state: ClusterState, reports: Mapping[str, bool] | None = None) -> ClusterState:
    known = {block: LinkReport(block=block, up=up) for block, up in (reports or {}).items()}
    for _ in range(3):
        for command in links.decide(state, lambda _: known, LATER):
            state, _ = apply(state, command)
    assert links.decide(state, lambda _: known, LATER) == ()
    return state


def blocks(state: ClusterState, name: str = "west") -> list[str]:
    return [link.block for link in state.peerings[name].links]


def exchange(clusters: dict[str, ClusterState]) -> dict[str, ClusterState]:
    """Delivers all catalogs at the same moment, and lets each cluster react."""

    def catalog(sender: str, receiver: str) -> Catalog:
        state = clusters[sender]
        assert state.cluster is not None
        return Catalog(
            cluster_id=sender,
            link_network=state.cluster.spec.effective_link_network,
            border_nodes=links.border_nodes(state),
            links=links.catalog_links(state.peerings[receiver]),
            taken_blocks=links.taken_blocks(state, state.peerings[receiver]),
        )

    def received(name: str, state: ClusterState) -> ClusterState:
        found = (replace(each, catalog=catalog(n, name)) for n, each in state.peerings.items())
        return settle(federated(state, peerings=found))

    return {name: received(name, state) for name, state in clusters.items()}


def test_each_pair_of_border_nodes_gets_the_lowest_free_block() -> None:
    remote = (a_remote_border("b1"), a_remote_border("b2"))
    west = told(a_peering(role=ACCEPTOR), border_nodes=remote, taken_blocks=("10.94.2.0/24",))

    state = settle(cluster(west, SOUTH, nodes="w1 w2"))

    assert [(k.block, k.node_id, k.remote.name) for k in state.peerings["west"].links] == [
        ("10.94.3.0/24", "w1", "b1"),
        ("10.94.4.0/24", "w1", "b2"),
        ("10.94.5.0/24", "w2", "b1"),
        ("10.94.6.0/24", "w2", "b2"),
    ]
    assert blocks(state, "south") == [FIRST, SECOND]


def test_two_acceptors_that_choose_the_same_block_settle() -> None:
    clusters = {
        "west": cluster(a_peering("east", role=ACCEPTOR), nodes="w1 w2"),
        "south": cluster(a_peering("east", role=ACCEPTOR), nodes="w3 w4"),
        "east": cluster(a_peering("west"), a_peering("south"), nodes="w5"),
    }

    for _ in range(6):
        clusters = exchange(clusters)

    east = clusters["east"]
    assert len({*blocks(east, "west"), *blocks(east, "south")}) == 4
    for name in "west", "south":
        assert blocks(clusters[name], "east") == blocks(east, name)
        assert links.taken_blocks(east, east.peerings[name]) == ()
    assert exchange(clusters) == clusters


def test_a_block_is_in_both_link_networks() -> None:
    west = told(a_peering(role=ACCEPTOR, links=[a_link(FIRST)]), link_network="10.95.4.0/22")

    assert blocks(settle(cluster(west))) == ["10.95.4.0/24"]


@pytest.mark.parametrize("network", ["172.20.0.0/16", "10.94.0.0/24", "10.94.1.0/25", "nonsense"])
def test_without_a_common_free_block_the_problem_says_what_to_set(network: str) -> None:
    state = settle(cluster(told(a_peering(role=ACCEPTOR), link_network=network), SOUTH))

    (problem,) = links.problems(state, state.peerings["west"])

    assert blocks(state) == []
    assert f"10.94.0.0/15 here and {network} in west" in problem
    assert "--link-network" in problem


@pytest.mark.parametrize(
    "block", [FIRST, "10.88.0.0/24", "10.94.2.0/23", "10.94.2.1/24", "10.94.2.0/255.255.255.0", ""]
)
def test_a_dialer_copies_no_block_that_is_taken_or_outside_its_link_network(block: str) -> None:
    listed = CatalogLink(block=block, acceptor_node_id="b1", dialer_node_id="w1")
    west = told(a_peering(), links=(listed,), link_network="0.0.0.0/0")

    state = settle(cluster(west, SOUTH))

    assert (blocks(state), blocks(state, "south")) == ([], [FIRST])
    assert links.taken_blocks(state, state.peerings["west"]) == (FIRST,)


def test_a_peer_that_claims_a_key_first_does_not_block_its_owner() -> None:
    owner = told(a_peering("east", role=ACCEPTOR), border_nodes=(SOUTH.links[0].remote,))

    state = settle(cluster(owner, SOUTH))

    assert (blocks(state, "east"), blocks(state, "south")) == ([SECOND], [FIRST])


def test_a_peer_cannot_use_the_key_of_a_local_border_node() -> None:
    impostor = replace(a_remote_border(), public_key=a_border_node().description.border_key)

    state = settle(cluster(told(a_peering("east", role=ACCEPTOR), border_nodes=(impostor,)), SOUTH))

    assert (blocks(state, "east"), blocks(state, "south")) == ([], [FIRST])
    assert links.problems(state, state.peerings["east"]) == (
        "border node b1 of east has the key of another border node",
    )


def test_a_link_goes_with_its_border_node_and_the_other_keeps_its_block() -> None:
    west = a_peering(role=ACCEPTOR, links=[a_link(FIRST, "w1"), a_link(SECOND, "w2")])

    assert settle(cluster(west, nodes="w2")).peerings["west"].links == west.links[1:]


@pytest.mark.parametrize(
    ("reports", "paused", "node", "up"),
    [
        ({}, False, NodeState.READY, True),
        ({FIRST: True}, False, NodeState.READY, True),
        ({FIRST: False}, False, NodeState.READY, False),
        ({FIRST: True}, True, NodeState.READY, False),
        ({FIRST: True}, False, NodeState.DOWN, False),
    ],
)
def test_a_link_stays_up_until_there_is_evidence_against_it(
    reports: dict[str, bool], paused: bool, node: NodeState, up: bool
) -> None:
    west = a_peering(role=ACCEPTOR, links=[a_link()], paused=paused)
    state = federated(a_state(nodes=[a_border_node(state=node)]), peerings=[west])

    found = settle(state, reports).peerings["west"].links

    assert found == (replace(a_link(), up=up, since=NOON if up else LATER),)


def test_a_link_network_that_overlaps_the_cluster_gets_no_links() -> None:
    state = settle(cluster(told(a_peering(role=ACCEPTOR)), vip_network="10.94.0.0/16"))

    assert blocks(state) == []
    assert "overlaps vip_network 10.94.0.0/16" in links.problems(state, state.peerings["west"])[0]


def test_missing_border_nodes_are_named_on_both_sides() -> None:
    state = federated(a_state(nodes=[a_node()]), peerings=[a_peering()])

    here, there = links.problems(state, state.peerings["west"])

    assert here.startswith("this cluster has no border node; set warren_node_border")
    assert there.startswith("west has no working border node")


def test_links_do_not_reach_a_later_peering_with_the_same_name() -> None:
    late = SetLinks(peering="west", cluster_id="earlier", links=(a_link(),))

    assert isinstance(apply(cluster(a_peering()), late)[1], Rejected)


def test_a_border_node_that_is_listed_twice_gets_one_link() -> None:
    twice = (a_remote_border("b1"), replace(a_remote_border("b2"), node_id="b1"))

    state = settle(cluster(told(a_peering(role=ACCEPTOR), border_nodes=twice)))

    assert blocks(state) == [FIRST]
