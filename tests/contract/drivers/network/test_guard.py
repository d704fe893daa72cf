"""Tests which clients can reach tasks, with the fake guard and with real packets."""

from collections.abc import AsyncIterator
from dataclasses import replace

import pytest
from warren.core.assignments import assignment
from warren.core.traffic import network_policy
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.firewall.guard import NftablesGuard
from warren.drivers.firewall.protocols import Guard, GuardConfig
from warren.model.callers import Callers
from warren.model.proxies import INBOUND_PORT
from warren.model.services import Port, PortMode, Protocol
from warren.model.tasks import Health
from warren.testing.builders import a_node, a_state, a_task
from warren.testing.builders import a_service as a_stored_service
from warren.testing.fake_guard import FakeGuard

from tests.contract.support.balancer_network import (
    CLIENT,
    CONFIG,
    FIRST,
    GATEWAY,
    MESH,
    NODE,
    REMOTE,
    SECOND,
    TRAFFIC_TOOL,
    VIP,
    Network,
    a_service,
    apply,
    ask,
    end,
    line,
)
from tests.contract.support.namespaces import run

OTHER_NODE, OTHER_GATEWAY = "10.86.0.2", "10.88.2.1"
SUBNET = "10.88.1.0/24"
INSIDE = GuardConfig(
    mesh_network="10.86.0.0/16",
    task_network=CONFIG.task_network,
    vip_network=CONFIG.vip_network,
    task_subnet_prefix=24,
)
TCP = Protocol.TCP


@pytest.fixture(scope="module")
def network(balanced_network: Network) -> Network:
    """Adds a neighbor with routes to all cluster networks, and another node's own addresses."""
    for inside in (INSIDE.mesh_network, INSIDE.task_network, INSIDE.vip_network):
        run(f"ip -n {balanced_network.client} route add {inside} via {NODE}")
    run(f"ip route add {INSIDE.mesh_network} dev mesh0 src {MESH}")
    for address in (OTHER_NODE, OTHER_GATEWAY):
        run(f"ip -n {balanced_network.remote} addr add {address}/32 dev lo")
    return balanced_network


@pytest.fixture
async def balancer(network: Network, no_rules: None) -> AsyncIterator[Nftables]:
    """Provides a service published on port 80, with one local and one remote task."""
    driver = Nftables(layout="ranges")
    await apply(driver, a_service(FIRST, REMOTE))
    yield driver
    await driver.close()


class Kernel:
    """Checks access by sending real packets."""

    def __init__(self, network: Network) -> None:
        self.guard = NftablesGuard()
        self._network = network
        self._hosts = {
            CLIENT: network.client,
            FIRST: network.first,
            SECOND: network.second,
            **dict.fromkeys((REMOTE, OTHER_NODE, OTHER_GATEWAY), network.remote),
            **dict.fromkeys((MESH, GATEWAY), ""),
        }

    def allows_caller(self, caller: str, task: str, port: int = 8080) -> bool:
        return self._hears(caller, task, port)

    def allows_client(self, caller: str, port: int) -> bool:
        return self._hears(caller, NODE, port)

    def _hears(self, caller: str, address: str, port: int) -> bool:
        netns = self._hosts[caller]
        heard = self._network.connect(port, netns=netns, address=address, source=caller)
        return heard != ["silence"]


@pytest.fixture(params=["fake", "kernel"])
def host(request: pytest.FixtureRequest) -> "FakeGuard | Kernel":
    """Provides a host with the balancer's rules but no guard rules yet."""
    if request.param == "fake":
        return FakeGuard()
    request.getfixturevalue("balancer")
    return Kernel(request.getfixturevalue("network"))


def guard_of(host: "FakeGuard | Kernel") -> Guard:
    return host.guard if isinstance(host, Kernel) else host


async def test_only_nodes_and_tasks_can_reach_tasks(host: "FakeGuard | Kernel") -> None:
    await guard_of(host).apply(INSIDE, Callers())

    heard = {
        caller: host.allows_caller(caller, FIRST)
        for caller in (CLIENT, SECOND, REMOTE, OTHER_NODE, OTHER_GATEWAY, MESH, GATEWAY)
    }

    assert heard == {**dict.fromkeys(heard, True), CLIENT: False}
    assert (await guard_of(host).dropped()).reasons["outside"] >= 1


async def test_an_extra_task_network_is_guarded_like_the_first(host: "FakeGuard | Kernel") -> None:
    config = replace(INSIDE, task_network="10.96.0.0/14", extra_task_networks=("10.88.0.0/14",))
    callers = (CLIENT, REMOTE, OTHER_GATEWAY)

    await guard_of(host).apply(config, Callers())
    unguarded = [host.allows_caller(caller, FIRST) for caller in callers]
    await guard_of(host).apply(config, Callers(guarded=SUBNET))

    assert unguarded == [False, True, True]
    assert [host.allows_caller(caller, FIRST) for caller in callers[1:]] == [False, True]


async def test_a_guarded_task_answers_its_callers_and_nodes(host: "FakeGuard | Kernel") -> None:
    wanted = Callers(guarded=SUBNET, tasks=frozenset({(FIRST, REMOTE)}))
    await guard_of(host).apply(INSIDE, wanted)

    heard = {
        caller: host.allows_caller(caller, FIRST)
        for caller in (SECOND, REMOTE, OTHER_NODE, OTHER_GATEWAY, MESH)
    }

    assert heard == {**dict.fromkeys(heard, True), SECOND: False}
    dropped = await guard_of(host).dropped()
    assert dropped.reasons["callers"] == dropped.tasks[FIRST] >= 1


async def test_a_strict_task_answers_its_callers_only_through_its_proxy(
    host: "FakeGuard | Kernel", network: Network
) -> None:
    proxy = network.serve(INBOUND_PORT, netns=network.first)
    wanted = Callers(guarded=SUBNET, mtls_only=frozenset({(FIRST, REMOTE)}))
    await guard_of(host).apply(INSIDE, wanted)

    assert host.allows_caller(REMOTE, FIRST, INBOUND_PORT)
    assert not host.allows_caller(REMOTE, FIRST, 8080)
    dropped = await guard_of(host).dropped()
    assert dropped.reasons["plaintext"] == dropped.tasks[FIRST] >= 1
    assert not host.allows_caller(SECOND, FIRST, INBOUND_PORT)
    assert host.allows_caller(OTHER_NODE, FIRST, 8080)
    end(proxy)


async def test_an_unknown_task_is_guarded(host: "FakeGuard | Kernel") -> None:
    await guard_of(host).apply(INSIDE, Callers(guarded=SUBNET, open=frozenset({SECOND})))

    assert not host.allows_caller(SECOND, FIRST)
    assert host.allows_caller(FIRST, SECOND)


async def test_networks_may_call(host: "FakeGuard | Kernel") -> None:
    networks = frozenset({(FIRST, "10.88.2.0/24"), (FIRST, f"{SECOND}/32")})
    await guard_of(host).apply(INSIDE, Callers(guarded=SUBNET, networks=networks))

    assert host.allows_caller(REMOTE, FIRST)
    assert host.allows_caller(SECOND, FIRST)

    networks = frozenset({(FIRST, "10.88.2.0/25")})
    await guard_of(host).apply(INSIDE, Callers(guarded=SUBNET, networks=networks))

    assert host.allows_caller(REMOTE, FIRST)
    assert not host.allows_caller(SECOND, FIRST)


async def test_a_published_port_answers_its_clients(host: "FakeGuard | Kernel") -> None:
    for clients, answers in (((), False), (("192.0.2.0/24", f"{CLIENT}/32"), True)):
        wanted = Callers(
            guarded=SUBNET,
            ports=frozenset({(TCP, 80)}),
            clients=frozenset((TCP, 80, network) for network in clients),
        )
        await guard_of(host).apply(INSIDE, wanted)

        assert {host.allows_client(CLIENT, 80) for _ in range(8)} == {answers}
        assert host.allows_client(MESH, 80)


async def test_declared_rules_apply_to_packets(balancer: Nftables, network: Network) -> None:
    """Checks the path from cluster state to kernel with a database that only a shop may call."""
    db = a_stored_service(
        "db", allow_from=("shop", f"{CLIENT}/32"), ports=(Port(target=1, published=80),)
    )
    state = a_state(
        nodes=[a_node("w1"), a_node("w2")],
        services=[db, a_stored_service("shop"), a_stored_service("other")],
        tasks=[
            a_task(1, "w1", service="db", address=FIRST),
            a_task(1, "w1", service="other", address=SECOND),
            a_task(1, "w2", service="shop", address=REMOTE, health=Health.STARTING),
        ],
    )
    told = assignment.build(state).of("w1")
    choosy = network_policy.update_source_filters(network_policy.SourceFilters(), told.services)

    await NftablesGuard().apply(INSIDE, network_policy.for_node(told, "w1", {}, choosy))

    def hears(netns: str, address: str, port: int = 8080) -> bool:
        return network.connect(port, netns=netns, address=address) != ["silence"]

    assert hears(network.remote, FIRST)
    assert not hears(network.second, FIRST)
    assert hears(network.first, SECOND)
    assert hears(network.client, NODE, 80)
    assert not hears(network.second, NODE, 80)


async def test_a_neighbor_with_a_route_reaches_only_published_ports(
    balancer: Nftables, network: Network
) -> None:
    inside = ((VIP, 8080), (FIRST, 8080), (REMOTE, 8080), (MESH, 7446))
    server = network.serve(7446, netns="")

    def heard_inside() -> list[str]:
        return [
            network.connect(port, netns=network.client, address=address)[0]
            for address, port in inside
        ]

    assert "silence" not in heard_inside()[:2]
    assert heard_inside()[3] != "silence"
    await NftablesGuard().apply(INSIDE, Callers())

    assert heard_inside() == ["silence"] * 4
    published = network.connect(80, netns=network.client, count=20)
    assert {text.split()[1] for text in published} == {FIRST, REMOTE}
    (metrics,) = network.connect(7446, netns=network.remote, address=MESH)
    assert metrics.split()[1] == MESH
    server.terminate()


async def test_spoofed_source_addresses_are_dropped(balancer: Nftables, network: Network) -> None:
    """Checks that a neighbor cannot spoof a task's address, nor a task a node's."""
    guard = NftablesGuard()
    await guard.apply(INSIDE, Callers())
    for netns, address in (
        (network.client, REMOTE),
        (network.first, SECOND),
        (network.first, GATEWAY),
        (network.first, OTHER_NODE),
    ):
        run(f"ip -n {netns} addr add {address}/32 dev lo")
        before = (await guard.dropped()).reasons["forged"]

        # The target is a published port, which would respond to the neighbor's real address.
        sent = network.start(TRAFFIC_TOOL, "connect", NODE, "80", "1", address, netns=netns)
        heard = sent.communicate("", timeout=60)[0].split()

        run(f"ip -n {netns} addr del {address}/32 dev lo")
        assert heard == ["silence"]
        assert (await guard.dropped()).reasons["forged"] > before


async def test_tasks_reach_the_world_and_services_as_before(
    balancer: Nftables, network: Network
) -> None:
    """Includes guarded tasks and hairpin connections."""
    wanted = Callers(guarded=SUBNET, tasks=frozenset({(FIRST, FIRST)}))
    await NftablesGuard().apply(INSIDE, wanted)

    (world,) = network.connect(8080, netns=network.first, address=CLIENT)
    own = network.connect(8080, netns=network.first, address=VIP, count=20)
    hosts = network.connect(8080, netns="", address=VIP, count=20)

    assert world.split()[:2] == [NODE, CLIENT]
    for heard in (own, hosts):
        assert {text.split()[1] for text in heard} == {FIRST, REMOTE}


async def test_a_guarded_task_responds_on_open_published_ports(
    balancer: Nftables, network: Network
) -> None:
    """Covers a service without `allow_from` in a cluster that denies traffic by default."""
    await NftablesGuard().apply(INSIDE, Callers(guarded=SUBNET))

    for mode in PortMode:
        await apply(balancer, a_service(FIRST, mode=mode))
        (heard,) = network.connect(80, netns=network.client)
        assert heard.split()[:2] == [CLIENT, FIRST]


async def test_open_connections_survive_the_first_rules_and_each_change(
    balancer: Nftables, network: Network
) -> None:
    """Includes connections that the new rules would no longer allow."""
    held = [
        network.start(TRAFFIC_TOOL, "hold", address, str(port), netns=netns)
        for netns, address, port in (
            (network.client, FIRST, 8080),
            (network.client, VIP, 8080),
            (network.client, NODE, 80),
            (network.second, FIRST, 8080),
            (network.second, VIP, 8080),
            (network.remote, FIRST, 8080),
            (network.first, CLIENT, 8080),
        )
    ]
    began = [line(each) for each in held]
    guard = NftablesGuard()

    await guard.apply(INSIDE, Callers())
    await guard.apply(INSIDE, Callers(guarded=SUBNET, ports=frozenset({(TCP, 80)})))

    assert all(began)
    assert [ask(each) for each in held] == ["ended"] * len(held)
    for each in held:
        each.communicate("", timeout=10)
    assert network.connect(8080, netns=network.second, address=FIRST) == ["silence"]


async def test_a_new_process_changes_no_rules(balancer: Nftables, network: Network) -> None:
    wanted = Callers(guarded=SUBNET, tasks=frozenset({(FIRST, SECOND)}))
    guard = NftablesGuard()
    await guard.apply(INSIDE, Callers())
    await guard.apply(INSIDE, wanted)
    before = run("nft -a list table ip warren_guard")

    await NftablesGuard().apply(INSIDE, wanted)

    assert run("nft -a list table ip warren_guard") == before


async def test_removed_rules_are_restored(balancer: Nftables, network: Network) -> None:
    guard = NftablesGuard()
    for command in ("nft flush ruleset", "nft delete table ip warren_guard"):
        for wanted in (Callers(), Callers(guarded=SUBNET)):
            await guard.apply(INSIDE, Callers())
            run(command)

            await guard.apply(INSIDE, wanted)

            heard = network.connect(8080, netns=network.client, address=FIRST)
            assert heard == ["silence"]


async def test_rules_follow_a_change_of_networks(balancer: Nftables, network: Network) -> None:
    guard = NftablesGuard()
    await guard.apply(INSIDE, Callers(guarded=SUBNET))

    other = GuardConfig(
        mesh_network="10.100.0.0/16",
        task_network="10.104.0.0/14",
        vip_network="10.108.0.0/16",
        task_subnet_prefix=26,
    )
    await guard.apply(other, Callers())

    text = run("nft list table ip warren_guard")
    assert "10.88" not in text
    assert "ip saddr & 0.0.0.63 == 0.0.0.1" in text
