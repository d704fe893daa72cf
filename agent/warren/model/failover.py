"""Chooses between a service's local tasks and the peer that serves its import.

Each node decides this for itself, after it has overlaid the status of its own tasks, so the node of
the last task fails over without waiting for a manager. The balancer, the ingress and the tasks'
proxies all use `endpoints`. An export must not, or two clusters that fail over to each other would
pass a connection back and forth.

Only the ports that the local service and the export have in common fail over.
"""

import typing
from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from math import gcd

from warren.model.assignments import Endpoint, ImportedTraffic, ServiceTraffic
from warren.model.catalogs import ExportedPort
from warren.model.services import Port, Protocol


class Balanced(typing.Protocol):
    """A service's local endpoints and its import, as in `ServiceTraffic`."""

    @property
    def endpoints(self) -> tuple[Endpoint, ...]: ...

    @property
    def imported(self) -> ImportedTraffic | None: ...


def endpoints(
    traffic: Balanced, port: int, protocol: Protocol = Protocol.TCP
) -> tuple[Endpoint, ...]:
    """Returns the endpoints for new connections to a target port, with the local ones first.

    Port 0 stands for the unlisted ports of a service with `open_ports`. With a `share`, the weights
    are scaled so that the peer gets exactly that percentage, and the local tasks keep their ratios.
    Pinned clients still reach only the pinned local tasks.
    """
    local, imported = traffic.endpoints, traffic.imported
    if imported is None or not imported.endpoints or (local and not imported.share):
        return local
    if not _is_exported(imported, port, protocol):
        return local
    if not local:
        return imported.endpoints
    if imported.share == 100:
        return (*(replace(each, weight=0) for each in local if each.pinned), *imported.endpoints)
    return _divided(local, imported.endpoints, imported.share)


def link_addresses(traffic: ServiceTraffic) -> tuple[str, ...]:
    """Returns the addresses at which peers may have open connections of the service."""
    imported = traffic.imported
    if imported is None:
        return ()
    return (*(each.address for each in imported.endpoints), *imported.standby)


def is_peer(endpoint: Endpoint) -> bool:
    """Returns whether the endpoint is an export's address on a link, and not a local task."""
    return not endpoint.task_id


def split(traffic: ServiceTraffic, port: Port) -> Iterator[Port]:
    """Yields the parts of a port range, such that all ports of a part have the same endpoints."""
    imported = traffic.imported
    if imported is None or imported.open_ports or port.count == 1:
        yield port
        return
    exported = (each for each in imported.ports if each.protocol is port.protocol)
    bounds = {bound for each in exported for bound in (each.first, each.last + 1)}
    inner = sorted(bound for bound in bounds if port.target < bound <= port.target_end)
    for first, end in pairwise((port.target, *inner, port.target_end + 1)):
        yield replace(
            port,
            target=first,
            target_end=end - 1 if end - 1 > first else 0,
            published=port.published and port.published + first - port.target,
        )


def among_open_ports(traffic: ServiceTraffic) -> tuple[Port, ...]:
    """Returns the ports of a service with `open_ports` that fail over, unless all of them do."""
    imported = traffic.imported
    if imported is None or imported.open_ports or not traffic.open_ports:
        return ()
    return tuple(map(as_port, imported.ports))


def as_port(exported: ExportedPort) -> Port:
    """Returns an exported port or range as an unpublished port."""
    last = exported.last if exported.last > exported.first else 0
    return Port(target=exported.first, target_end=last, protocol=exported.protocol)


def _divided(
    local: tuple[Endpoint, ...], remote: tuple[Endpoint, ...], share: int
) -> tuple[Endpoint, ...]:
    """Returns all endpoints, with the smallest weights that give the remote ones their share."""
    own = [each.weight for each in local] if any(e.weight for e in local) else [1] * len(local)
    weights = [weight * (100 - share) * len(remote) for weight in own]
    weights += [share * sum(own)] * len(remote)
    divisor = gcd(*weights)
    return tuple(
        replace(each, weight=weight // divisor)
        for each, weight in zip((*local, *remote), weights, strict=True)
    )


def _is_exported(imported: ImportedTraffic, port: int, protocol: Protocol) -> bool:
    return imported.open_ports or any(
        each.protocol is protocol and each.first <= port <= each.last for each in imported.ports
    )
