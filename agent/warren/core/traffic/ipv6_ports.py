"""Decides which published ports of a node accept IPv6 clients, and which clients.

A port is open over IPv6 when it leads to a task over IPv4. Without a task it stays closed, so that
clients are refused instead of being accepted by the relay. A service with `allow_from` admits only
the IPv6 networks that it lists. `worker/network/traffic.py` calls this, and
`drivers/balancer/ipv6.py` applies the result.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from ipaddress import IPv6Network, collapse_addresses

from warren.model import failover
from warren.model.assignments import ServiceTraffic
from warren.model.callers import Ipv6Port
from warren.model.nodes import HeldPort
from warren.model.port_spans import EXPANDED_MAX
from warren.model.services import Port, PortMode, Protocol
from warren.state import maps

_Claims = Mapping[tuple[Protocol, int], Ipv6Port | None]
"""The ports that a service publishes on this node. None means that it has no task for that port."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PublishedPorts:
    """The node's IPv6 ports and their inputs, retained so that only changed services are
    recomputed.
    """

    services: Mapping[str, ServiceTraffic] = field(default_factory=dict)
    claims: Mapping[str, _Claims] = field(default_factory=dict)
    ports: tuple[Ipv6Port, ...] = ()


def update(
    before: PublishedPorts, services: Mapping[str, ServiceTraffic], node_id: str
) -> PublishedPorts:
    """Updates the ports. If two services claim one, the first by name wins, as in the balancer."""
    changed = {
        name: _claims(services[name], node_id) if name in services else {}
        for name in maps.changed_keys(before.services, services)
    }
    if all(claims == before.claims.get(name, {}) for name, claims in changed.items()):
        return PublishedPorts(services=services, claims=before.claims, ports=before.ports)
    claims = {name: each for name, each in {**before.claims, **changed}.items() if each}
    owners = {key: p for name in sorted(claims, reverse=True) for key, p in claims[name].items()}
    return PublishedPorts(
        services=services, claims=claims, ports=tuple(filter(None, owners.values()))
    )


def without_held(ports: tuple[Ipv6Port, ...], held: Iterable[HeldPort]) -> tuple[Ipv6Port, ...]:
    """Omits the ports that a process on the host is using on IPv4."""
    taken = {(each.service, each.protocol, each.port) for each in held}
    if not taken:
        return ports
    return tuple(p for p in ports if (p.service, p.protocol, p.port) not in taken)


def _claims(service: ServiceTraffic, node_id: str) -> _Claims:
    claims: dict[tuple[Protocol, int], Ipv6Port | None] = {}
    for port in (*service.ports, *_ports_in_ranges(service)):
        if port.published and (
            port.mode is PortMode.MESH or any(e.node_id == node_id for e in service.endpoints)
        ):
            answered = Ipv6Port(
                service=service.name,
                protocol=port.protocol,
                port=port.published,
                clients=_clients(service.allow_from),
            )
            is_served = bool(failover.endpoints(service, port.target, port.protocol))
            claims[port.protocol, port.published] = answered if is_served else None
    return claims


def _ports_in_ranges(service: ServiceTraffic) -> Iterator[Port]:
    """Yields each port of the small ranges. Large ones, and ports on one address, are IPv4 only."""
    for port in service.scoped_ports:
        if port.published and not port.address and port.count <= EXPANDED_MAX:
            for number in range(port.target, port.target + port.count):
                yield Port(target=number, published=number, protocol=port.protocol, mode=port.mode)


def _clients(allow_from: tuple[str, ...]) -> tuple[str, ...] | None:
    if not allow_from:
        return None
    networks = collapse_addresses(IPv6Network(entry) for entry in allow_from if ":" in entry)
    return tuple(map(str, networks))
