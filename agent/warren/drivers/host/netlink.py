"""Configures this host's interfaces, addresses and routes through rtnetlink, for `wireguard/`.

It reads the current state and changes only what differs. Our routes have their own protocol number,
so that obsolete ones can be found and other programs' routes are never touched.
"""

import errno
import os
import socket
from collections.abc import Set
from dataclasses import dataclass
from ipaddress import IPv4Network

from warren.drivers.host import netlink_dumps
from warren.drivers.host.netlink_dumps import Link, Route
from warren.drivers.host.pyroute2_parts import AsyncIPRoute, NetlinkError
from warren.model.errors import DriverError

NO_KERNEL_WIREGUARD = (
    'the kernel on this node does not support WireGuard: set mesh_driver = "userspace"'
)
_IP_MTU = 14
_ROUTE_PROTOCOL = 87
"""The protocol number of our routes. It is in the kernel's range for routing daemons (5-255), and
no other program is known to use it.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class RouteConfig:
    """A network that is routed through the interface, and the source address to use for it."""

    network: str
    source: str


@dataclass(frozen=True, slots=True, kw_only=True)
class InterfaceConfig:
    """The desired state of an interface."""

    name: str
    mtu: int
    address: str
    """The address with its prefix length. Other addresses on the interface are removed."""
    routes: tuple[RouteConfig, ...]
    unreachable: tuple[str, ...]
    """The networks that must not match a broader route. Packets to them get an ICMP error."""


class NetlinkClient:
    """Opens a netlink socket for each change, because changes are rare and sockets can go stale."""

    async def mtu_of_address(self, address: str) -> int:
        """Returns the MTU of the interface that has `address`, or raises DriverError.

        An address that NAT translates is on no interface. It belongs to the router, so the route to
        it is the one that this node's packets take.
        """
        index = next((a.link for a in netlink_dumps.addresses() if a.address == address), None)
        link = None if index is None else netlink_dumps.link(index)
        return _mtu_of_route(address) if link is None else link.mtu

    async def ensure_wireguard(self, name: str) -> None:
        """Creates the WireGuard interface if it does not exist."""
        if netlink_dumps.link(name) is not None:
            return
        async with AsyncIPRoute() as ipr:
            try:
                await ipr.link("add", ifname=name, kind="wireguard")
            except NetlinkError as error:
                if error.code == errno.EEXIST:
                    return
                if error.code == errno.EOPNOTSUPP:
                    raise DriverError(NO_KERNEL_WIREGUARD) from error
                raise DriverError(
                    f"cannot create interface {name}: {os.strerror(error.code)}"
                ) from error

    async def configure(self, config: InterfaceConfig) -> None:
        """Sets the interface's address, MTU and routes, and brings it up."""
        try:
            link = netlink_dumps.link(config.name)
            if link is None:
                raise DriverError(f"interface {config.name} does not exist")
            await _configure_addresses(link.index, {config.address})
            await _configure_link(link, config.mtu)
            await _configure_routes(link.index, config)
        except NetlinkError as error:
            raise DriverError(
                f"cannot configure {config.name}: {os.strerror(error.code)}"
            ) from error

    async def configure_addresses(self, name: str, addresses: Set[str], *, mtu: int) -> None:
        """Sets the addresses and MTU of an interface that needs no routes, and brings it up."""
        try:
            link = netlink_dumps.link(name)
            if link is None:
                raise DriverError(f"interface {name} does not exist")
            await _configure_addresses(link.index, addresses)
            await _configure_link(link, mtu)
        except NetlinkError as error:
            raise DriverError(f"cannot configure {name}: {os.strerror(error.code)}") from error

    async def delete(self, name: str) -> None:
        """Deletes the interface if it exists."""
        try:
            if (link := netlink_dumps.link(name)) is not None:
                async with AsyncIPRoute() as ipr:
                    await ipr.link("del", index=link.index)
        except NetlinkError as error:
            raise DriverError(f"cannot delete {name}: {os.strerror(error.code)}") from error


def is_configured(config: InterfaceConfig) -> bool:
    """Returns True if `NetlinkClient.configure` would change nothing."""
    link = netlink_dumps.link(config.name)
    return (
        link is not None
        and (link.mtu, link.is_up) == (config.mtu, True)
        and _addresses(link.index) == {config.address}
        and set(netlink_dumps.routes_of(_ROUTE_PROTOCOL)) == _routes(link.index, config)
    )


def foreign_routes() -> list[Route]:
    """Returns the host's routes, other than those that `configure` has added."""
    return netlink_dumps.routes_except(_ROUTE_PROTOCOL)


def _mtu_of_route(address: str) -> int:
    try:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
            probe.connect((address, 9))  # This selects a route, and sends nothing.
            return probe.getsockopt(socket.IPPROTO_IP, _IP_MTU)
    except OSError as error:
        raise DriverError(
            f"this node has neither the address {address} nor a route to it: check its network "
            "and its warren_advertise_address"
        ) from error


async def _configure_link(link: Link, mtu: int) -> None:
    if link.mtu == mtu and link.is_up:
        return
    async with AsyncIPRoute() as ipr:
        await ipr.link("set", index=link.index, mtu=mtu)
        await ipr.link("set", index=link.index, state="up")


def _addresses(index: int) -> set[str]:
    return {f"{a.address}/{a.prefix_length}" for a in netlink_dumps.addresses(index)}


async def _configure_addresses(index: int, addresses: Set[str]) -> None:
    present = _addresses(index)
    if present == addresses:
        return
    async with AsyncIPRoute() as ipr:
        for text in present - addresses:
            await _address(ipr, "del", index, text)
        for text in addresses - present:
            await _address(ipr, "add", index, text)


async def _address(ipr: AsyncIPRoute, command: str, index: int, text: str) -> None:
    host, _, prefix = text.partition("/")
    await ipr.addr(command, index=index, address=host, prefixlen=int(prefix))


def _routes(index: int, config: InterfaceConfig) -> set[Route]:
    return {
        *(Route(network=_normalize(r.network), source=r.source, link=index) for r in config.routes),
        *(Route(network=_normalize(network), source="", link=0) for network in config.unreachable),
    }


async def _configure_routes(index: int, config: InterfaceConfig) -> None:
    desired = _routes(index, config)
    present = set(netlink_dumps.routes_of(_ROUTE_PROTOCOL))
    if present == desired:
        return
    async with AsyncIPRoute() as ipr:
        for route in present - desired:
            await _change_route(ipr, "del", route)
        for route in desired - present:
            await _change_route(ipr, "replace", route)


async def _change_route(ipr: AsyncIPRoute, command: str, route: Route) -> None:
    values: dict[str, object] = {"dst": route.network, "proto": _ROUTE_PROTOCOL}
    if route.link:
        # A tunnel has no link-layer neighbors, so the entire network is on-link.
        values |= {"oif": route.link, "prefsrc": route.source, "scope": 253}
    else:
        values |= {"type": "unreachable"}
    await ipr.route(command, table=netlink_dumps.MAIN_TABLE, **values)


def _normalize(network: str) -> str:
    return str(IPv4Network(network))
