"""Builds the DNS records for service discovery.

    web.warren.internal                A    the service's virtual IP
    tasks.web.warren.internal          A    every endpoint
    3.tasks.web.warren.internal        A    the endpoints in slot 3
    _http._tcp.web.warren.internal     SRV  the port named http, at web
    _http._tcp.tasks.web.…             SRV  the same port, at each endpoint's own name

The names of a stateful service's slots follow the tasks that hold them, ready or not:

    3.tasks.mq.warren.internal         A    the task in slot 3
    mq.3.tasks.mq.warren.internal      A    the same task by its host name; peers search tasks.mq
    peers.mq.warren.internal           A    every task
    7.1.88.10.in-addr.arpa             PTR  the name of the slot whose task has this address

A service in a stack also has these records for each of its names in the stack, such as
`db._shop.warren.internal`. See `model/stacks.py`.

Every existing name has at least one record. Without one, the response would be NXDOMAIN, which
resolvers cache for all record types. The same holds for intermediate names such as `_tcp.web`, and
drivers/dns/unbound.py relies on that.

A resolver also tries a short name such as `3.tasks.mq` as a public one, before or after its search
domains. A record of the pseudo-type ZONE makes the node answer NXDOMAIN instead of forwarding it:

    tasks.mq                           ZONE this name and all below it; also peers.mq and _tcp.mq
"""

from collections.abc import Iterable, Iterator, Mapping
from ipaddress import IPv4Network

from warren.model import stacks
from warren.model.assignments import Assignment, ServiceTraffic, SlotHolder
from warren.model.services import Port
from warren.model.tasks import Task
from warren.state import maps

HOST_ADDRESS = "169.254.86.53"
"""The address at which the DNS server serves its own host. It is the same on every host, so a role
can configure it before the host joins the cluster.
"""
TTL = 5
LABEL_CHARACTERS_MAX = 63
"""The maximum label length, including the underscore. A single invalid name would make the DNS
server reject all others.
"""
SERVERS_MAX = 3
"""The maximum number of DNS servers that a resolver uses."""
_LOCAL_DOMAINS = ("invalid", "localhost", "onion")
"""The top-level domains that are never forwarded, in addition to numbers."""


def gateway(subnet: str) -> str:
    """Returns a host's address on the task network: the first in its subnet, as host-local assigns
    it.
    """
    return str(IPv4Network(subnet)[1])


def servers(assignment: Assignment, node_id: str) -> tuple[str, ...]:
    """Returns the DNS servers for a node's tasks: its own, followed by fallbacks.

    The fallbacks are the next nodes in a ring, so that no single node backs up all others.
    """
    ring = sorted(assignment.peers, key=lambda peer: (peer.node_id < node_id, peer.node_id))
    subnets = (assignment.mesh.subnet, *(peer.subnet for peer in ring))
    return tuple(gateway(subnet) for subnet in subnets[:SERVERS_MAX])


def name_of(task: Task, domain: str) -> str:
    """Returns the DNS name of the task's own address, or "" if there is no domain."""
    return _slot_name(f"{task.service}.{domain}", task.slot) if domain else ""


class RecordCache:
    """Computes DNS records incrementally, only for services whose object identity changed."""

    def __init__(self) -> None:
        self._domain = ""
        self._services: Mapping[str, ServiceTraffic] = {}
        self._stacks: dict[str, dict[str, ServiceTraffic]] = {}
        """The services of each stack, by name."""
        self._stack_records: dict[str, Mapping[str, tuple[str, ...]]] = {}
        """The records of each stack."""
        self._shared: dict[str, dict[str, str]] = {}
        """The record of each reverse name and zone, by service.

        Two services may briefly have one address, and those of two stacks may have one short name.
        """
        self._records: Mapping[str, tuple[str, ...]] = {}

    def of(
        self, domain: str, services: Mapping[str, ServiceTraffic]
    ) -> Mapping[str, tuple[str, ...]]:
        """Returns the records by service name, and those of stacks keyed as in `records_of_stack`.

        Reverse records and zones are keyed by their own names, because they move between services.
        Records that equal those of the previous call keep their object identity.
        """
        if domain != self._domain:
            self._domain, self._services, self._records = domain, {}, {}
            self._stacks, self._stack_records, self._shared = {}, {}, {}
        touched: set[str] = set()
        for name in maps.changed_keys(self._services, services):
            before, after = self._services.get(name), services.get(name)
            touched |= self._regroup(name, before, after)
            self._put(name, records(domain, after) if after is not None else ())
            self._update_shared(name, _shared(domain, before), _shared(domain, after))
        for stack in touched:
            found = records_of_stack(domain, stack, self._stacks.get(stack, {}).values())
            for name in {**self._stack_records.get(stack, {}), **found}:
                self._put(name, found.get(name, ()))
            self._stack_records[stack] = found
        self._services = services
        return self._records

    def _regroup(
        self, name: str, before: ServiceTraffic | None, after: ServiceTraffic | None
    ) -> set[str]:
        """Updates the service's stack membership, and returns the stacks whose records may have
        changed.
        """
        touched = set()
        if before is not None and before.stack:
            touched.add(before.stack)
            del self._stacks[before.stack][name]
        if after is not None and after.stack:
            touched.add(after.stack)
            self._stacks.setdefault(after.stack, {})[name] = after
        return touched

    def _update_shared(self, service: str, old: Mapping[str, str], new: Mapping[str, str]) -> None:
        for name in {**old, **new}:
            by_service = self._shared.setdefault(name, {})
            by_service.pop(service, None)
            if name in new:
                by_service[service] = new[name]
            self._put(name, tuple(sorted(set(by_service.values()))))
            if not by_service:
                del self._shared[name]

    def _put(self, name: str, found: tuple[str, ...]) -> None:
        if found == self._records.get(name, ()):
            return
        self._records = (
            maps.put(self._records, name, found) if found else maps.without(self._records, name)
        )


def records(domain: str, service: ServiceTraffic) -> tuple[str, ...]:
    """Returns a service's records as `name ttl class type value`. The output is deterministic."""
    name = f"{service.name}.{domain}."
    return (*_records(name, service), *_host_name_records(name, service))


def _host_name_records(name: str, service: ServiceTraffic) -> Iterator[str]:
    for holder in _addressed_holders(service):
        host_name = holder.host_name
        # A number is the name of a slot, which may be another one than the holder's.
        if host_name and not host_name.isdecimal():
            yield _a_record(f"{host_name}.tasks.{name}", holder.address)


def _shared(domain: str, service: ServiceTraffic | None) -> Mapping[str, str]:
    """Returns the service's records outside the cluster's domain, by name."""
    return {**_pointers(domain, service), **_zones(domain, service)} if service else {}


def _zones(domain: str, service: ServiceTraffic) -> Mapping[str, str]:
    """Returns the zones of the service's short names. They hide public names, so they are few."""
    labels = ["tasks", *(f"_{port.protocol.value}" for port in service.ports if port.name)]
    # A stateful service whose tasks are all lost has no holders, and looks like any other.
    if service.holders or not service.endpoints:
        labels.append("peers")
    own = stacks.names_of(service.stack, service.name, service.aliases) if service.stack else ()
    zones = (
        f"{label}.{name}."
        for name in map(str.lower, (service.name, *own))
        # An alias with dots is a public domain. A zone within another one would break that one.
        if "." not in name and not name.isdecimal() and name not in (domain, *_LOCAL_DOMAINS)
        for label in labels
    )
    return {zone: f"{zone} {TTL} IN ZONE static" for zone in zones if zone != f"{domain}."}


def _pointers(domain: str, service: ServiceTraffic) -> Mapping[str, str]:
    """Returns the reverse records of a stateful service's tasks, by name."""
    slots = {
        ".".join([*reversed(holder.address.split(".")), "in-addr.arpa."]): holder.slot
        for holder in _addressed_holders(service)
    }
    own = f"{service.name}.{domain}."
    return {name: f"{name} {TTL} IN PTR {_slot_name(own, slot)}" for name, slot in slots.items()}


def _addressed_holders(service: ServiceTraffic) -> list[SlotHolder]:
    return [holder for holder in service.holders if holder.address]


def records_of_stack(
    domain: str, stack: str, services: Iterable[ServiceTraffic]
) -> Mapping[str, tuple[str, ...]]:
    """Returns the records of one stack's services, keyed by top-level name, such as `db._shop`.

    Names with a common parent therefore share a key. If a service is being removed and another has
    taken its name, the name resolves to the one that has endpoints. An import comes last.
    """
    scope = f"{stacks.domain_of(stack, domain)}."
    holders = {
        name: service
        for service in sorted(services, key=_precedence)
        for name in stacks.names_of(stack, service.name, service.aliases)
    }
    groups: dict[str, list[str]] = {}
    for name in sorted(holders):
        groups.setdefault(name.rpartition(".")[2], []).append(name)
    return {
        f"{top}._{stack}": tuple(_records_below(scope, {name: holders[name] for name in names}))
        for top, names in groups.items()
    }


def _precedence(service: ServiceTraffic) -> tuple[bool, bool, str]:
    return bool(service.endpoints), service.imported is None, service.name


def _records_below(scope: str, services: Mapping[str, ServiceTraffic]) -> Iterator[str]:
    """Yields the records of these names within the scope, and of their parent names."""
    found = [each for name in services for each in _records(f"{name}.{scope}", services[name])]
    known = {record.partition(" ")[0] for record in found}
    above = {f"{each}.{scope}" for name in services for each in _parent_names(name)}
    for name in sorted(above - known):
        yield _txt_record(name, "part of longer names")
    yield from found


def _parent_names(name: str) -> Iterator[str]:
    while "." in name:
        name = name.partition(".")[2]
        yield name


def _records(name: str, service: ServiceTraffic) -> Iterator[str]:
    tasks = f"tasks.{name}"
    # The names must exist even while the service has no virtual IP or no endpoints.
    yield (
        _a_record(name, service.vip) if service.vip else _txt_record(name, "no virtual address yet")
    )
    if not service.endpoints:
        yield _txt_record(tasks, "no endpoint")
    slots = sorted({endpoint.slot for endpoint in service.endpoints})
    for endpoint in service.endpoints:
        yield _a_record(tasks, endpoint.address)
        yield _a_record(_slot_name(name, endpoint.slot), endpoint.address)
    if service.holders:
        yield from _holder_records(name, service)
    named = [port for port in service.ports if 0 < len(port.name) < LABEL_CHARACTERS_MAX]
    for protocol in sorted({port.protocol.value for port in named}):
        yield _txt_record(f"_{protocol}.{name}", "named ports")
        yield _txt_record(f"_{protocol}.{tasks}", "named ports")
    for port in named:
        label = f"_{port.name}._{port.protocol.value}"
        yield _srv_record(f"{label}.{name}", port, name)
        if not slots:
            yield _txt_record(f"{label}.{tasks}", "no endpoint")
        for slot in slots:
            yield _srv_record(f"{label}.{tasks}", port, _slot_name(name, slot))


def _holder_records(name: str, service: ServiceTraffic) -> Iterator[str]:
    """Yields the records that a stateful service has in addition to those of its endpoints."""
    known = {(endpoint.slot, endpoint.address) for endpoint in service.endpoints}
    for holder in _addressed_holders(service):
        yield _a_record(f"peers.{name}", holder.address)
        if (holder.slot, holder.address) not in known:
            yield _a_record(_slot_name(name, holder.slot), holder.address)


def _slot_name(service: str, slot: int) -> str:
    return f"{slot}.tasks.{service}"


def _a_record(name: str, address: str) -> str:
    return f"{name} {TTL} IN A {address}"


def _srv_record(name: str, port: Port, target: str) -> str:
    return f"{name} {TTL} IN SRV 0 0 {port.target} {target}"


def _txt_record(name: str, text: str) -> str:
    return f'{name} {TTL} IN TXT "{text}"'
