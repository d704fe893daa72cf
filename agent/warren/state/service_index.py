"""Indexes services by virtual IP, live rollout, anti-affinity, route, port, peer and ranking.

Like the task index, it lives in the state's cache and is updated incrementally, so its cost depends
on the number of changed services and not on the total.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from warren.model import port_spans
from warren.model.services import Service
from warren.state import maps

_RANGES = "ranges"


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceIndex:
    """The services of one state, with their lookup tables."""

    services: Mapping[str, Service] = field(default_factory=dict)
    by_vip: Mapping[str, str] = field(default_factory=dict)
    """The service names by virtual IP."""
    rolling: Mapping[str, Service] = field(default_factory=dict)
    """The services that have a rollout in progress, by name."""
    autoscaled: Mapping[str, Service] = field(default_factory=dict)
    """The autoscaled services that are not being removed, by name."""
    avoiding: Mapping[str, frozenset[str]] = field(default_factory=dict)
    """The services that list a service in `placement.apart_from`, by that service's name."""
    by_route: Mapping[str, str] = field(default_factory=dict)
    """The service names by route address (host and path)."""
    by_port: Mapping[str, frozenset[str]] = field(default_factory=dict)
    """The names of the services that use a node port, by its number as text or by `_RANGES`."""
    by_peer: Mapping[str, frozenset[str]] = field(default_factory=dict)
    """The names of the services that list a peer in `export_to`, by the peer's name."""
    by_ranking: Mapping[str, frozenset[str]] = field(default_factory=dict)
    """The names of the services that follow a ranking, by the ranking's name."""

    def port_users(self, first: int, last: int) -> frozenset[str]:
        """Returns the services that use one of these ports, and all services that use a range."""
        keys = (_RANGES, *map(str, range(first, last + 1)))
        return frozenset(name for key in keys for name in self.by_port.get(key, ()))


def advance(before: ServiceIndex, services: Mapping[str, Service]) -> ServiceIndex:
    """Returns the index updated for `services`, which may come from any state."""
    if before.services is services:
        return before
    removed_vips: dict[str, str | None] = {}
    added_vips: dict[str, str | None] = {}
    rolling: dict[str, Service | None] = {}
    autoscaled: dict[str, Service | None] = {}
    avoiding: dict[str, frozenset[str]] = {}
    ports: dict[str, frozenset[str]] = {}
    peers: dict[str, frozenset[str]] = {}
    ranked: dict[str, frozenset[str]] = {}
    removed_routes: dict[str, str | None] = {}
    added_routes: dict[str, str | None] = {}
    for name, old, service in maps.changes(before.services, services):
        if old is not None and old.vip:
            removed_vips[old.vip] = None
        if service is not None and service.vip:
            added_vips[service.vip] = name
        rolling[name] = service if service is not None and service.live_rollout else None
        if _is_autoscaled(service) or _is_autoscaled(old):
            autoscaled[name] = service if _is_autoscaled(service) else None
        removed_routes |= dict.fromkeys(_routes(old))
        added_routes |= dict.fromkeys(_routes(service), name)
        for other in _apart_from(old) ^ _apart_from(service):
            names = avoiding.get(other, before.avoiding.get(other, frozenset()))
            avoiding[other] = names ^ {name}
        for port in _node_ports(old) ^ _node_ports(service):
            ports[port] = ports.get(port, before.by_port.get(port, frozenset())) ^ {name}
        for peer in _export_to(old) ^ _export_to(service):
            peers[peer] = peers.get(peer, before.by_peer.get(peer, frozenset())) ^ {name}
        for each in _ranking(old) ^ _ranking(service):
            ranked[each] = ranked.get(each, before.by_ranking.get(each, frozenset())) ^ {name}
    return ServiceIndex(
        services=services,
        by_vip=maps.updated(before.by_vip, removed_vips | added_vips),
        rolling=maps.updated(before.rolling, rolling),
        autoscaled=maps.updated(before.autoscaled, autoscaled),
        avoiding=maps.updated(before.avoiding, {k: names or None for k, names in avoiding.items()}),
        by_route=maps.updated(before.by_route, removed_routes | added_routes),
        by_port=maps.updated(before.by_port, {k: names or None for k, names in ports.items()}),
        by_peer=maps.updated(before.by_peer, {k: names or None for k, names in peers.items()}),
        by_ranking=maps.updated(before.by_ranking, {k: v or None for k, v in ranked.items()}),
    )


def _is_autoscaled(service: Service | None) -> bool:
    return service is not None and service.spec.autoscale is not None and service.has_slots


def _routes(service: Service | None) -> tuple[str, ...]:
    """Returns the service's route addresses. A service that is being removed has released them."""
    if service is None or service.removing:
        return ()
    return tuple(route.address for route in service.spec.routes)


def _node_ports(service: Service | None) -> frozenset[str]:
    """Returns the service's keys in `by_port`. A service that is being removed has none."""
    if service is None or service.removing:
        return frozenset()
    spans = port_spans.of_service(service.spec).values()
    return frozenset(str(span.first) if span.first == span.last else _RANGES for span in spans)


def _export_to(service: Service | None) -> frozenset[str]:
    if service is None or service.removing:
        return frozenset()
    return frozenset(service.spec.export_to)


def _ranking(service: Service | None) -> frozenset[str]:
    if service is None or service.removing or not service.spec.placement.ranking:
        return frozenset()
    return frozenset((service.spec.placement.ranking,))


def _apart_from(service: Service | None) -> frozenset[str]:
    return frozenset(service.spec.placement.apart_from) if service is not None else frozenset()
