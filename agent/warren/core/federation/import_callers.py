"""Computes which of a node's tasks may call which imports.

A peer sees only the calling cluster, so the caller's own node enforces an import's `allow_from`. It
knows the addresses of its tasks before they are ready. A task reaches a link only through the
virtual IP of an import that admits it. A task's proxy chooses endpoints itself, so it may also call
the link addresses of its callees. `drivers/firewall/guard.py` enforces the result.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from ipaddress import IPv4Network

from warren.core.proxies import plan as proxy_plan
from warren.core.traffic import network_policy
from warren.model import failover
from warren.model.assignments import Assignment, Peer, ServiceTraffic
from warren.model.callers import LinkCallers
from warren.model.clusters import DefaultAccess
from warren.model.tasks import TaskStatus
from warren.state import maps


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportIndex:
    """The imports among `services`, and the link blocks of `peers`. It is updated incrementally."""

    services: Mapping[str, ServiceTraffic] = field(default_factory=dict)
    imports: Mapping[str, ServiceTraffic] = field(default_factory=dict)
    peers: tuple[Peer, ...] = ()
    blocks: frozenset[str] = frozenset()


def update_index(before: ImportIndex, assignment: Assignment) -> ImportIndex:
    """Returns the index for a new assignment."""
    changes = {
        name: new if new is not None and new.imported is not None else None
        for name, _, new in maps.changes(before.services, assignment.services)
        if name in before.imports or (new is not None and new.imported is not None)
    }
    index = replace(
        before, services=assignment.services, imports=maps.updated(before.imports, changes)
    )
    if assignment.peers is before.peers:
        return index
    blocks = frozenset(block for peer in assignment.peers for block in peer.networks)
    return replace(index, peers=assignment.peers, blocks=blocks)


def for_node(
    assignment: Assignment, statuses: Mapping[str, TaskStatus], index: ImportIndex
) -> LinkCallers | None:
    """Returns the policy for the links, or None if the cluster has none."""
    own_links = assignment.border.links if assignment.border is not None else ()
    blocks = index.blocks.union(link.block for link in own_links)
    if not blocks:
        return None
    own = network_policy.local_addresses(assignment, statuses)
    proxied = network_policy.local_addresses(assignment, statuses, only_proxied=True)
    closed = assignment.spec.default_access is DefaultAccess.CLOSED
    open_, tasks, networks = set(), set[tuple[str, str]](), set[tuple[str, str]]()
    for traffic in index.imports.values():
        if not traffic.vip:
            continue
        if proxied:
            tasks.update(_proxy_calls(traffic, proxied))
        if not traffic.allow_from and not closed:
            open_.add(traffic.vip)
            continue
        callers = (traffic.name, *network_policy.services_in(traffic.allow_from))
        tasks.update((traffic.vip, each) for name in callers for each in own.get(name, ()))
        for network in network_policy.networks_in(traffic.allow_from):
            if network.overlaps(IPv4Network(assignment.mesh.subnet)):
                networks.add((traffic.vip, str(network)))
    return LinkCallers(
        blocks=blocks,
        subnet=assignment.mesh.subnet,
        open=frozenset(open_),
        tasks=frozenset(tasks),
        networks=frozenset(networks),
    )


def _proxy_calls(
    traffic: ServiceTraffic, proxied: Mapping[str, set[str]]
) -> Iterator[tuple[str, str]]:
    """Yields the pairs of (link address, task address) of the proxies that call the service."""
    for name in proxy_plan.proxied_callers(traffic):
        for task in proxied.get(name, ()):
            yield from ((address, task) for address in failover.link_addresses(traffic))
