"""Allocates a /24 subnet to each fleet of the tests.

The search starts at a position that depends on the fleet's name. A fleet therefore normally gets
the same subnet in every run, which its snapshot needs.
"""

import json
import zlib
from collections.abc import Collection
from ipaddress import IPv4Network

from tests.harness.fleet import commands, fleets
from tests.harness.fleet.errors import FleetError

POOL = IPv4Network("10.48.0.0/14")
"""Neither the default networks of a cluster nor the demos use these addresses."""

_allocated: dict[str, IPv4Network] = {}


def of(name: str) -> IPv4Network:
    """Returns the subnet of the fleet, or a free one if the fleet does not exist."""
    if name not in _allocated:
        fleet = fleets.load(name)
        _allocated[name] = IPv4Network(fleet.subnet) if fleet else choose(name, _in_use())
    return _allocated[name]


def choose(name: str, in_use: Collection[IPv4Network]) -> IPv4Network:
    subnets = list(POOL.subnets(new_prefix=24))
    first = zlib.crc32(name.encode()) % len(subnets)
    for subnet in subnets[first:] + subnets[:first]:
        if not any(map(subnet.overlaps, in_use)):
            return subnet
    raise FleetError(f"fleet {name}: this machine's networks and other fleets use all of {POOL}")


def _in_use() -> list[IPv4Network]:
    """Returns the networks of other fleets, and the routes of this machine within the pool.

    A wider route, such as a VPN's 10.0.0.0/8, leaves room for the more specific route of a fleet.
    """
    routes = json.loads(commands.run(["ip", "-json", "-4", "route", "show", "root", str(POOL)]))
    return [
        *_allocated.values(),
        *(IPv4Network(route["dst"]) for route in routes),
        *(IPv4Network(fleet.subnet) for fleet in map(fleets.load, fleets.names()) if fleet),
    ]
