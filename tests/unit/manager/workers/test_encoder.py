"""Tests the encoded assignments that workers receive."""

from dataclasses import replace

from warren.api import convert, warren_pb2
from warren.core.assignments import assignment, assignment_deltas
from warren.manager.workers.encoder import AssignmentEncoder, delta_head
from warren.model.assignments import Assignment, AssignmentDelta
from warren.model.routes import Route
from warren.model.services import Port
from warren.state.cluster import ClusterState
from warren.testing.builders import a_node, a_service, a_state

PORTS = (Port(target=80),)


def a_cluster_state(*hosts: str) -> ClusterState:
    routes = tuple(Route(host=host) for host in hosts)
    return a_state(
        nodes=[a_node("w1"), a_node("w2", edge=True)],
        services=[a_service(ports=PORTS, routes=routes)],
    )


def test_only_edge_nodes_receive_routes_and_route_changes() -> None:
    encoder = AssignmentEncoder()
    first = assignment.build(a_cluster_state("a.example"))
    whole = {name: encoder.full(first, name) for name in ("w1", "w2")}
    state = replace(a_cluster_state("a.example", "b.example"), index=101)
    second = assignment.advance(first, state)
    later = {name: encoder.changes(first, second, name, incremental=True) for name in ("w1", "w2")}

    for name, data in whole.items():
        message = warren_pb2.ManagerMessage.FromString(data)
        assert convert.from_message(message.assignment, Assignment) == first.of(name)
    assert later["w1"] == b""
    message = warren_pb2.ManagerMessage.FromString(delta_head(base=100, index=101) + later["w2"])
    delta = convert.from_message(message.delta, AssignmentDelta)
    assert [route.id for route in delta.edge_routes] == ["web.routes[1]"]
    assert assignment_deltas.apply_delta(first.of("w2"), delta) == second.of("w2")
