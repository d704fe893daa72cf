"""Computes whom the proxies of a service may call, and who may call them.

A proxy knows only its callees: its own service and those whose `allow_from` names it, if they have
TCP ports and a proxy. A callee counts from when its spec has a proxy until its last proxied
endpoint is gone, so turning the proxy on or off never strands a connection to a caller's proxy.

The worker updates the index at each assignment. That examines only the services that changed.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from warren.core.traffic.network_policy import services_in
from warren.model import failover
from warren.model.assignments import ServiceTraffic
from warren.model.proxies import MtlsMode, TrafficPolicy
from warren.model.proxy_plans import ANY_CALLER, Callee, ProxyPlan
from warren.model.services import Affinity, Port, Protocol
from warren.state import maps


@dataclass(frozen=True, slots=True, kw_only=True)
class CalleeIndex:
    """The callees of every service, as of `services`."""

    services: Mapping[str, ServiceTraffic] = field(default_factory=dict)
    by_caller: Mapping[str, Mapping[str, Callee]] = field(default_factory=dict)


def update_index(before: CalleeIndex, services: Mapping[str, ServiceTraffic]) -> CalleeIndex:
    """Returns the index for a new set of services. Unchanged callees keep their objects."""
    changed: dict[str, dict[str, Callee]] = {}
    for name, old, new in maps.changes(before.services, services):
        old_callers, new_callers = proxied_callers(old), proxied_callers(new)
        for caller in (old_callers | new_callers).difference(changed):
            changed[caller] = dict(before.by_caller.get(caller, {}))
        for caller in old_callers - new_callers:
            del changed[caller][name]
        if new is not None and new_callers:
            callee = _callee(new)
            for caller in new_callers:
                changed[caller][name] = callee
    if not changed:
        return CalleeIndex(services=services, by_caller=before.by_caller)
    by_caller = {**before.by_caller, **changed}
    for caller, callees in changed.items():
        if not callees:
            del by_caller[caller]
    return CalleeIndex(services=services, by_caller=by_caller)


def for_service(index: CalleeIndex, service: str, *, closed: bool) -> ProxyPlan:
    """Returns the plan for the service's tasks. `closed` is the cluster's default access."""
    callees = tuple(callee for _, callee in sorted(index.by_caller.get(service, {}).items()))
    own = index.services.get(service)
    if own is None:
        return ProxyPlan(service=service, callees=callees)
    # A rollback can remove `allow_from` while the tasks still have proxies and callers use them.
    is_open = not own.allow_from and not closed
    return ProxyPlan(
        service=service,
        ports=_tcp_ports(own),
        callers=frozenset((ANY_CALLER,)) if is_open else _callers(own),
        policy=own.traffic_policy or TrafficPolicy(),
        callees=callees,
        is_strict=own.mtls is MtlsMode.STRICT,
    )


def proxied_callers(traffic: ServiceTraffic | None) -> frozenset[str]:
    """Returns the services whose proxies have this service as a callee."""
    if traffic is None or not traffic.vip:
        return frozenset()
    if not traffic.proxied and not any(each.proxied for each in traffic.endpoints):
        return frozenset()
    has_tcp = any(port.protocol is Protocol.TCP for port in traffic.ports)
    return _callers(traffic) if has_tcp else frozenset()


def _callers(traffic: ServiceTraffic) -> frozenset[str]:
    return frozenset((traffic.name, *services_in(traffic.allow_from)))


def _callee(traffic: ServiceTraffic) -> Callee:
    standby = traffic.imported.standby if traffic.imported is not None else ()
    return Callee(
        name=traffic.name,
        vip=traffic.vip,
        ports=tuple(part for port in _tcp_ports(traffic) for part in failover.split(traffic, port)),
        endpoints=traffic.endpoints,
        imported=traffic.imported,
        draining=frozenset((*(each.address for each in traffic.draining), *standby)),
        by_source=traffic.affinity is Affinity.SOURCE,
        pinned_networks=traffic.pin.networks if traffic.pin is not None else (),
        members=_members(traffic),
        policy=traffic.traffic_policy or TrafficPolicy(),
    )


def _members(traffic: ServiceTraffic) -> tuple[str, ...] | None:
    """Other services are left out, because each change of the result runs nft in all callers."""
    if traffic.mtls is not MtlsMode.STRICT or not traffic.holders:
        return None
    tasks = (*traffic.endpoints, *traffic.draining, *traffic.starting)
    return tuple(sorted({each.address for each in tasks if each.proxied}))


def _tcp_ports(traffic: ServiceTraffic) -> tuple[Port, ...]:
    """Returns each TCP port once. Single ports come first, so that they win over a range."""
    found = {
        (port.target, port.target_end): Port(
            target=port.target, target_end=port.target_end, app_protocol=port.app_protocol
        )
        for port in (*traffic.ports, *traffic.scoped_ports)
        if port.protocol is Protocol.TCP
    }
    ranges = [port for port in found.values() if port.target_end]
    singles = [port for port in found.values() if not port.target_end and not _covers(ranges, port)]
    return tuple(sorted((*singles, *ranges), key=lambda port: (port.count, port.target)))


def _covers(ranges: Iterable[Port], port: Port) -> bool:
    return any(
        each.target <= port.target <= each.target_end and each.app_protocol is port.app_protocol
        for each in ranges
    )
