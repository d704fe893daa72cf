"""Tests which ports the nodes are told to serve, and the warnings about the others."""

from dataclasses import replace

from warren.core.assignments import assignment
from warren.core.traffic import ipv6_ports, port_lists
from warren.core.views import object_views
from warren.model.services import NetworkMode, Port
from warren.testing.builders import a_node, a_service, a_state, a_task

RANGE = Port(target=8000, target_end=8002, published=8000)
ON_LOOPBACK = Port(target=80, published=81, address="127.0.0.1")


def test_older_agents_get_scoped_ports_only_as_unpublished_ones() -> None:
    plain = Port(target=90, published=91)

    found = port_lists.for_service(a_service(ports=(RANGE, ON_LOOPBACK, plain)))

    assert found == ((Port(target=8000), Port(target=80), plain), (RANGE, ON_LOOPBACK))


def test_a_shifted_range_becomes_single_ports_that_keep_its_address() -> None:
    shifted = replace(ON_LOOPBACK, target_end=81)

    found = port_lists.for_service(a_service(ports=(shifted,)))

    second = replace(ON_LOOPBACK, target=81, published=82)
    assert found == ((Port(target=80), Port(target=81)), (ON_LOOPBACK, second))


def test_a_service_that_is_being_removed_publishes_nothing() -> None:
    found = port_lists.for_service(a_service(ports=(RANGE, ON_LOOPBACK), removing=True))

    assert found == ((Port(target=8000), Port(target=80)), (replace(RANGE, published=0),))


def test_ipv6_clients_reach_only_small_ranges() -> None:
    large = Port(target=9000, target_end=9128, published=9000)
    web = a_service(ports=(RANGE, large, ON_LOOPBACK))
    task = a_task(1, "w1", address="10.88.1.2")
    services = assignment.build(a_state(nodes=[a_node()], services=[web], tasks=[task])).services

    found = ipv6_ports.update(ipv6_ports.PublishedPorts(), services, "w1")

    assert [each.port for each in found.ports] == [8000, 8001, 8002]


def test_a_service_names_the_nodes_that_are_too_old_for_its_port() -> None:
    web = a_service(ports=(ON_LOOPBACK,))
    state = a_state(nodes=[a_node("w1"), a_node("w2", features=())], services=[web])

    assert object_views.service_summary(state, "web").status.warnings == (
        "port 127.0.0.1:81/tcp is not served on node w2: upgrade the agent for port ranges and "
        "ports on one address",
    )


def test_a_rollback_to_the_host_network_unpublishes_the_ports_and_says_so() -> None:
    web = a_service(ports=(Port(target=80, published=80),), network_mode=NetworkMode.HOST)
    state = a_state(nodes=[a_node()], services=[web])

    assert port_lists.for_service(web) == ((Port(target=80),), ())
    assert object_views.service_summary(state, "web").status.warnings == (
        "published ports, allow_from and open_ports have no effect with network_mode host",
    )
