"""Tests reading links, addresses and routes from the real kernel, as `ip` has configured them."""

from collections.abc import Iterator
from unittest import mock

import pytest
from warren.drivers.host import netlink, netlink_dumps
from warren.drivers.host.netlink import InterfaceConfig, NetlinkClient, RouteConfig
from warren.drivers.host.netlink_dumps import Address, Link, Route
from warren.model.errors import DriverError

from tests.contract.support import namespaces
from tests.contract.support.namespaces import run


@pytest.fixture
def index(private_network: None) -> Iterator[int]:
    """Creates the interface `br0`, and provides its index."""
    with namespaces.own_network():
        run("ip link add br0 index 7 mtu 1400 type bridge")
        yield 7


def test_a_link_is_found_by_name_or_index(index: int) -> None:
    down = netlink_dumps.link("br0")
    run("ip link set br0 up")

    assert down == Link(index=index, mtu=1400, is_up=False)
    assert netlink_dumps.link(index) == Link(index=index, mtu=1400, is_up=True)
    assert (netlink_dumps.link("absent"), netlink_dumps.link(99)) == (None, None)


def test_addresses_are_local_ones_and_can_be_limited_to_a_link(index: int) -> None:
    run("ip address add 192.0.2.1 peer 192.0.2.2/32 label br0:x dev br0")

    own = Address(link=index, address="192.0.2.1", prefix_length=32, label="br0:x")
    loopback = Address(link=1, address="127.0.0.1", prefix_length=8, label="lo")
    assert netlink_dumps.addresses(index) == [own]
    assert netlink_dumps.addresses() == [loopback, own]


def test_only_the_routes_of_one_protocol_are_listed(index: int) -> None:
    run("ip link set br0 up")
    run("ip address add 192.0.2.1/24 dev br0")
    run("ip route add default dev br0 proto 87")
    run("ip route add 10.1.0.0/16 dev br0 src 192.0.2.1 proto 87")
    run("ip route add unreachable 10.2.0.0/16 proto 87")
    run("ip route add 10.3.0.0/16 dev br0 proto 88")

    assert netlink_dumps.routes_of(87) == [
        Route(network="0.0.0.0/0", source="", link=index),
        Route(network="10.1.0.0/16", source="192.0.2.1", link=index),
        Route(network="10.2.0.0/16", source="", link=0),
    ]


async def test_checking_many_unchanged_routes_does_not_use_pyroute2(index: int) -> None:
    networks = [f"10.{number // 256}.{number % 256}.0/24" for number in range(600)]
    config = InterfaceConfig(
        name="br0",
        mtu=1300,
        address="192.0.2.1/24",
        routes=tuple(RouteConfig(network=each, source="192.0.2.1") for each in networks),
        unreachable=("10.0.0.0/8",),
    )
    await NetlinkClient().configure(config)

    with mock.patch.object(netlink, "AsyncIPRoute") as library:
        await NetlinkClient().configure(config)

    assert library.call_count == 0
    assert len(netlink_dumps.routes_of(87)) == 601  # They take more than one datagram.
    assert netlink_dumps.link(index) == Link(index=index, mtu=1300, is_up=True)


@pytest.mark.parametrize(
    ("address", "route", "mtu"),
    [
        ("192.168.9.1", "mtu 1300", 1400),
        ("203.0.113.10", "", 1400),
        ("203.0.113.10", "mtu 1300", 1300),
    ],
)
async def test_the_mtu_of_a_translated_address_is_that_of_its_route(
    index: int, address: str, route: str, mtu: int
) -> None:
    run("ip link set br0 up")
    run("ip address add 192.168.9.1/24 dev br0")
    run(f"ip route add default via 192.168.9.254 {route}".strip())

    assert await NetlinkClient().mtu_of_address(address) == mtu


async def test_an_address_without_a_route_has_no_mtu(index: int) -> None:
    with pytest.raises(DriverError, match=r"neither the address 203\.0\.113\.10 nor a route"):
        await NetlinkClient().mtu_of_address("203.0.113.10")
