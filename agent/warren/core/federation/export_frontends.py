"""Presents a border node's exports to its load balancer.

Each address of an export becomes a service whose virtual IP is that address. The balancer thus
serves exports like any virtual IP, and in the same transaction, so a node's applied index covers
them. These services have local endpoints only. Otherwise, two clusters that fail over to each other
would pass a connection back and forth.
"""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from warren.model.assignments import ServiceTraffic
from warren.model.links import BorderTable, address_in
from warren.model.services import Port
from warren.state import maps

Services = Mapping[str, ServiceTraffic]


@dataclass(frozen=True, slots=True, kw_only=True)
class ExportFrontends:
    """The services with their exports added. An update examines only the changed services."""

    table: BorderTable | None = None
    addresses: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The addresses of each exported service, one for each link."""
    services: Services = field(default_factory=dict)
    balanced: Services = field(default_factory=dict)
    """`services`, and one more service for each export address."""


def update(
    before: ExportFrontends, table: BorderTable | None, services: Services
) -> ExportFrontends:
    """Returns the frontends for a new border table and new services."""
    addresses = before.addresses if table == before.table else _addresses(table)
    if not addresses:
        return ExportFrontends(table=table, services=services, balanced=services)
    changes = {name: new for name, _, new in maps.changes(before.services, services)}
    names = set(changes)
    if addresses is not before.addresses:
        every = addresses.keys() | before.addresses.keys()
        names |= {name for name in every if addresses.get(name) != before.addresses.get(name)}
    for name in names:
        changes |= {_key(name, each): None for each in before.addresses.get(name, ())}
        if (service := services.get(name)) is not None:
            changes |= {_key(name, a): _frontend(service, a) for a in addresses.get(name, ())}
    balanced = maps.updated(before.balanced, changes)
    return ExportFrontends(table=table, addresses=addresses, services=services, balanced=balanced)


def _addresses(table: BorderTable | None) -> Mapping[str, tuple[str, ...]]:
    found: defaultdict[str, list[str]] = defaultdict(list)
    for link in table.links if table is not None else ():
        for name, number in link.exports.items():
            found[name].append(address_in(link.block, link.role, number))
    return {name: tuple(each) for name, each in found.items()}


def _key(name: str, address: str) -> str:
    """Returns a name that no real service can have."""
    return f"{name}@{address}"


def _frontend(service: ServiceTraffic, address: str) -> ServiceTraffic:
    """Omits the pinned sources, because the address of the peer's client is unknown."""
    return ServiceTraffic(
        name=_key(service.name, address),
        vip=address,
        ports=tuple(map(_unpublished, service.ports)),
        scoped_ports=tuple(_unpublished(port) for port in service.scoped_ports if port.count > 1),
        open_ports=service.open_ports,
        affinity=service.affinity,
        endpoints=service.endpoints,
        draining=service.draining,
    )


def _unpublished(port: Port) -> Port:
    return replace(port, published=0, address="")
