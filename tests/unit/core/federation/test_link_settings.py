"""Tests the validation of border nodes, `link_network` and `border_port`."""

from dataclasses import replace
from typing import Any

import pytest
from warren.core.federation import link_settings
from warren.core.specs import port_specs
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.nodes import NodeSpec
from warren.model.services import Port, Protocol
from warren.state.cluster import ClusterState
from warren.testing.builders import a_node, a_service, a_state
from warren.testing.federation_builders import a_border_node, a_peering, federated

VPN = a_service("vpn", ports=(Port(target=1, published=51821, protocol=Protocol.UDP),))


def change(state: ClusterState, **settings: Any) -> None:
    assert state.cluster is not None
    link_settings.check_cluster(state, state.cluster.spec, replace(state.cluster.spec, **settings))


def test_a_third_border_node_is_refused_but_the_two_can_change() -> None:
    state = a_state(nodes=[a_border_node("w1"), a_border_node("w2"), a_node("w3")])

    link_settings.check_node(state, state.nodes["w1"], NodeSpec(name="w1", border=True, weight=1))
    with pytest.raises(FailedPrecondition, match="at most 2 border nodes, and these are w1 and w2"):
        link_settings.check_node(state, state.nodes["w3"], NodeSpec(name="w3", border=True))


@pytest.mark.parametrize("address", ["127.0.0.1", "0.0.0.0", "224.0.0.1"])
def test_a_border_address_must_be_reachable(address: str) -> None:
    with pytest.raises(InvalidInput, match="other clusters cannot reach"):
        link_settings.check_node(a_state(), None, NodeSpec(name="w1", border_address=address))


def test_the_border_port_is_reserved_only_while_there_is_a_border_node() -> None:
    port_specs.check_reserved(VPN.spec, a_state(nodes=[a_node()]))

    with pytest.raises(InvalidInput, match="reserved for the cluster's border_port"):
        port_specs.check_reserved(VPN.spec, a_state(nodes=[a_border_node()]))
    with pytest.raises(FailedPrecondition, match=r"published by service vpn.*--border-port"):
        link_settings.check_node(a_state(services=[VPN]), None, NodeSpec(name="w1", border=True))


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"link_network": "10.88.0.0/16"}, "overlaps task_network"),
        ({"link_network": "10.94.0.0/25"}, "smaller than the block of one link"),
        ({"link_network": "198.51.100.0/24"}, "is not within one of 10.0.0.0/8"),
        ({"link_network": "192.168.7.0/24"}, "contains the address 192.168.7.1 of node w1"),
        ({"border_port": 51820}, "is the cluster's mesh_port"),
    ],
)
def test_a_setting_that_cannot_work_is_refused(settings: dict[str, Any], message: str) -> None:
    node = a_node()
    node = replace(node, description=replace(node.description, address="192.168.7.1"))

    with pytest.raises(InvalidInput, match=message):
        change(a_state(nodes=[node]), **settings)


def test_the_default_link_network_concerns_only_a_cluster_with_peerings() -> None:
    change(a_state(), extra_task_networks=("10.94.0.0/16",))

    with pytest.raises(InvalidInput, match="overlaps extra_task_networks"):
        change(federated(a_state(), peerings=[a_peering()]), extra_task_networks=("10.94.0.0/16",))


def test_peering_needs_a_border_node_with_a_recent_agent_and_a_free_network() -> None:
    node = a_border_node()
    old = replace(node, description=replace(node.description, warren="0.1.0", features=()))
    link_settings.require_usable(a_state(nodes=[node]))

    for state, message in (
        (a_state(nodes=[a_node()]), "no border node"),
        (a_state(nodes=[old]), "border node w1 is too old; run upgrade.yml"),
        (a_state(nodes=[node], vip_network="10.95.0.0/16"), "overlaps vip_network.*--link-network"),
    ):
        with pytest.raises(FailedPrecondition, match=message):
            link_settings.require_usable(state)


def test_a_host_in_the_link_network_joins_only_a_cluster_without_peerings() -> None:
    link_settings.check_address(a_state(), "w1", "10.94.0.7")

    with pytest.raises(FailedPrecondition, match=r"contains the address 10\.94\.0\.7 of node w1"):
        link_settings.check_address(federated(a_state(), peerings=[a_peering()]), "w1", "10.94.0.7")
