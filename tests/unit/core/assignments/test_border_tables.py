"""Tests the links in the assignments of border nodes, and their blocks in those of the others."""

from contextlib import closing
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

from warren.core.assignments import assignment, assignment_deltas
from warren.drivers.wireguard import peers
from warren.model.links import BorderLink, BorderTable, PeeringRole
from warren.model.peerings import Peering
from warren.state.cluster import ClusterState
from warren.testing.builders import a_node, a_service, a_state
from warren.testing.federation_builders import a_border_node, a_link, a_peering, federated
from warren.worker.session.assignment_store import AssignmentStore

NODES = a_state(nodes=[a_border_node("w1"), a_border_node("w2"), a_node("w3")])
LINKS = (a_link(), a_link("10.94.1.0/24", "w2", up=False))
WEST = replace(a_peering(links=LINKS), export_numbers={"web": 2})


def having(*peerings: Peering) -> ClusterState:
    return federated(NODES, peerings=peerings)


def test_a_border_node_gets_its_own_links_and_the_others_route_them_to_it() -> None:
    built = assignment.build(having(WEST))

    own = BorderLink(
        peering="west",
        role=PeeringRole.DIALER,
        block="10.94.1.0/24",
        remote=LINKS[1].remote,
        exports={"web": 2},
        other_link_up=True,
    )
    assert built.of("w2").border == BorderTable(links=(own,))
    assert built.of("w3").border is None
    assert [each.networks for each in built.of("w3").peers] == [(k.block,) for k in LINKS]
    assert "10.94.0.0/24" in peers.allowed_ips(built.peers["w1"])


def test_a_paused_peering_has_no_links_and_no_routes() -> None:
    built = assignment.build(having(a_peering(links=LINKS, paused=True)))

    assert (built.of("w1").border, built.peers["w1"].networks) == (BorderTable(), ())


def test_deltas_lead_to_the_full_assignment() -> None:
    renumbered = replace(WEST, export_numbers={"db": 3})
    states = [NODES, having(WEST), having(renumbered), having(a_peering(links=LINKS[1:])), NODES]

    for before, after in pairwise(states):
        sent = assignment.build(before)
        newest = assignment.advance(sent, after)
        affected = assignment_deltas.affected_nodes(sent, newest)
        shared = assignment_deltas.peers_delta(sent, newest).peers
        for node in NODES.nodes:
            delta = assignment_deltas.node_delta(sent, newest, node)
            delta = replace(delta, peers=tuple(each for each in shared if each.node_id != node))
            found = sent.of(node)
            if affected is None or node in affected:
                found = assignment_deltas.apply_delta(found, delta)
            assert found == assignment.build(after).of(node)


def test_a_local_write_recomputes_no_table() -> None:
    before = assignment.build(having(WEST))

    after = assignment.advance(before, replace(before.state, services={"web": a_service()}))

    assert after.borders is before.borders
    assert after.peers is before.peers


def test_a_worker_stores_each_table(tmp_path: Path) -> None:
    store = AssignmentStore(tmp_path / "assignment")
    linked = assignment.build(having(WEST)).of("w1")

    for table in linked.border, BorderTable(), None:
        store.save(replace(linked, border=table))
        with closing(AssignmentStore(tmp_path / "assignment")) as reopened:
            assert reopened.load() == replace(linked, border=table)
    store.close()
