"""Tests how imports appear in assignments."""

from dataclasses import replace
from itertools import pairwise
from typing import Any

from hypothesis import given
from hypothesis import strategies as st
from warren.core.assignments import assignment, assignment_deltas, imported_traffic
from warren.core.traffic import dns
from warren.model.assignments import Endpoint, ImportedTraffic, ServiceTraffic
from warren.model.catalogs import ExportedPort
from warren.model.links import PeeringRole
from warren.model.nodes import Node, NodeState
from warren.model.peerings import Peering
from warren.model.services import Port, Protocol
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.testing.builders import NOON, a_node, a_service, a_state, a_task
from warren.testing.federation_builders import (
    a_border_node,
    a_link,
    a_peering,
    an_export,
    an_import,
    federated,
)

WEST = a_peering("west", services=[an_export("web", 2)], links=[a_link("10.94.0.0/24")])
SOUTH = a_peering(
    "south",
    role=PeeringRole.ACCEPTOR,
    services=[an_export("web", 7)],
    links=[a_link("10.94.1.0/24")],
)
UNREADY = a_peering("west", services=[an_export("web", 2, ready=False)], links=WEST.links)
UNLINKED = replace(WEST, links=(a_link("10.94.0.0/24", up=False),))
BORDER, OTHER = a_border_node("w1"), a_node("w2")
WEB = a_service("web", ports=(Port(target=80),))
TASK = a_task(1, "w2")


def silent(node: Node) -> Node:
    return replace(node, status=replace(node.status, silent_since=NOON))


def down(node: Node) -> Node:
    return replace(node, status=replace(node.status, state=NodeState.DOWN))


def with_web(*nodes: Node) -> ClusterState:
    return a_state(nodes=nodes, services=[WEB], tasks=[TASK])


def importing(*peerings: Peering, local: ClusterState | None = None, **values: Any) -> ClusterState:
    imported = an_import("web", from_=("west", "south"), **values)
    return federated(local or a_state(nodes=[BORDER]), peerings=peerings, imports=[imported])


def traffic(state: ClusterState) -> ServiceTraffic:
    return assignment.build(state).services["web"]


def addresses(state: ClusterState) -> tuple[list[str], list[str]]:
    """Returns the link addresses for new connections, and those that keep their open ones."""
    imported = traffic(state).imported
    assert imported is not None
    return [each.address for each in imported.endpoints], list(imported.standby)


def test_an_import_without_a_service_has_the_ports_of_the_export() -> None:
    assert traffic(importing(WEST, allow_from=("shop",))) == ServiceTraffic(
        name="web",
        vip="10.92.9.9",
        ports=(Port(target=80),),
        allow_from=("shop",),
        imported=ImportedTraffic(
            peering="west",
            endpoints=(Endpoint(address="10.94.0.2", task_id="", node_id="w1", slot=0),),
            ports=(ExportedPort(protocol=Protocol.TCP, first=80, last=80),),
        ),
    )


def test_an_exported_range_is_hidden_from_older_agents() -> None:
    ports = (ExportedPort(protocol=Protocol.TCP, first=80, last=90),)
    west = a_peering(services=[replace(an_export(), ports=ports)], links=WEST.links)

    found = traffic(importing(west))

    assert (found.ports, found.scoped_ports) == (
        (Port(target=80),),
        (Port(target=80, target_end=90),),
    )


def test_the_name_stays_while_no_peer_serves_the_import() -> None:
    found = traffic(importing())

    assert found == ServiceTraffic(name="web", vip="10.92.9.9", imported=ImportedTraffic())
    assert "web.internal. 5 IN A 10.92.9.9" in dns.records("internal", found)


def test_the_first_peer_with_a_ready_task_and_a_link_gets_all_new_connections() -> None:
    assert addresses(importing(WEST, SOUTH)) == (["10.94.0.2"], ["10.94.1.135"])
    assert addresses(importing(UNREADY, SOUTH)) == (["10.94.1.135"], ["10.94.0.2"])
    assert addresses(importing(UNLINKED, SOUTH)) == (["10.94.1.135"], [])


def test_a_link_on_a_silent_border_node_only_keeps_its_connections() -> None:
    west = replace(WEST, links=(*WEST.links, a_link("10.94.2.0/24", node="w3")))

    state = importing(west, local=a_state(nodes=[silent(BORDER), a_border_node("w3")]))

    assert addresses(state) == (["10.94.2.2"], ["10.94.0.2"])


def test_an_import_changes_nothing_else_about_the_local_service() -> None:
    local = with_web(BORDER, OTHER)

    found = traffic(importing(WEST, local=local, vip=WEB.vip, share=20))

    assert found.imported is not None
    assert found.imported.share == 20
    assert replace(found, imported=None) == traffic(local)


def test_the_peer_takes_over_while_all_tasks_are_on_silent_nodes() -> None:
    found = traffic(importing(WEST, local=with_web(BORDER, silent(OTHER))))

    assert found.imported is not None
    assert (found.imported.share, len(found.endpoints)) == (100, 1)


def test_a_change_affects_only_the_imports_that_depend_on_it() -> None:
    south = replace(SOUTH, links=(a_link("10.94.1.0/24", node="w2"),))
    imports = [an_import("web"), an_import("api", from_=("south",))]
    old = federated(a_state(nodes=[BORDER, OTHER]), peerings=[WEST, south], imports=imports)

    def affected(**changes: Any) -> set[str]:
        return imported_traffic.affected(old, replace(old, **changes))

    assert affected(peerings=maps.put(old.peerings, "west", UNREADY)) == {"web"}
    assert affected(nodes=maps.put(old.nodes, "w2", silent(OTHER))) == {"api"}
    assert affected(nodes=maps.put(old.nodes, "w3", a_node("w3"))) == set()
    assert affected(imports=maps.without(old.imports, "api")) == {"api"}


_BASE = importing(WEST, SOUTH, local=with_web(BORDER, OTHER))
_CHANGES = st.sampled_from(
    [
        *(("peerings", "west", each) for each in (WEST, UNREADY, UNLINKED, None)),
        *(("nodes", "w1", each) for each in (BORDER, silent(BORDER), down(BORDER))),
        *(("nodes", "w2", each) for each in (OTHER, silent(OTHER), down(OTHER))),
        *(("imports", "web", each) for each in (_BASE.imports["web"], an_import(share=5), None)),
        *(("tasks", TASK.id, each) for each in (TASK, None)),
        *(("services", "web", each) for each in (WEB, None)),
    ]
)


@given(st.lists(_CHANGES, max_size=8))
def test_deltas_lead_to_the_same_traffic_as_a_full_assignment(
    changes: list[tuple[str, str, Any]],
) -> None:
    steps = [assignment.build(_BASE)]
    for table, key, value in changes:
        state = steps[-1].state
        rows = {**getattr(state, table), key: value}
        changed: Any = {table: {name: row for name, row in rows.items() if row is not None}}
        steps.append(assignment.advance(steps[-1], replace(state, **changed)))

    received = steps[0].of("w2")
    for sent, newest in pairwise(steps):
        delta = assignment_deltas.services_delta(sent, newest, incremental=True)
        received = assignment_deltas.apply_delta(received, replace(delta, base=received.index))

    assert dict(received.services) == dict(assignment.build(steps[-1].state).services)
