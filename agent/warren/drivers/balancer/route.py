"""Maintains the route that lets the host itself connect to virtual IPs.

The kernel routes a packet before NAT, so the virtual IP network needs a route. The route also
selects the source address: this host's address on the task network, which replies can reach from
anywhere in the mesh. That address is also assigned to `lo`, because task interfaces come and go
with their tasks.
"""

import errno
import os
from ipaddress import IPv4Network

from warren.drivers.balancer.protocols import BalancerConfig
from warren.drivers.host import netlink_dumps
from warren.drivers.host.pyroute2_parts import AsyncIPRoute, NetlinkError
from warren.drivers.relay import addresses
from warren.model.errors import DriverError

PROTOCOL = 88
"""The routing protocol number that marks our route. Mesh routes use 87."""
LABEL = "lo:warren"
"""The label that marks our address."""
ALIASES_LABEL = "lo:warren6"
_LOOPBACK_INDEX = 1
_MAIN_TABLE = 254
_LINK, _HOST = 253, 254


async def ensure_route(config: BalancerConfig) -> None:
    """Adds the address and the route, and removes those of earlier configurations."""
    try:
        # Old addresses are removed last, because the kernel deletes the routes that use them.
        await _ensure_address(config.gateway)
        await _ensure_route(config)
        await _remove_addresses(excluding=config.gateway)
    except NetlinkError as error:
        raise DriverError(
            f"cannot set the route to {config.vip_network}: {os.strerror(error.code)}"
        ) from error


async def ensure_aliases() -> None:
    """Adds the relay's entry address to `lo`, which makes all aliases local addresses, too."""
    entry = {"address": addresses.ENTRY, "prefixlen": addresses.ALIASES.prefixlen}
    async with AsyncIPRoute() as ipr:
        try:
            await ipr.addr("add", index=_LOOPBACK_INDEX, scope=_HOST, label=ALIASES_LABEL, **entry)
        except NetlinkError as error:
            if error.code != errno.EEXIST:
                reason = os.strerror(error.code)
                raise DriverError(f"cannot add {addresses.ENTRY} to lo: {reason}") from error


async def local_addresses() -> frozenset[str]:
    """Returns all IPv4 addresses of this host."""
    return frozenset(each.address for each in netlink_dumps.addresses())


async def _ensure_address(gateway: str) -> None:
    if not gateway or gateway in _addresses():
        return
    entry = {"address": gateway, "prefixlen": 32}
    async with AsyncIPRoute() as ipr:
        try:
            await ipr.addr("add", index=_LOOPBACK_INDEX, scope=_HOST, label=LABEL, **entry)
        except NetlinkError as error:
            # Another program has added the address, which is sufficient.
            if error.code != errno.EEXIST:
                raise


async def _remove_addresses(*, excluding: str) -> None:
    for address in _addresses() - {excluding}:
        async with AsyncIPRoute() as ipr:
            await ipr.addr("del", index=_LOOPBACK_INDEX, address=address, prefixlen=32)


def _addresses() -> set[str]:
    """Returns the loopback addresses that carry our label."""
    found = netlink_dumps.addresses(_LOOPBACK_INDEX)
    return {each.address for each in found if each.label == LABEL}


async def _ensure_route(config: BalancerConfig) -> None:
    wanted = (str(IPv4Network(config.vip_network)), config.gateway)
    present = {(each.network, each.source) for each in netlink_dumps.routes_of(PROTOCOL)}
    if present == {wanted}:
        return
    ours = {"oif": _LOOPBACK_INDEX, "proto": PROTOCOL, "scope": _LINK, "table": _MAIN_TABLE}
    async with AsyncIPRoute() as ipr:
        if wanted not in present:
            source = {"prefsrc": config.gateway} if config.gateway else {}
            await ipr.route("replace", dst=wanted[0], **ours, **source)
        for network in {network for network, _ in present} - {wanted[0]}:
            await ipr.route("del", dst=network, **ours)
