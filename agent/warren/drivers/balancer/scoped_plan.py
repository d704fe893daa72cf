"""Computes the frontends for port ranges and for ports on one address.

This module is pure; `scoped_table.py` applies the result. A range is one frontend, whatever its
size, and each connection keeps its destination port.
"""

from collections.abc import Iterator, Mapping
from ipaddress import IPv4Network, collapse_addresses
from typing import NamedTuple

from warren.drivers.balancer import plan
from warren.drivers.balancer.plan import ANY_PORT, Distribution
from warren.drivers.balancer.protocols import BalancerConfig
from warren.model import failover, port_spans
from warren.model.assignments import ServiceTraffic
from warren.model.port_spans import PortSpan
from warren.model.services import Port, PortMode
from warren.state import maps


class ScopedFrontend(NamedTuple):
    """The ports that clients connect to, and the tasks behind them."""

    service: str
    span: PortSpan
    is_virtual: bool
    """True if the span's address is a virtual IP, and False if the ports are published."""
    target: int
    """The port of the tasks, or `ANY_PORT` for a range."""
    addresses: frozenset[str]
    """The addresses of all endpoints, including those with zero weight."""
    distribution: Distribution
    clients: tuple[str, ...] | None = None
    """The non-overlapping networks that may connect to a published port, or None for all."""
    held: frozenset[int] = frozenset()
    """The ports in the span that are left to processes on the host."""

    def covers(self, port: int) -> bool:
        """Returns whether the frontend has the port."""
        return self.span.first <= port <= self.span.last and port not in self.held


class ScopedPlan:
    """Tracks the scoped frontends of one host. An update examines only the changed services."""

    def __init__(self, config: BalancerConfig) -> None:
        self.config = config
        self._services: Mapping[str, ServiceTraffic] = {}
        self._by_service: dict[str, tuple[ScopedFrontend, ...]] = {}

    def change(self, services: Mapping[str, ServiceTraffic]) -> tuple[ScopedFrontend, ...]:
        """Returns the frontends by service name. If two overlap, the first one wins."""
        for name in maps.changed_keys(self._services, services):
            service = services.get(name)
            if service is not None and (service.scoped_ports or _among_open_ports(service)):
                self._by_service[name] = tuple(_frontends(service, self.config))
            else:
                self._by_service.pop(name, None)
        self._services = services if isinstance(services, maps.BucketMap) else dict(services)
        return tuple(each for name in sorted(self._by_service) for each in self._by_service[name])


def _frontends(service: ServiceTraffic, config: BalancerConfig) -> Iterator[ScopedFrontend]:
    local = tuple(each for each in service.endpoints if each.node_id == config.node_id)
    among_open = _among_open_ports(service)
    for whole, port in _parts(service, (*service.scoped_ports, *among_open)):
        target = ANY_PORT if whole.count > 1 else port.target
        chosen = failover.endpoints(service, port.target, port.protocol)
        spans = []
        if whole.count > 1 and service.vip and (not service.open_ports or whole in among_open):
            last = port.target + port.count - 1
            spans.append((PortSpan(port.target, last, port.protocol, service.vip), True, chosen))
        if port.published and (port.mode is PortMode.MESH or local):
            endpoints = chosen if port.mode is PortMode.MESH else local
            spans.append((port_spans.published(port), False, endpoints))
        for span, is_virtual, endpoints in spans:
            yield ScopedFrontend(
                service=service.name,
                span=span,
                is_virtual=is_virtual,
                target=target,
                addresses=frozenset(each.address for each in endpoints),
                distribution=plan.distribution(service, endpoints, target),
                clients=None if is_virtual else _clients(service, config),
            )


def _among_open_ports(service: ServiceTraffic) -> tuple[Port, ...]:
    return tuple(port for port in failover.among_open_ports(service) if port.count > 1)


def _parts(service: ServiceTraffic, ports: tuple[Port, ...]) -> Iterator[tuple[Port, Port]]:
    """Yields each port with its parts. A range has several if a peer exports only some of it."""
    return ((port, part) for port in ports for part in failover.split(service, port))


def _clients(service: ServiceTraffic, config: BalancerConfig) -> tuple[str, ...] | None:
    """Returns the nodes and the IPv4 networks in `allow_from`, or None if everyone may connect."""
    if not service.allow_from:
        return None
    entries = (*service.allow_from, config.mesh_network)
    networks = tuple(map(str, collapse_addresses(IPv4Network(e) for e in entries if "." in e)))
    return None if networks == ("0.0.0.0/0",) else networks
