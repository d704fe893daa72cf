"""Tests which rules a node gets for its protection, and that its tasks wait for them."""

import asyncio
from dataclasses import replace

import pytest
from warren.config import Config
from warren.model.assignments import Assignment, Peer
from warren.model.errors import DriverError
from warren.model.protection import DEFAULT_NETWORKS, ProtectionRules
from warren.model.reserved_ports import ETCD, ReservedPort
from warren.testing.fake_mesh import FakeMesh
from warren.testing.fake_network import FakeTaskNetwork
from warren.worker.network.node_network import NetworkDrivers, NodeNetwork
from warren.worker.network.protection import ProtectionController, ProtectionDrivers

from tests.unit.worker.worker_kit import an_assignment, running

PEER = Peer(node_id="2", name="w2", public_key="", endpoint="192.0.2.2:1", address="", subnet="")


class Firewall:
    """Hands each call to the test, which then decides its outcome."""

    def __init__(self) -> None:
        self.calls = asyncio.Queue[ProtectionRules | None]()
        self.errors = asyncio.Queue[DriverError | None]()

    async def apply(self, rules: ProtectionRules | None) -> None:
        self.calls.put_nowait(rules)
        if error := await self.errors.get():
            raise error


def in_cluster(*, protect_nodes: bool) -> Assignment:
    assignment = an_assignment()
    return replace(assignment, spec=replace(assignment.spec, protect_nodes=protect_nodes))


def a_controller(firewall: Firewall, config: Config) -> ProtectionController:
    drivers = ProtectionDrivers(firewall=firewall, read_ssh_ports=lambda: frozenset({2222}))
    return ProtectionController(drivers, config, lambda: (ReservedPort(port=2379, component=ETCD),))


async def rules_of(config: Config, assignment: Assignment) -> ProtectionRules | None:
    firewall = Firewall()
    controller = a_controller(firewall, config)
    controller.assign(assignment)
    async with running(controller.run()):
        return await firewall.calls.get()


@pytest.mark.parametrize(
    ("cluster", "node", "is_on"),
    [(True, None, True), (False, None, False), (True, False, False), (False, True, True)],
)
async def test_a_node_follows_the_cluster_unless_it_has_its_own_setting(cluster, node, is_on):
    rules = await rules_of(Config(protect_node=node), in_cluster(protect_nodes=cluster))

    assert (rules is not None) == is_on


async def test_all_ports_but_the_public_and_the_allowed_ones_are_private():
    assignment = replace(in_cluster(protect_nodes=True), peers=(PEER,))

    rules = await rules_of(Config(allow_node_ports=(7446,)), assignment)

    assert (rules.private_ports, rules.public_ports) == (
        {2222, 2379, 7445, 7449},
        {7443, 7444, 7446},
    )
    assert set(rules.networks) == set(DEFAULT_NETWORKS)
    assert rules.node_addresses == {"192.0.2.2", assignment.mesh.endpoint.partition(":")[0]}


async def test_the_public_addresses_of_the_node_and_its_peers_are_protected_too():
    peer = replace(PEER, public_endpoint="203.0.113.2:51820")
    assignment = replace(in_cluster(protect_nodes=True), peers=(peer,))

    rules = await rules_of(Config(public_address="203.0.113.1"), assignment)

    assert rules.node_addresses >= {"203.0.113.1", "203.0.113.2"}


async def test_a_list_of_networks_replaces_the_default_and_may_overlap():
    config = Config(protected_networks=("192.0.2.7", "192.0.2.0/24", "fc00::/7", "fe80::/10"))

    rules = await rules_of(config, in_cluster(protect_nodes=True))

    assert rules.networks == ("192.0.2.0/24", "fc00::/7", "fe80::/10")
    assert config.protection.open_networks == tuple(n for n in DEFAULT_NETWORKS if "." in n)


async def test_tasks_wait_for_the_rules_only_on_a_protected_node():
    firewall, assignment = Firewall(), in_cluster(protect_nodes=True)
    protected, other = a_controller(firewall, Config()), a_controller(Firewall(), Config())
    drivers = NetworkDrivers(mesh=FakeMesh(), task_network=FakeTaskNetwork())
    network = NodeNetwork(drivers, is_protected=protected.ready)
    other.assign(in_cluster(protect_nodes=False))
    protected.assign(assignment)
    network.assign(assignment)

    async with running(protected.run()), running(network.run()):
        firewall.errors.put_nowait(DriverError("nft failed"))
        for _ in range(2):
            await firewall.calls.get()
        was_ready = network.ready.is_set()
        firewall.errors.put_nowait(None)
        await network.ready.wait()

    assert (was_ready, other.ready.is_set()) == (False, True)
