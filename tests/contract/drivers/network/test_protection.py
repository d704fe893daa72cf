"""Tests with real packets what tasks can reach on a protected node.

The protected networks are those of the test's own namespaces. The default ones are only listed.
"""

import socket
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import pytest
from warren.drivers.balancer import forward_filters
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.firewall.guard import NftablesGuard
from warren.drivers.firewall.protection import TABLE, NftablesNodeFirewall
from warren.drivers.host.ruleset import Ruleset
from warren.model.protection import DEFAULT_NETWORKS, ProtectionRules, merged_networks

from tests.contract.support import namespaces
from tests.contract.support.balancer_network import (
    CLIENT,
    FIRST,
    GATEWAY,
    MESH,
    NODE,
    REMOTE,
    SECOND,
    VIP,
    Network,
    a_service,
    apply,
)
from tests.contract.support.namespaces import run

pytestmark = pytest.mark.usefixtures("no_rules")
SSH, API, OTHER = 2222, 7443, 8080
DNS, OTHER_GATEWAY = "192.168.9.53", "10.88.2.1"
NODE6, CLIENT6, TASK6 = "fd12:9::1", "fd12:9::2", "fd12:8::2"
RULES = ProtectionRules(
    task_networks=("10.96.0.0/14", "10.88.0.0/14"),
    task_subnet_prefix=24,
    mesh_network="10.86.0.0/16",
    mesh_interface="mesh0",
    dns_address=DNS,
    networks=(),
    private_ports=frozenset({SSH}),
    public_ports=frozenset({API}),
    node_addresses=frozenset(),
)


@pytest.fixture(scope="module")
def network(balanced_network: Network) -> Iterator[Network]:
    """Adds listeners, a masqueraded way out, and IPv6 on the first task's interface."""
    task, client = balanced_network.first, balanced_network.client
    Path("/proc/sys/net/ipv6/conf/all/forwarding").write_text("1")
    run("ip link add veth0123abcd type veth peer name six netns " + task)
    for command in (
        f"address add {DNS}/32 dev lo",
        "link set veth0123abcd up",
        "address add fe80::1/64 dev veth0123abcd nodad",
        f"address add {NODE6}/64 dev under0 nodad",
        f"route add {TASK6} via fe80::2 dev veth0123abcd",
        f"-n {task} link set six up",
        f"-n {task} address add fe80::2/64 dev six nodad",
        f"-n {task} address add {TASK6}/128 dev six nodad",
        f"-n {task} route add default via fe80::1 dev six",
        f"-n {client} address add {CLIENT6}/64 dev peer0 nodad",
        f"-n {client} route add {TASK6} via {NODE6}",
        f"-n {balanced_network.remote} address add {OTHER_GATEWAY}/32 dev lo",
    ):
        run(f"ip {command}")
    with ExitStack() as stack:
        for port in (SSH, API, OTHER, 53):
            stack.enter_context(listen(port))
        with namespaces.entered(client):
            stack.enter_context(listen(SSH))
        yield balanced_network


def listen(port: int) -> socket.socket:
    return socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True)


def reaches(netns: str, address: str, port: int, source: str = "") -> bool:
    """Returns False if the connection is rejected. A timeout fails the test."""
    with namespaces.entered(netns):
        try:
            socket.create_connection((address, port), 10, (source, 0) if source else None).close()
        except ConnectionRefusedError:
            return False
    return True


async def test_private_ports_are_closed_to_tasks_on_every_address(network: Network) -> None:
    paths = [
        *((network.first, address) for address in (NODE, MESH, GATEWAY, DNS, "fe80::1%six")),
        (network.remote, MESH),
    ]
    before = [reaches(*path, SSH) for path in paths]

    await NftablesNodeFirewall().apply(RULES)

    assert before == [True] * len(paths)
    assert [reaches(*path, SSH) for path in paths] == [False] * len(paths)
    assert [reaches(*path, OTHER) for path in paths] == [True] * len(paths)
    assert reaches(network.client, NODE, SSH)
    assert reaches(network.client, NODE6, SSH)
    assert reaches(network.remote, MESH, SSH, OTHER_GATEWAY)
    assert (await NftablesGuard().dropped()).reasons["private_port"] >= len(paths)


async def test_a_virtual_ip_does_not_lead_to_a_private_port(
    network: Network, nftables: Nftables
) -> None:
    await apply(nftables, a_service(MESH, open_ports=True))
    before = reaches(network.first, VIP, SSH)

    await NftablesNodeFirewall().apply(RULES)

    assert (before, reaches(network.first, VIP, SSH)) == (True, False)
    assert reaches(network.first, VIP, OTHER)


async def test_private_ports_are_closed_at_the_external_addresses_of_nodes(
    network: Network, nftables: Nftables
) -> None:
    await apply(nftables)
    firewall = NftablesNodeFirewall()
    await firewall.apply(RULES)
    before = reaches(network.first, CLIENT, SSH)

    await firewall.apply(replace(RULES, node_addresses=frozenset({CLIENT})))

    assert (before, reaches(network.first, CLIENT, SSH)) == (True, False)
    assert reaches(network.first, CLIENT, OTHER)


async def test_networks_are_closed_except_for_what_the_cluster_serves(
    network: Network, nftables: Nftables
) -> None:
    await apply(nftables, a_service(SECOND, REMOTE))
    closed = [(CLIENT, OTHER), (CLIENT6, SSH), (NODE, OTHER), (DNS, OTHER), ("fe80::1%six", OTHER)]
    served = [(DNS, 53), (GATEWAY, 53), (NODE, API), (NODE, 80), (VIP, OTHER), (REMOTE, OTHER)]
    before = [reaches(network.first, *each) for each in closed]
    networks = ("10.0.0.0/8", "192.168.9.0/24", "fd12:9::/64", "fe80::/64")

    await NftablesNodeFirewall().apply(replace(RULES, networks=networks))

    assert before == [True] * len(closed)
    assert [reaches(network.first, *each) for each in closed] == [False] * len(closed)
    assert [reaches(network.first, *each) for each in served] == [True] * len(served)
    with namespaces.entered(network.first), socket.socket(type=socket.SOCK_DGRAM) as channel:
        channel.settimeout(10)
        channel.connect((CLIENT, OTHER))
        channel.send(b"?")
        with pytest.raises(ConnectionRefusedError):
            channel.recv(64)
    assert reaches(network.client, NODE, 80)
    assert reaches(network.second, FIRST, OTHER)
    socket.create_connection((CLIENT, OTHER), 10).close()


async def test_the_default_networks_are_in_the_rules() -> None:
    await NftablesNodeFirewall().apply(replace(RULES, networks=merged_networks(DEFAULT_NETWORKS)))

    listed = run(f"nft list table {TABLE}")

    names = [each.removesuffix("/32").removesuffix("/128") for each in DEFAULT_NETWORKS]
    assert {"169.254.0.0/16", "fd00:ec2::/64"} <= set(names)
    assert [each for each in names if each not in listed] == []
    assert await forward_filters.find(Ruleset(("nft",))) == ""


async def test_the_rules_are_restored_after_a_flush_and_removed_by_a_new_process() -> None:
    firewall = NftablesNodeFirewall()
    await firewall.apply(None)
    await firewall.apply(RULES)
    before = run("nft list ruleset")
    run("nft flush ruleset")

    await firewall.apply(RULES)
    restored = run("nft list ruleset")
    await NftablesNodeFirewall().apply(None)

    assert (restored, run("nft list ruleset")) == (before, "")
