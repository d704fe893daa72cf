"""Indexes services by virtual IP, by live rollout, and by the names that their specs refer to.

Like the task index, it lives in the state's cache and is updated incrementally, so its cost depends
on the number of changed services and not on the total.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field

from warren.model import containers, port_spans, stacks
from warren.model.services import Service, ServiceSpec
from warren.model.volumes import MountKind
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
    by_stack_name: Mapping[str, frozenset[str]] = field(default_factory=dict)
    """The names of the services that have a DNS name in a stack, by `STACK/NAME`."""
    by_tls_host: Mapping[str, frozenset[str]] = field(default_factory=dict)
    """The names of the services that have a route, by each of its `tls_hosts`."""
    by_auth: Mapping[str, frozenset[str]] = field(default_factory=dict)
    """The names of the services that have a route with `forward_auth`, by its service."""
    by_volume: Mapping[str, frozenset[str]] = field(default_factory=dict)
    """The names of the services that mount a volume, by its name or by a key of `_volumes`."""

    def port_users(self, first: int, last: int) -> frozenset[str]:
        """Returns the services that use one of these ports, and all services that use a range."""
        keys = (_RANGES, *map(str, range(first, last + 1)))
        return frozenset(name for key in keys for name in self.by_port.get(key, ()))

    def volume_users(self, source: str, *, per_slot: bool) -> frozenset[str]:
        """Returns the services that may mount the same volume as a mount with this source."""
        if per_slot:
            keys = (f"{source}/slots", f"{source}/numbered")
        else:
            keys = (source, f"{source.rpartition('-')[0]}/slots")
        return frozenset(name for key in keys for name in self.by_volume.get(key, ()))


def advance(before: ServiceIndex, services: Mapping[str, Service]) -> ServiceIndex:
    """Returns the index updated for `services`, which may come from any state."""
    if before.services is services:
        return before
    removed_vips: dict[str, str | None] = {}
    added_vips: dict[str, str | None] = {}
    rolling: dict[str, Service | None] = {}
    autoscaled: dict[str, Service | None] = {}
    removed_routes: dict[str, str | None] = {}
    added_routes: dict[str, str | None] = {}
    specs: list[tuple[str, ServiceSpec | None, ServiceSpec | None]] = []
    changed = list(maps.changes(before.services, services))
    for name, old, service in changed:
        if old is not None and old.vip:
            removed_vips[old.vip] = None
        if service is not None and service.vip:
            added_vips[service.vip] = name
        rolling[name] = service if service is not None and service.live_rollout else None
        if _is_autoscaled(service) or _is_autoscaled(old):
            autoscaled[name] = service if _is_autoscaled(service) else None
        removed_routes |= dict.fromkeys(_routes(old))
        added_routes |= dict.fromkeys(_routes(service), name)
        if _live_spec(old) is not _live_spec(service):
            specs.append((name, _live_spec(old), _live_spec(service)))
    return ServiceIndex(
        services=services,
        by_vip=maps.updated(before.by_vip, removed_vips | added_vips),
        rolling=maps.updated(before.rolling, rolling),
        autoscaled=maps.updated(before.autoscaled, autoscaled),
        avoiding=maps.regrouped(before.avoiding, changed, lambda e: e.spec.placement.apart_from),
        by_route=maps.updated(before.by_route, removed_routes | added_routes),
        by_port=maps.regrouped(before.by_port, specs, _node_ports),
        by_peer=maps.regrouped(before.by_peer, specs, lambda spec: spec.export_to),
        by_ranking=maps.regrouped(before.by_ranking, specs, _ranking),
        by_stack_name=maps.regrouped(before.by_stack_name, specs, _stack_names),
        by_tls_host=maps.regrouped(before.by_tls_host, specs, _tls_hosts),
        by_auth=maps.regrouped(before.by_auth, specs, _auth_services),
        by_volume=maps.regrouped(before.by_volume, specs, _volumes),
    )


def _is_autoscaled(service: Service | None) -> bool:
    return service is not None and service.spec.autoscale is not None and service.has_slots


def _live_spec(service: Service | None) -> ServiceSpec | None:
    """Returns the spec, unless the service is being removed and has released what it held."""
    return None if service is None or service.removing else service.spec


def _routes(service: Service | None) -> Iterable[str]:
    spec = _live_spec(service)
    return () if spec is None else (route.address for route in spec.routes)


def _node_ports(spec: ServiceSpec) -> Iterable[str]:
    spans = port_spans.of_service(spec).values()
    return (str(span.first) if span.first == span.last else _RANGES for span in spans)


def _ranking(spec: ServiceSpec) -> Iterable[str]:
    return (spec.placement.ranking,) if spec.placement.ranking else ()


def _stack_names(spec: ServiceSpec) -> Iterable[str]:
    if spec.is_job or not spec.stack:
        return ()
    return (f"{spec.stack}/{name}" for name in stacks.names_of(spec.stack, spec.name, spec.aliases))


def _tls_hosts(spec: ServiceSpec) -> Iterable[str]:
    return (host for route in spec.routes for host in route.tls_hosts)


def _auth_services(spec: ServiceSpec) -> Iterable[str]:
    return (name for route in spec.routes for name in route.auth_services)


def _volumes(spec: ServiceSpec) -> Iterator[str]:
    """Yields the keys in `by_volume`. A name such as `data-1` could also be that of a slot."""
    for mount in containers.all_mounts(spec):
        if mount.per_slot:
            yield f"{mount.source}/slots"
        elif mount.type is MountKind.VOLUME:
            yield mount.source
            source, _, number = mount.source.rpartition("-")
            if number.isdecimal():
                yield f"{source}/numbered"
