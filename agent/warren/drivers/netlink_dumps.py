"""Our routes and addresses, as the kernel picks them out. Raises pyroute2's NetlinkError.

Each task has a route and an address on the host, and reading all of them every few seconds was
most of what a worker did at rest. The kernel filters only for a socket that asks for strict checks,
and pyroute2 hands it a filter only when told to apply none itself.
"""

import socket
from typing import Any

from warren.drivers.pyroute2_parts import AsyncIPRoute


async def routes_of(protocol: int) -> list[Any]:
    """IPv4 routes that bear that number."""
    async with AsyncIPRoute(strict_check=True) as ipr:
        dumped = await ipr.route("dump", family=socket.AF_INET, proto=protocol, dump_filter=None)
        return [route async for route in dumped if route["proto"] == protocol]


async def addresses_of(index: int) -> list[Any]:
    """IPv4 addresses of an interface."""
    async with AsyncIPRoute(strict_check=True) as ipr:
        dumped = await ipr.addr("dump", family=socket.AF_INET, index=index, dump_filter=None)
        return [address async for address in dumped if address["index"] == index]
