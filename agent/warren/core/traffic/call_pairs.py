"""Derives which services may call each other, and whether those calls use mutual TLS.

A pair is a service and one that its `allow_from` names. The result follows from the specs alone, so
it describes the cluster after its rollouts, and a dry run needs no proxy to report it. A service's
calls to itself are not listed.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from enum import Enum

from warren.core.traffic import network_policy
from warren.model.proxies import MtlsMode
from warren.model.services import NetworkMode, Port, Protocol, Service, ServiceSpec
from warren.state import maps
from warren.state.cluster import ClusterState


class Transport(Enum):
    """How a caller reaches a callee's TCP ports. LOCKED_OUT means that the callee is strict, and
    that the caller has no proxy.
    """

    MTLS = "mtls"
    PLAINTEXT = "plaintext"
    LOCKED_OUT = "locked_out"


@dataclass(frozen=True, slots=True, kw_only=True)
class CallPair:
    """A service, and one that it may call."""

    caller: str
    callee: str
    transport: Transport
    is_exempt: bool = False
    """True if a strict callee accepts plaintext, because a rollback removed the caller's proxy."""

    @property
    def lacks_proxy(self) -> bool:
        """True if the callee is strict, and the caller has no proxy."""
        return self.is_exempt or self.transport is Transport.LOCKED_OUT


def all_pairs(state: ClusterState) -> tuple[CallPair, ...]:
    """Returns every pair in the cluster, sorted by callee and caller."""
    return tuple(pair for name in sorted(state.services) for pair in inbound(state, name))


def of_service(state: ClusterState, name: str) -> tuple[CallPair, ...]:
    """Returns the pairs that the service is part of."""
    return (*inbound(state, name), *outbound(state, name))


def inbound(state: ClusterState, name: str) -> tuple[CallPair, ...]:
    """Returns the pairs in which the service is the callee, sorted by caller."""
    callee = _spec(state, name)
    if callee is None:
        return ()
    callers = (_spec(state, each) for each in sorted(_caller_names(callee)))
    return tuple(_pair(state, caller, callee) for caller in callers if caller is not None)


def outbound(state: ClusterState, name: str) -> tuple[CallPair, ...]:
    """Returns the pairs in which the service is the caller, sorted by callee."""
    caller = _spec(state, name)
    if caller is None:
        return ()
    callees = (_spec(state, each) for each in sorted(callee_names(state).get(name, ())))
    return tuple(_pair(state, caller, callee) for callee in callees if callee is not None)


def transport(caller: ServiceSpec, callee: ServiceSpec) -> Transport:
    """Returns how an allowed caller reaches the callee, unless a rollback exempts it."""
    # Tasks in the host network connect from their node's address, which is always admitted.
    if callee.proxy is None or caller.network_mode is NetworkMode.HOST:
        return Transport.PLAINTEXT
    if caller.proxy is None:
        return Transport.LOCKED_OUT if callee.mtls is MtlsMode.STRICT else Transport.PLAINTEXT
    return Transport.MTLS if any(map(is_proxied, callee.ports)) else Transport.PLAINTEXT


def is_proxied(port: Port) -> bool:
    """Returns whether proxies carry the port. UDP stays in the kernel."""
    return port.protocol is Protocol.TCP


def has_proxies(state: ClusterState) -> bool:
    """Returns whether any service has a proxy. It costs time only for the services that changed."""
    known = state.cache.newest(_ProxyCount)
    if known.services is not state.services:
        count = known.count + sum(
            _has_proxy(new) - _has_proxy(old)
            for _, old, new in maps.changes(known.services, state.services)
        )
        known = state.cache.keep(_ProxyCount(state.services, count))
    return known.count > 0


def _has_proxy(service: Service | None) -> bool:
    return service is not None and service.spec.proxy is not None


def _pair(state: ClusterState, caller: ServiceSpec, callee: ServiceSpec) -> CallPair:
    kind = transport(caller, callee)
    is_exempt = kind is Transport.LOCKED_OUT and state.services[caller.name].lost_proxy
    kind = Transport.PLAINTEXT if is_exempt else kind
    return CallPair(caller=caller.name, callee=callee.name, transport=kind, is_exempt=is_exempt)


def _spec(state: ClusterState, name: str) -> ServiceSpec | None:
    service = state.services.get(name)
    return None if service is None or service.removing else service.spec


def _caller_names(spec: ServiceSpec) -> set[str]:
    return set(network_policy.services_in(spec.allow_from)) - {spec.name}


@dataclass(frozen=True, slots=True)
class _ProxyCount:
    """The cached number of services with a proxy."""

    services: Mapping[str, Service] = field(default_factory=dict)
    count: int = 0


@dataclass(frozen=True, slots=True)
class _Callees:
    """The services whose `allow_from` names each service. It is cached, and updated incrementally,
    because a declaration asks for each of its services.
    """

    services: Mapping[str, Service] = field(default_factory=dict)
    by_caller: Mapping[str, frozenset[str]] = field(default_factory=dict)


def callee_names(state: ClusterState) -> Mapping[str, frozenset[str]]:
    """Returns the services whose `allow_from` has each name, whether or not that exists."""
    known = state.cache.newest(_Callees)
    if known.services is state.services:
        return known.by_caller
    toggled: defaultdict[str, set[str]] = defaultdict(set)
    for caller, callee in _changed_entries(known.services, state.services):
        toggled[caller].add(callee)
    changes = {
        caller: (known.by_caller.get(caller, frozenset()) ^ callees) or None
        for caller, callees in toggled.items()
    }
    by_caller = maps.updated(known.by_caller, changes)
    return state.cache.keep(_Callees(state.services, by_caller)).by_caller


def _changed_entries(
    before: Mapping[str, Service], after: Mapping[str, Service]
) -> Iterator[tuple[str, str]]:
    """Yields (caller, callee) for each service name that an `allow_from` gained or lost."""
    for name, *both in maps.changes(before, after):
        old, new = (_caller_names(each.spec) if each is not None else set() for each in both)
        yield from ((caller, name) for caller in old ^ new)
