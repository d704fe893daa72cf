"""Tests port ranges and ports on one address with the fake `Balancer`, nft and the oldest nft."""

import socket
from collections.abc import AsyncIterator, Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.modules import warren_etcd_info
from warren.core.traffic import port_lists
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.volumes.moving import wire
from warren.model.assignments import ServiceTraffic
from warren.model.nodes import HeldPort
from warren.model.reserved_ports import ETCD, ReservedPort
from warren.model.services import Affinity, Port, PortMode, Protocol
from warren.testing.builders import a_service as a_stored_service
from warren.testing.fake_balancer import FakeBalancer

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
    UDP,
    VIP,
    Network,
    a_service,
    apply,
    ask,
    end,
    line,
)
from tests.contract.support.namespaces import run

LOOPBACK = "127.0.0.1"
RANGE = Port(target=1000, target_end=11000, published=1000)
ON_LOOPBACK = Port(target=8080, published=80, address=LOOPBACK)
EITHER = pytest.mark.parametrize("protocol", list(Protocol))


def with_ports(
    *ports: Port, tasks: tuple[str, ...] = (FIRST, REMOTE), **more: str
) -> ServiceTraffic:
    """Returns a service with the ports as the leader would send them."""
    plain, scoped = port_lists.for_service(a_stored_service(ports=ports))
    return replace(a_service(*tasks), ports=plain, scoped_ports=scoped, **more)  # type: ignore[arg-type]


class Balanced:
    """A balancer together with clients that probe it."""

    def __init__(self, balancer: Nftables | FakeBalancer, network: Network | None) -> None:
        self.balancer = balancer
        self.network = network

    def answering(self, address: str, port: int, protocol: Protocol = Protocol.TCP) -> set[str]:
        """Returns the tasks that respond, or none if the client is rejected immediately.

        The client is on the underlay for the node's address there, and otherwise on the node.
        """
        if isinstance(self.balancer, FakeBalancer):
            source = {NODE: CLIENT, LOOPBACK: LOOPBACK}.get(address, GATEWAY)
            found = self.balancer.answering(port, address=address, protocol=protocol, source=source)
            return {endpoint.address for endpoint in found or ()}
        assert self.network is not None
        netns = self.network.client if address == NODE else ""
        verb = "send" if protocol is UDP else "connect"
        heard = self.network.connect(port, netns=netns, address=address, count=30, verb=verb)
        return {each.split()[1] for each in heard if each != "refused"}


@pytest.fixture(params=["nft", "oldest"])
def command(request: pytest.FixtureRequest, oldest_nft: Path) -> tuple[str, ...]:
    return ("nft",) if request.param == "nft" else (str(oldest_nft),)


@pytest.fixture
def network(balanced_network: Network, no_rules: None) -> Network:
    return balanced_network


@pytest.fixture(params=["fake", "nft", "oldest"])
async def balanced(request: pytest.FixtureRequest, oldest_nft: Path) -> AsyncIterator[Balanced]:
    if request.param == "fake":
        yield Balanced(FakeBalancer(), None)
        return
    is_old = request.param == "oldest"
    driver = Nftables((str(oldest_nft),), layout="linear") if is_old else Nftables(layout="ranges")
    yield Balanced(driver, request.getfixturevalue("network"))
    await driver.close()


@pytest.fixture
def host_server(network: Network) -> Iterator[None]:
    """Runs a server on port 2222 of the node."""
    server = network.serve(2222, netns="")
    yield
    end(server)


@EITHER
async def test_a_range_forwards_each_port_to_itself(balanced: Balanced, protocol: Protocol) -> None:
    await apply(balanced.balancer, with_ports(replace(RANGE, protocol=protocol)))

    assert balanced.answering(NODE, 8080, protocol) == {FIRST, REMOTE}
    assert balanced.answering(VIP, 8080, protocol) == {FIRST, REMOTE}


async def test_a_range_ends_at_its_last_port(balanced: Balanced) -> None:
    await apply(balanced.balancer, with_ports(replace(RANGE, target_end=8080)))
    assert balanced.answering(NODE, 8080) == {FIRST, REMOTE}

    await apply(balanced.balancer, with_ports(replace(RANGE, target_end=8079)))
    assert balanced.answering(NODE, 8080) == balanced.answering(VIP, 8080) == set()


async def test_a_range_leaves_the_mesh_address_to_the_node(balanced: Balanced) -> None:
    config = replace(CONFIG, mesh_network="10.86.0.0/16")

    await balanced.balancer.apply(config, {"web": with_ports(RANGE)})

    assert balanced.answering(MESH, 8080) == set()
    assert balanced.answering(NODE, 8080) == {FIRST, REMOTE}


async def test_a_small_range_can_have_other_numbers(balanced: Balanced) -> None:
    await apply(balanced.balancer, with_ports(Port(target=8078, target_end=8082, published=78)))

    assert balanced.answering(NODE, 80) == {FIRST, REMOTE}


async def test_a_range_follows_pins_and_affinity(balanced: Balanced) -> None:
    pinned = a_service(FIRST, REMOTE, weights=(100, 0), new=(REMOTE,), pin=(f"{CLIENT}/32",))
    web = replace(with_ports(RANGE), endpoints=pinned.endpoints, pin=pinned.pin)

    await apply(balanced.balancer, replace(web, affinity=Affinity.SOURCE))

    assert (balanced.answering(NODE, 8080), balanced.answering(VIP, 8080)) == ({REMOTE}, {FIRST})


async def test_a_range_in_mode_host_leads_to_local_tasks(balanced: Balanced) -> None:
    await apply(balanced.balancer, with_ports(replace(RANGE, mode=PortMode.HOST)))

    assert balanced.answering(NODE, 8080) == {FIRST}
    assert balanced.answering(VIP, 8080) == {FIRST, REMOTE}


async def test_a_port_on_one_address_is_closed_on_the_others(balanced: Balanced) -> None:
    await apply(balanced.balancer, with_ports(Port(target=8080, published=80, address=NODE)))

    assert balanced.answering(NODE, 80) == {FIRST, REMOTE}
    assert balanced.answering(MESH, 80) == balanced.answering(LOOPBACK, 80) == set()


@EITHER
async def test_a_loopback_port_is_open_only_there(balanced: Balanced, protocol: Protocol) -> None:
    await apply(balanced.balancer, with_ports(replace(ON_LOOPBACK, protocol=protocol)))

    assert balanced.answering(LOOPBACK, 80, protocol) == {FIRST, REMOTE}
    assert balanced.answering(NODE, 80, protocol) == set()
    assert balanced.answering(VIP, 8080, protocol) == {FIRST, REMOTE}


async def test_two_services_share_a_number_on_different_addresses(balanced: Balanced) -> None:
    other = a_service(SECOND, name="other", vip="10.92.0.2")

    await apply(balanced.balancer, with_ports(ON_LOOPBACK, tasks=(FIRST,)), other)

    assert (balanced.answering(LOOPBACK, 80), balanced.answering(NODE, 80)) == ({FIRST}, {SECOND})


async def test_scoped_ports_without_endpoints_are_refused(balanced: Balanced) -> None:
    await apply(balanced.balancer, with_ports(RANGE, ON_LOOPBACK))
    await apply(balanced.balancer, with_ports(RANGE, ON_LOOPBACK, tasks=()))

    ports = ((NODE, 8080), (VIP, 8080), (LOOPBACK, 80))
    assert [balanced.answering(*each) for each in ports] == [set()] * 3


@pytest.mark.usefixtures("host_server")
async def test_a_host_process_keeps_its_port_in_a_range(balanced: Balanced) -> None:
    if isinstance(balanced.balancer, FakeBalancer):
        balanced.balancer.held[2222, Protocol.TCP] = "python"

    held = await apply(balanced.balancer, with_ports(RANGE))

    assert [replace(each, holder="") for each in held] == [
        HeldPort(service="web", port=2222, protocol=Protocol.TCP, holder="")
    ]
    assert balanced.answering(NODE, 2222) <= {NODE}
    assert balanced.answering(NODE, 8080) == {FIRST, REMOTE}


SINGLE = Port(target=8080, published=8080)
WITH_ETCD = replace(CONFIG, reserved_ports=(ReservedPort(port=8080, component=ETCD),))


@pytest.mark.parametrize(("port", "restarts"), [(SINGLE, False), (SINGLE, True), (RANGE, False)])
async def test_a_reserved_port_is_withdrawn_although_nothing_listens_on_it(
    balanced: Balanced, port: Port, restarts: bool
) -> None:
    web = with_ports(port, tasks=(FIRST,))
    await apply(balanced.balancer, web)
    assert balanced.answering(NODE, 8080) == {FIRST}
    if restarts:
        await balanced.balancer.close()
        balanced.balancer = type(balanced.balancer)()

    held = await balanced.balancer.apply(WITH_ETCD, {"web": web})

    holder = "the cluster's etcd"
    assert held == (HeldPort(service="web", port=8080, protocol=Protocol.TCP, holder=holder),)
    assert (balanced.answering(NODE, 8080), balanced.answering(VIP, 8080)) == (set(), {FIRST})
    assert await apply(balanced.balancer, web) == ()
    assert balanced.answering(NODE, 8080) == {FIRST}


async def test_etcd_is_not_installed_on_a_published_port(network: Network) -> None:
    await apply(Nftables(), with_ports(SINGLE, tasks=()))

    (problem,) = warren_etcd_info.port_problems(NODE, (8080, 2380))

    assert problem.startswith(f"connections to {NODE}:8080 would not reach etcd")


async def test_a_volume_is_not_offered_on_a_published_port(
    network: Network, monkeypatch: pytest.MonkeyPatch
) -> None:
    await apply(Nftables(), with_ports(SINGLE, tasks=()))
    chosen, create = iter((8080, 8081)), socket.create_server
    monkeypatch.setattr(socket, "create_server", lambda at: create((at[0], next(chosen))))

    with wire.listen(NODE) as listener:
        assert listener.getsockname() == (NODE, 8081)


async def test_an_older_agent_publishes_no_scoped_port(balanced: Balanced) -> None:
    await apply(balanced.balancer, replace(with_ports(RANGE, ON_LOOPBACK), scoped_ports=()))

    assert balanced.answering(NODE, 80) == balanced.answering(NODE, 1000) == set()
    assert balanced.answering(VIP, 8080) == {FIRST, REMOTE}


@pytest.mark.usefixtures("host_server")
async def test_loopback_stays_closed_to_a_neighbor(nftables: Nftables, network: Network) -> None:
    address, client = "127.0.0.2", network.client  # The client itself has 127.0.0.1.
    await apply(nftables, with_ports(replace(ON_LOOPBACK, address=address), tasks=(FIRST,)))
    assert network.connect(80, netns="", address=address)[0].split()[1] == FIRST
    run("sysctl -qw net.ipv4.conf.peer0.route_localnet=1", netns=client)
    run(f"ip -n {client} route add {address}/32 via {NODE} table local")

    try:
        heard = [network.connect(port, netns=client, address=address) for port in (80, 2222)]
    finally:
        run(f"ip -n {client} route del {address}/32 via {NODE} table local")

    settings = Path("/proc/sys/net/ipv4/conf")
    assert heard == [["silence"], ["silence"]]
    assert set(run(f"grep -rh --include=route_localnet . {settings}").split()) == {"0"}


async def test_an_open_loopback_connection_outlives_its_port(
    nftables: Nftables, network: Network
) -> None:
    await apply(nftables, with_ports(ON_LOOPBACK, tasks=(REMOTE,)))
    client = network.start(TRAFFIC_TOOL, "hold", LOOPBACK, "80", netns="")
    assert line(client).split()[:2] == [GATEWAY, REMOTE]

    await apply(nftables, a_service(REMOTE, published=0))

    assert ask(client) == "ended"
    end(client)


@pytest.mark.parametrize(("address", "port"), [(VIP, 8080), (NODE, 8080), (LOOPBACK, 80)])
async def test_datagrams_from_one_port_follow_the_endpoints(
    nftables: Nftables, network: Network, address: str, port: int
) -> None:
    ports = (replace(RANGE, protocol=UDP), replace(ON_LOOPBACK, protocol=UDP))
    await apply(nftables, with_ports(*ports, tasks=(FIRST,)))
    client = network.start(TRAFFIC_TOOL, "keep", address, str(port), netns="")
    before = ask(client)
    await apply(nftables, with_ports(*ports, tasks=(FIRST,)))
    assert f"dport={port} " in run("conntrack -L -p udp"), "a valid flow must stay"

    await apply(nftables, with_ports(*ports, tasks=(SECOND,)))

    assert (before.split()[1], ask(client).split()[1]) == (FIRST, SECOND)
    end(client)


async def test_a_range_admits_only_the_allowed_clients(
    command: tuple[str, ...], network: Network
) -> None:
    driver, web = Nftables(command, layout="linear"), with_ports(RANGE, tasks=(FIRST,))

    await apply(driver, replace(web, allow_from=("db", "192.0.2.0/24")))
    denied = network.connect(8080, netns=network.client)
    await apply(driver, replace(web, allow_from=(CLIENT, "192.0.2.0/24")))

    assert denied == ["silence"]
    assert network.connect(8080, netns=network.client)[0].split()[:2] == [CLIENT, FIRST]


async def test_the_rules_do_not_grow_with_a_range(nftables: Nftables, network: Network) -> None:
    await apply(nftables, with_ports(replace(RANGE, target_end=1001)))
    small = run("nft list table ip warren_ports").splitlines()

    await apply(nftables, with_ports(RANGE))

    assert len(run("nft list table ip warren_ports").splitlines()) == len(small)


async def test_a_host_has_no_table_without_scoped_ports(nftables: Nftables) -> None:
    await apply(nftables, a_service(FIRST))

    assert "warren_ports" not in run("nft list tables")


async def test_a_new_process_keeps_current_rules_and_removes_old_ones(
    nftables: Nftables, network: Network
) -> None:
    await apply(nftables, with_ports(RANGE))
    rules = run("nft --handle list table ip warren_ports")

    await apply(Nftables(layout="ranges"), with_ports(RANGE))
    assert run("nft --handle list table ip warren_ports") == rules

    await apply(Nftables(layout="ranges"))
    assert network.connect(8080, netns=network.client) == ["refused"]


async def test_flushed_rules_are_restored(nftables: Nftables, network: Network) -> None:
    await apply(nftables, with_ports(RANGE, ON_LOOPBACK))
    run("nft flush ruleset")

    await apply(nftables, with_ports(ON_LOOPBACK, tasks=(FIRST,)))

    assert network.connect(80, netns="", address=LOOPBACK)[0].split()[1] == FIRST


@pytest.mark.parametrize("is_old", [False, True])
async def test_the_node_and_its_tasks_reach_it_at_its_translated_address(
    network: Network, host_server: None, oldest_nft: Path, is_old: bool
) -> None:
    public = "203.0.113.10"
    driver = Nftables((str(oldest_nft),), layout="linear") if is_old else Nftables(layout="ranges")
    ports = (Port(target=8080, published=80), Port(target=8080, target_end=8081, published=9000))
    services = {"web": with_ports(*ports, tasks=(REMOTE,))}
    config = replace(CONFIG, own_addresses=(NODE, public), own_ports=(2222,))
    run(f"ip route add {public} via {CLIENT}")
    run(f"ip -n {network.client} address add {public} dev lo")

    def answers(port: int) -> set[str]:
        heard = (network.connect(port, netns=each, address=public) for each in ("", network.first))
        return {"refused" if each == "refused" else each.split()[1] for (each,) in heard}

    try:
        await driver.apply(CONFIG, services)
        before = {port: answers(port) for port in (80, 9000, 2222)}
        await driver.apply(config, services)
        after = {port: answers(port) for port in (80, 9000, 2222, 8080)}
    finally:
        run(f"ip route del {public}")
        run(f"ip -n {network.client} address del {public} dev lo")
        await driver.close()

    assert before == {port: {"refused"} for port in (80, 9000, 2222)}
    assert after == {80: {REMOTE}, 9000: {REMOTE}, 2222: {GATEWAY}, 8080: {public}}


ALONE = with_ports(Port(target=8080, published=8080, protocol=UDP))
IN_RANGE = with_ports(Port(target=8070, target_end=8090, published=8070, protocol=UDP))
OPEN = replace(with_ports(), open_ports=True)


@pytest.mark.parametrize(
    ("forms", "address", "rounds"),
    [
        pytest.param((OPEN, ALONE), VIP, 150, id="open-single"),
        pytest.param((OPEN, IN_RANGE), VIP, 3, id="open-range"),
        pytest.param((ALONE, IN_RANGE), VIP, 3, id="single-range"),
        pytest.param((ALONE, IN_RANGE), NODE, 3, id="published"),
    ],
)
async def test_a_port_that_changes_its_form_refuses_nothing(
    nftables: Nftables,
    balanced_network: Network,
    forms: tuple[ServiceTraffic, ...],
    address: str,
    rounds: int,
) -> None:
    """Drops what the balancer forwards, so that each datagram is the first of a flow."""
    run("nft add table ip sink")
    run("nft add chain ip sink drops { type filter hook forward priority 10 ; policy drop ; }")
    await apply(nftables, forms[0])
    netns = balanced_network.second if address == VIP else balanced_network.client

    with balanced_network.start(TRAFFIC_TOOL, "flood", address, "8080", netns=netns) as client:
        assert line(client) == "sending"
        for form in forms * rounds:
            await apply(nftables, form)
        refused, _ = client.communicate("", timeout=30)

    assert int(refused) == 0
