"""Tests which ports are reserved for Warren's components, in the API and on a node."""

from dataclasses import fields, replace

import pytest
from warren.core.specs import port_specs
from warren.core.traffic import reserved_ports
from warren.model.assignments import EdgeTable
from warren.model.clusters import ClusterSpec
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.links import BorderTable
from warren.model.reserved_ports import ETCD, ReservedPort
from warren.model.services import NetworkMode, Port, PortMode, Protocol
from warren.testing.builders import a_node, a_service, a_spec, a_state

from tests.unit.worker.worker_kit import an_assignment

MEMBER = (ReservedPort(port=12379, component=ETCD), ReservedPort(port=12380, component=ETCD))


def reporting(*ports: ReservedPort, services=()):
    """Returns a cluster in which only one of two nodes reports these ports."""
    node = a_node("w2")
    description = replace(node.description, address="192.0.2.7", reserved_ports=ports)
    return a_state(nodes=[a_node("w1"), replace(node, description=description)], services=services)


def publishing(port: int, **more):
    return a_spec(ports=(Port(target=80, published=port, **more),))


@pytest.mark.parametrize(
    "spec",
    [
        publishing(12379),
        publishing(12380, mode=PortMode.HOST),
        publishing(12379, address="192.0.2.7"),
        publishing(12370, target_end=99),
        a_spec(network_mode=NetworkMode.HOST, ports=(Port(target=12380),)),
    ],
)
def test_the_ports_of_etcd_are_refused_only_where_it_is_installed(spec):
    port_specs.check_reserved(spec, reporting())

    with pytest.raises(InvalidInput, match=r"123(79|80)/tcp is reserved for the cluster's etcd"):
        port_specs.check_reserved(spec, reporting(*MEMBER))


@pytest.mark.parametrize("port", [7446, 7449])
def test_the_ports_on_the_mesh_address_are_refused(port):
    with pytest.raises(InvalidInput, match=f"{port}/tcp is reserved"):
        port_specs.check_reserved(publishing(port), reporting())


@pytest.mark.parametrize(
    "spec", [publishing(2379), publishing(53), publishing(12379, protocol=Protocol.UDP)]
)
def test_other_ports_stay_available(spec):
    port_specs.check_reserved(spec, reporting(*MEMBER))


def test_the_port_of_an_existing_etcd_is_refused_only_if_it_runs_on_a_node():
    endpoint = ReservedPort(port=2379, component=ETCD, address="192.0.2.7")

    port_specs.check_reserved(publishing(2379), reporting(replace(endpoint, address="192.0.2.99")))
    with pytest.raises(InvalidInput, match="reserved for the cluster's etcd"):
        port_specs.check_reserved(publishing(2379), reporting(endpoint))


def test_a_service_that_already_publishes_a_port_of_etcd_is_named():
    service = a_service("team", ports=(Port(target=1, published=12380),))

    port_specs.check_unused(reporting(services=[service]), ETCD)
    with pytest.raises(FailedPrecondition, match="service team uses port 12380/tcp"):
        port_specs.check_unused(reporting(*MEMBER, services=[service]), ETCD)


def test_a_node_reserves_every_port_in_the_settings_and_those_of_its_roles():
    names = [each.name for each in fields(ClusterSpec) if each.name.endswith("_port")]
    settings = {name: 1000 + number for number, name in enumerate(names)}
    plain = replace(an_assignment(), spec=ClusterSpec(**settings))
    every_role = replace(plain, edge=EdgeTable(), border=BorderTable())

    ports = [{p.port for p in reserved_ports.of_node(each, MEMBER)} for each in (plain, every_role)]

    assert ports[1] == {*settings.values(), 80, 443, 7446, 7449, 12379, 12380}
    assert ports[1] - ports[0] == {settings["border_port"], 80, 443}
