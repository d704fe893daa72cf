"""Tests which addresses `warren init` writes for hosts with the networks of common providers."""

from ipaddress import IPv4Network
from typing import Any

import pytest
from warren.installer import networks, plans
from warren.installer.networks import HostNetworks
from warren.installer.plans import EDGES, MANAGERS, WORKERS, Inventory, Request
from warren.installer.probes import Machine
from warren.installer.targets import Target

A, B = "203.0.113.1", "203.0.113.2"


def a_host(*addresses: str, arrival: str, **routes: str) -> HostNetworks:
    """Returns what a probe finds on a host with these networks on each Ethernet link."""
    lines = [
        f"{link},{each.network_address.packed[::-1].hex()},{each.netmask.packed[::-1].hex()}"
        for link, text in routes.items()
        for each in map(IPv4Network, text.split())
    ]
    return networks.parse(
        {
            "connection": f"198.51.100.9 40000 {arrival} 22",
            "addresses": " ".join(("127.0.0.1", "172.17.0.1", *addresses)),
            "routes": " ".join(lines),
        }
    )


def translated(private: str, arrival: str = "") -> HostNetworks:
    return a_host(private, arrival=arrival or private, eth0="0.0.0.0/0 10.0.0.0/24")


def two_links(public: str, private: str, network: str = "10.0.0.0/16") -> HostNetworks:
    return a_host(public, private, arrival=public, eth0="0.0.0.0/0", eth1=network)


def written(hosts: dict[str, HostNetworks], *nodes: str, **inherited: Any) -> list[tuple[str, str]]:
    """Returns the advertised and the public address that each new host gets in the inventory."""
    known = {f"n{n}": {"warren_advertise_address": each} for n, each in enumerate(nodes)}
    groups = dict.fromkeys((WORKERS, MANAGERS, EDGES), tuple(known))
    machines = [
        Machine(target=Target(host=login), hostname="box", address=login, networks=found)
        for login, found in hosts.items()
    ]
    additions = plans.plan(
        Inventory(hosts=known, groups=groups, inherited=inherited),
        Request(targets=[each.target for each in machines]),
        machines,
    )
    return [
        (each.get("warren_advertise_address", ""), each.get("warren_public_address", ""))
        for each in additions.groups[WORKERS].values()
    ]


@pytest.mark.parametrize("arrival", ["10.0.0.4", "127.0.0.1", "2001:db8::4"])
def test_a_translated_host_advertises_its_private_address(arrival: str) -> None:
    assert written({A: translated("10.0.0.4", arrival)}) == [("10.0.0.4", A)]


def test_a_private_address_that_another_node_advertises_is_not_advertised_again() -> None:
    twins = {A: translated("10.0.0.4"), B: translated("10.0.0.4")}

    assert written(twins) == [("10.0.0.4", A), ("", "")]
    assert written({B: translated("10.0.0.4")}, "10.0.0.4") == [("", "")]


def test_hosts_use_a_private_network_that_they_share() -> None:
    hosts = {A: two_links(A, "10.0.0.2"), B: two_links(B, "10.0.0.3")}

    assert written(hosts) == [("10.0.0.2", A), ("10.0.0.3", B)]
    assert written({A: hosts[A]}) == [("10.0.0.2", A)]
    assert written({B: hosts[B]}, "10.0.0.2") == [("10.0.0.3", B)]


def test_a_private_network_without_other_nodes_is_not_used() -> None:
    hosts = {A: two_links(A, "10.0.0.2"), B: two_links(B, "10.1.0.3", "10.1.0.0/16")}

    assert written(hosts) == [("", "")] * 2
    assert written({B: hosts[B]}, A, "node.example.com", "{{ template }}") == [("", "")]


@pytest.mark.parametrize(
    ("login", "found"),
    [
        (A, HostNetworks()),
        (A, a_host(A, "10.10.0.5", arrival=A, eth0="0.0.0.0/0 10.10.0.0/16")),
        ("192.168.1.5", two_links("192.168.1.5", "10.0.0.2")),
    ],
    ids=["unknown", "private address on the public link", "login on a private network"],
)
def test_other_hosts_advertise_the_address_of_the_login(login: str, found: HostNetworks) -> None:
    assert written({login: found}) == [("", "")]


def test_addresses_in_group_variables_are_not_overridden() -> None:
    hosts = {A: translated("10.0.0.4")}

    assert written(hosts, warren_advertise_address="{{ private_ip }}") == [("", "")]
