"""Computes the network policy between tasks, on the leader and on each node.

A service with `allow_from` accepts connections from itself, the listed services and networks, and
nodes. A service without it accepts everything inside the cluster, or only itself and nodes if the
cluster is closed. External clients connect through published ports, which admit only the listed
networks if there is an `allow_from`, and everyone otherwise. Each node protects its own tasks, and
filters the clients of published ports where they enter the cluster.

With `mtls: strict`, a task that has a proxy accepts the listed services only on that proxy's port,
and no networks. A caller's task without a proxy is exempt while a rollout gives the caller one,
and after that rollout has been rolled back.

A one-off job counts as the service for which it runs. The leader adds it to the nodes' lists.

A node must therefore know a calling service's tasks before they are ready. The leader sends
starting tasks only for the services where that matters, which `core/assignments/assignment.py`
looks up here.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from ipaddress import IPv4Network, collapse_addresses
from itertools import product

from warren.model.assignments import Assignment, Endpoint, ServiceTraffic
from warren.model.callers import Callers
from warren.model.clusters import DefaultAccess
from warren.model.jobs import OneOff
from warren.model.proxies import MtlsMode
from warren.model.services import PortMode, Protocol, Service
from warren.model.tasks import TaskStatus
from warren.state import maps
from warren.state.cluster import ClusterState

_ANY_ADDRESS = IPv4Network("0.0.0.0/0")

# ------------------------------------------------------------------ the leader

ReferenceCounts = Mapping[str, int]
"""The number of `allow_from` lists that name each service."""


def count_references(
    before: ReferenceCounts, old: Mapping[str, Service], new: Mapping[str, Service]
) -> tuple[ReferenceCounts, frozenset[str]]:
    """Updates the reference counts incrementally. Also returns the names that were added or
    removed.
    """
    counts = dict(before)
    touched: set[str] = set()
    for _, was, now in maps.changes(old, new):
        one, other = _referenced_services(was), _referenced_services(now)
        for name in one ^ other:
            counts[name] = counts.get(name, 0) + (1 if name in other else -1)
            touched.add(name)
    if not touched:
        return before, frozenset()
    counts = {name: count for name, count in counts.items() if count}
    return counts, frozenset(name for name in touched if (name in before) != (name in counts))


def needs_starting_tasks(
    state: ClusterState, service: Service, references: ReferenceCounts
) -> bool:
    """Returns whether some node may need to know all tasks of the service, including starting
    ones.
    """
    spec = service.spec
    is_guarded = is_closed(state) or bool(spec.allow_from) or spec.mtls is MtlsMode.STRICT
    return is_guarded or spec.name in references or spec.one_off is not None


def track_one_offs(
    before: Mapping[str, OneOff], old: Mapping[str, Service], new: Mapping[str, Service]
) -> Mapping[str, OneOff]:
    """Updates the one-off jobs by name incrementally."""
    found = dict(before)
    for name, _, service in maps.changes(old, new):
        found.pop(name, None)
        if service is not None and service.spec.one_off is not None:
            found[name] = service.spec.one_off
    return found


def admitted(traffic: ServiceTraffic, one_offs: Mapping[str, OneOff]) -> tuple[str, ...]:
    """Returns the one-off jobs to add to `allow_from`. An empty list has a meaning of its own."""
    if not traffic.allow_from:
        return ()
    callers = (traffic.name, *traffic.allow_from)
    found = (n for n, e in one_offs.items() if e.service in callers or traffic.name in e.peers)
    return tuple(sorted(found))


def with_one_offs(traffic: ServiceTraffic, one_offs: Mapping[str, OneOff]) -> ServiceTraffic:
    """Returns the traffic with the one-off jobs that may call the service."""
    more = admitted(traffic, one_offs) if one_offs else ()
    return replace(traffic, allow_from=(*traffic.allow_from, *more)) if more else traffic


def is_closed(state: ClusterState) -> bool:
    """Returns whether services deny connections from other services by default."""
    cluster = state.cluster
    return cluster is not None and cluster.spec.default_access is DefaultAccess.CLOSED


def _referenced_services(service: Service | None) -> frozenset[str]:
    return frozenset(services_in(service.spec.allow_from)) if service is not None else frozenset()


def services_in(allow_from: Iterable[str]) -> Iterator[str]:
    """Yields the entries that are service names, which contain no dots or colons."""
    return (entry for entry in allow_from if "." not in entry and ":" not in entry)


def networks_in(allow_from: Iterable[str]) -> tuple[IPv4Network, ...]:
    """Returns the IPv4 networks, without overlaps."""
    return tuple(collapse_addresses(IPv4Network(e) for e in allow_from if "." in e))


# ------------------------------------------------------------------ each node


@dataclass(frozen=True, slots=True, kw_only=True)
class SourceFilters:
    """The services that restrict their published ports to certain clients.

    It is updated incrementally, because there may be thousands of services and few of these.
    """

    among: Mapping[str, ServiceTraffic] = field(default_factory=dict)
    found: Mapping[str, ServiceTraffic] = field(default_factory=dict)


def update_source_filters(
    before: SourceFilters, services: Mapping[str, ServiceTraffic]
) -> SourceFilters:
    """Updates the source filters for a new set of services."""
    changed = {name: services.get(name) for name in maps.changed_keys(before.among, services)}
    if not changed:
        return before
    kept = {name: traffic for name, traffic in before.found.items() if name not in changed}
    new = {
        name: traffic
        for name, traffic in changed.items()
        if traffic is not None
        and traffic.allow_from
        and any(port.published for port in traffic.ports)
    }
    return SourceFilters(among=services, found={**kept, **new})


def for_node(
    assignment: Assignment,
    node_id: str,
    statuses: Mapping[str, TaskStatus],
    source_filters: SourceFilters,
) -> Callers:
    """Returns the policy that the node must enforce.

    `statuses` holds the local task statuses by task ID, which have the most current addresses.
    """
    own = local_addresses(assignment, statuses)
    ports, clients = _restricted_ports(source_filters, node_id)
    closed = assignment.spec.default_access is DefaultAccess.CLOSED
    strict = {name for name in own if _is_strict(assignment, name)}
    guarded = {name for name in own if closed or _allow_from(assignment, name)}
    if not guarded and not strict:
        return Callers(ports=ports, clients=clients)
    proxied = local_addresses(assignment, statuses, only_proxied=True) if strict else {}
    open_, tasks, mtls_only, networks = set(), set(), set(), set()
    for name, every in own.items():
        allow_from = _allow_from(assignment, name)
        protected = proxied.get(name, set()) if name in strict else set()
        if protected:
            exempt, others = _strict_callers(assignment, name, node_id, own, proxied)
            tasks |= set(product(protected, exempt))
            mtls_only |= set(product(protected, others))
        addresses = every - protected
        allowed = networks_in(allow_from)
        if name not in guarded or _ANY_ADDRESS in allowed:
            open_ |= addresses
            continue
        callers = set(addresses)
        for caller in (name, *services_in(allow_from)):
            callers |= own.get(caller, set()) | _remote_addresses(assignment, caller, node_id)
        tasks |= {(address, caller) for address in addresses for caller in callers}
        networks |= {(address, str(network)) for address in addresses for network in allowed}
    return Callers(
        guarded=assignment.mesh.subnet,
        open=frozenset(open_),
        tasks=frozenset(tasks),
        mtls_only=frozenset(mtls_only),
        networks=frozenset(networks),
        ports=ports,
        clients=clients,
    )


def _allow_from(assignment: Assignment, name: str) -> tuple[str, ...]:
    traffic = assignment.services.get(name)
    return traffic.allow_from if traffic is not None else ()


def _is_strict(assignment: Assignment, name: str) -> bool:
    traffic = assignment.services.get(name)
    return traffic is not None and traffic.mtls is MtlsMode.STRICT


def _strict_callers(
    assignment: Assignment,
    name: str,
    node_id: str,
    own: Mapping[str, set[str]],
    own_proxied: Mapping[str, set[str]],
) -> tuple[set[str], set[str]]:
    """Returns the addresses that may reach every port of a strict task, and those that may reach
    only its proxy.
    """
    exempt = own[name] | _remote_addresses(assignment, name, node_id)
    callers: set[str] = set()
    for caller in services_in(_allow_from(assignment, name)):
        traffic = assignment.services.get(caller)
        if traffic is None:
            continue
        local, remote = own.get(caller, set()), _remote_endpoints(traffic, node_id)
        callers |= local | {each.address for each in remote}
        if traffic.proxied or traffic.lost_proxy:
            exempt |= local - own_proxied.get(caller, set())
            exempt |= {each.address for each in remote if not each.proxied}
    return exempt, callers - exempt


def local_addresses(
    assignment: Assignment, statuses: Mapping[str, TaskStatus], *, only_proxied: bool = False
) -> Mapping[str, set[str]]:
    """Returns the addresses of the node's tasks by service, including services that have none
    yet.
    """
    found: defaultdict[str, set[str]] = defaultdict(set)
    for task in assignment.tasks:
        if task.status.state.terminal or (only_proxied and task.template.proxy is None):
            continue
        status = statuses.get(task.id, task.status)
        found[task.service] |= {status.address} - {""}
    return found


def _remote_addresses(assignment: Assignment, name: str, node_id: str) -> set[str]:
    """Returns the addresses of a service's tasks on other nodes."""
    traffic = assignment.services.get(name)
    if traffic is None:
        return set()
    return {each.address for each in _remote_endpoints(traffic, node_id)}


def _remote_endpoints(traffic: ServiceTraffic, node_id: str) -> list[Endpoint]:
    every = (*traffic.endpoints, *traffic.draining, *traffic.starting)
    return [each for each in every if each.node_id != node_id]


def _restricted_ports(
    source_filters: SourceFilters, node_id: str
) -> tuple[frozenset[tuple[Protocol, int]], frozenset[tuple[Protocol, int, str]]]:
    """Returns the node's restricted published ports, and the client networks that each one
    admits.
    """
    ports, clients = set(), set()
    for traffic in source_filters.found.values():
        networks = networks_in(traffic.allow_from)
        is_here = any(each.node_id == node_id for each in traffic.endpoints)
        for port in traffic.ports:
            answers = port.published and (port.mode is PortMode.MESH or is_here)
            if answers and _ANY_ADDRESS not in networks:
                ports.add((port.protocol, port.published))
                clients |= {(port.protocol, port.published, str(each)) for each in networks}
    return frozenset(ports), frozenset(clients)
