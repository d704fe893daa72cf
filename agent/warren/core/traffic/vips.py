"""Allocates each service an immutable virtual IP from the cluster's pool.

The search for a free address starts at a hash of the service's name. A removed service's address is
therefore unlikely to be reused while clients and caches still have it, and a recreated service
usually gets its previous address.
"""

import zlib
from collections.abc import Collection, Iterable
from ipaddress import IPv4Network

from warren.core.cluster import capacity
from warren.core.decisions import Decision
from warren.model.errors import FailedPrecondition
from warren.model.services import Service
from warren.state.cluster import ClusterState
from warren.state.commands import SetServiceVip


def decide(state: ClusterState, among: Iterable[str] | None = None) -> Decision:
    """Allocates addresses to the services without one, until the pool is exhausted.

    `among` names the services to process. If it is None, all are processed.
    """
    names = state.services if among is None else among
    services = (state.services[name] for name in names if name in state.services)
    without = [service for service in services if not service.vip and not service.removing]
    if state.cluster is None or not without:
        return Decision()
    pool = IPv4Network(state.cluster.spec.vip_network)
    commands: list[SetServiceVip] = []
    taken, given = state.vips(), set[str]()
    for service in sorted(without, key=lambda service: service.spec.name):
        vip = _find_free(pool, taken, given, service.spec.name)
        if vip is None:
            break
        given.add(vip)
        commands.append(SetServiceVip(name=service.spec.name, vip=vip))
    return Decision(commands=tuple(commands))


def check_capacity(state: ClusterState) -> None:
    """Raises FailedPrecondition if there is no address for one more service."""
    if shortage := _exhaustion_message(state):
        raise FailedPrecondition(shortage)


def explain_none(state: ClusterState, service: Service) -> str:
    """Explains why the service has no address, or returns "" if it has one or is about to get
    one.
    """
    return "" if service.vip else _exhaustion_message(state)


def size(vip_network: str) -> int:
    """Returns the number of services that the network has addresses for."""
    return capacity.hosts_in(vip_network)


def _exhaustion_message(state: ClusterState) -> str:
    if state.cluster is None:
        return ""
    pool = state.cluster.spec.vip_network
    count = size(pool)
    if len(state.services) < count:
        return ""
    addresses = f"{count} {'address' if count == 1 else 'addresses'}"
    return (
        f"vip_network {pool} is full: other services use its {addresses}; {capacity.remedy('vip')}"
    )


def _find_free(pool: IPv4Network, taken: Collection[str], given: set[str], name: str) -> str | None:
    first = 1 if pool.prefixlen < 31 else 0
    count = capacity.hosts_in(str(pool))
    if len(taken) + len(given) >= count:
        return None
    start = zlib.crc32(name.encode()) % count
    places = (first + (start + step) % count for step in range(count))
    vips = (str(pool[place]) for place in places)
    return next((vip for vip in vips if vip not in taken and vip not in given), None)
