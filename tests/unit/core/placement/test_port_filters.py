"""Tests the placement of tasks in the host network, and of tasks with ranges in host mode."""

from dataclasses import replace
from typing import Any

import pytest
from warren.core.placement import scheduler
from warren.core.placement.headroom import Headroom
from warren.model.errors import FailedPrecondition
from warren.model.nodes import Node
from warren.model.security import Allowances
from warren.model.services import NetworkMode, Placement, Port, PortMode, Service
from warren.model.tasks import Task
from warren.state import routes
from warren.state.commands import AssignTask
from warren.testing.builders import NOON, a_node, a_service, a_state, a_task
from warren.worker.tasks.admission import Admission

ALLOWED = Allowances(host_network=True)
W1, W2 = a_node("w1", allows=ALLOWED), a_node("w2", allows=ALLOWED)


def on_host(name: str = "web", *ports: int, **values: Any) -> Service:
    declared = tuple(Port(target=port) for port in ports)
    return a_service(name, network_mode=NetworkMode.HOST, ports=declared, **values)


def in_mode_host(name: str, first: int, last: int = 0, address: str = "") -> Service:
    port = Port(target=first, target_end=last, published=first, mode=PortMode.HOST, address=address)
    return a_service(name, ports=(port,))


def placed(nodes: list[Node], services: list[Service], *tasks: Task) -> list[str]:
    """Returns the node of each pending task, or the reason why it has none."""
    commands = scheduler.decide(a_state(nodes=nodes, services=services, tasks=tasks), NOON).commands
    return [c.node_id if isinstance(c, AssignTask) else c.status.message for c in commands]  # type: ignore[union-attr]


def test_only_a_node_that_allows_host_networking_gets_the_task() -> None:
    assert placed([a_node("w1"), W2], [on_host()], a_task(1)) == ["w2"]
    assert placed([a_node("w1")], [on_host()], a_task(1)) == [
        "no node lets tasks use the host network (allow_host_network) (1 of 1)"
    ]


def test_the_node_itself_rejects_host_networking_that_it_does_not_allow() -> None:
    with pytest.raises(FailedPrecondition, match="w1 does not let tasks use the host network"):
        Admission("w1", Allowances()).require(on_host().spec)


def test_a_node_gets_one_task_unless_the_service_allows_more() -> None:
    tasks = a_task(1), a_task(2)

    assert placed([W1], [on_host()], *tasks) == [
        "w1",
        "every node already has 1 task of web (network_mode host) (1 of 1)",
    ]
    assert placed([W1], [on_host(placement=Placement(max_per_node=2))], *tasks) == ["w1", "w1"]


@pytest.mark.parametrize(
    ("web", "shop", "fits"),
    [
        (on_host("web", 85), on_host("shop", 85), False),
        (on_host("web", 85), on_host("shop", 86), True),
        (on_host("web", 85), in_mode_host("shop", 81, 90), False),
        (on_host("web", 85), in_mode_host("shop", 85, address="127.0.0.1"), False),
        (in_mode_host("web", 90, 99), in_mode_host("shop", 81, 90), False),
        (in_mode_host("web", 85), in_mode_host("shop", 85, address="127.0.0.1"), True),
    ],
)
def test_tasks_with_overlapping_ports_run_on_different_nodes(
    web: Service, shop: Service, fits: bool
) -> None:
    (result,) = placed([W1], [web, shop], a_task(1, "w1", service="shop"), a_task(1))

    assert result == "w1" if fits else result.endswith("is in use on every node (1 of 1)")


def test_a_task_that_binds_an_ingress_port_and_the_ingress_avoid_each_other() -> None:
    edge, web = a_node("w1", allows=ALLOWED, edge=True), on_host("web", 443)
    state = a_state(nodes=[W1, W2], services=[web], tasks=[a_task(1, "w1")])

    assert placed([edge], [web], a_task(1)) == [
        "every node uses port 443/tcp for the ingress (1 of 1)"
    ]
    assert "443/tcp is used on this node's network" in routes.node_port_conflict(state, edge.spec)
    assert routes.node_port_conflict(state, replace(W2.spec, edge=True)) == ""


@pytest.mark.parametrize("web", [on_host(), in_mode_host("web", 81, 90)])
def test_an_older_agent_gets_no_task_that_it_would_not_serve(web: Service) -> None:
    assert placed([a_node("w1", allows=ALLOWED, features=()), W2], [web], a_task(1)) == ["w2"]


@pytest.mark.parametrize(("nodes", "stops_first"), [([W1], True), ([W1, W2], False)])
def test_a_replacement_stops_first_without_a_free_node(
    nodes: list[Node], stops_first: bool
) -> None:
    state = a_state(nodes=nodes, services=[on_host()], tasks=[a_task(1, "w1")])
    (old,) = state.tasks.values()

    assert Headroom(state=state, service=state.services["web"]).must_stop_first(old) is stops_first
