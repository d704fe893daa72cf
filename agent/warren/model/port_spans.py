"""Describes the node ports that a service uses, so that ranges and addresses can be compared.

A published port without an address covers every address of a node except loopback. A process in
the node's network may bind any address, so its ports cover loopback too.
"""

from collections.abc import Iterable
from typing import NamedTuple

from warren.model.services import NetworkMode, Port, Protocol, ServiceSpec

EVERY_ADDRESS = "0.0.0.0"
EXPANDED_MAX = 128
"""The size limit of a range that needs a rule for each port. This applies to a range that is
published under other numbers, and to IPv6 clients.
"""


class PortSpan(NamedTuple):
    """The ports from `first` to `last` on an address of a node."""

    first: int
    last: int
    protocol: Protocol
    address: str = ""

    def __str__(self) -> str:
        address = "" if self.address in ("", EVERY_ADDRESS) else f"{self.address}:"
        return f"{address}{format_range(self.first, self.last)}/{self.protocol.value}"

    def covers(self, port: int, protocol: Protocol) -> bool:
        """Returns whether the span includes the port, on whichever address."""
        return self.protocol is protocol and self.first <= port <= self.last

    def overlaps(self, other: "PortSpan") -> bool:
        """Returns whether a connection could be meant for both spans."""
        if self.protocol is not other.protocol or self.last < other.first:
            return False
        if other.last < self.first:
            return False
        one, two = sorted((self.address, other.address))
        if one == two or EVERY_ADDRESS in (one, two):
            return True
        return not one and not is_loopback(two)


def published(port: Port) -> PortSpan:
    """Returns the span of a published port."""
    return PortSpan(port.published, port.published + port.count - 1, port.protocol, port.address)


def bound(port: Port) -> PortSpan:
    """Returns the span that a task in the node's network listens on."""
    return PortSpan(port.target, port.target + port.count - 1, port.protocol, EVERY_ADDRESS)


def of_service(spec: ServiceSpec) -> dict[int, PortSpan]:
    """Returns the node ports that the service uses, by their position in `ports`."""
    if spec.network_mode is NetworkMode.HOST:
        return dict(enumerate(map(bound, spec.ports)))
    return {index: published(port) for index, port in enumerate(spec.ports) if port.published}


def is_published(ports: Iterable[Port], number: int, protocol: Protocol) -> bool:
    """Returns whether one of the ports is published under this number."""
    return any(port.published and published(port).covers(number, protocol) for port in ports)


def is_scoped(port: Port) -> bool:
    """Returns whether the port needs rules that older agents lack; see `scoped_ports`."""
    return bool(port.address and port.published) or (port.count > 1 and not is_shifted(port))


def is_shifted(port: Port) -> bool:
    """Returns whether the port is a range that is published under other numbers."""
    return port.count > 1 and port.published not in (0, port.target)


def is_loopback(address: str) -> bool:
    """Returns whether the IPv4 address is a loopback address."""
    return address.startswith("127.")


def format_published(port: Port) -> str:
    """Formats the published side of a port without its address, as `80` or `8000-8100`."""
    return format_range(port.published, port.published + port.count - 1)


def format_range(first: int, last: int) -> str:
    """Formats ports as `80` or `8000-8100`."""
    return f"{first}-{last}" if last > first else str(first)
