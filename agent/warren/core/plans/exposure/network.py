"""Compares who can connect to services: other tasks, clients of published ports, and peers."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import lru_cache
from ipaddress import ip_network
from typing import NamedTuple

from warren.core.base import names
from warren.core.traffic import call_pairs, network_policy
from warren.core.traffic.call_pairs import Transport
from warren.model import port_spans
from warren.model.imports import ImportSpec
from warren.model.proxies import MtlsMode
from warren.model.records import replace
from warren.model.services import NetworkMode, Port, PortMode, ServiceSpec
from warren.state import maps
from warren.state.cluster import ClusterState

ANYWHERE = ("0.0.0.0/0", "::/0")
_Span = tuple[int, int]
"""The first number of a range of ports or addresses, and the number after its last."""
_NETWORK_NAMES = {(0, 2**32): "any IPv4 address", (2**32, 2**32 + 2**128): "any IPv6 address"}
_ALL_TASKS = frozenset({"all services"})


class Exposure(NamedTuple):
    """One way in which access becomes wider."""

    text: str
    objects: tuple[str, ...] = ()
    """The names or route IDs that the text reveals. Empty for nodes and settings."""


def between(
    before: ClusterState, after: ClusterState, changed: Sequence[str]
) -> Iterator[Exposure]:
    """Yields the new connections. `changed` has the services whose spec differs."""
    peers = new_peers(before, after)
    exported = (name for peer in peers for name in after.exported_to(peer))
    for name in sorted({*changed, *exported, *maps.changed_keys(before.imports, after.imports)}):
        old, new = live_spec(before, name), live_spec(after, name)
        found = [*_of_callers(before, after, name), *_of_import(before, after, name)]
        if new is not None:
            found = [*_of_ports(old, new), *found, *_of_exports(old, new, peers)]
        yield from (Exposure(text, (name,)) for text in found)
        if new is not None and old is None:
            yield from _of_new_caller(before, after, name)
        elif new is not None and old is not None and (old.proxy is None) != (new.proxy is None):
            yield from _of_transports(before, after, name)


def live_spec(state: ClusterState, name: str) -> ServiceSpec | None:
    """Returns the spec of a service that exists and is not being removed."""
    service = state.services.get(name)
    return None if service is None or service.removing else service.spec


def new_peers(before: ClusterState, after: ClusterState) -> set[str]:
    """Returns the peerings that the change creates or resumes, which existing exports may name."""
    return {
        name
        for name, old, new in maps.changes(before.peerings, after.peerings)
        if new is not None and not new.spec.paused and (old is None or old.spec.paused)
    }


def wider(old: Collection[str], new: Collection[str]) -> str:
    """Describes the networks in `new` that have an address outside `old`, or returns ""."""
    if set(new) <= set(old):
        return ""
    known = sorted(map(_addresses, old))
    added = {each: text for text in new if not _is_covered(each := _addresses(text), known)}
    if added.keys() >= _NETWORK_NAMES.keys():
        return "any address"
    return names.format_list([_NETWORK_NAMES.get(each, text) for each, text in added.items()])


@lru_cache(maxsize=4096)
def _addresses(network: str) -> _Span:
    """Returns a network's addresses as numbers. Those of IPv6 follow those of IPv4."""
    parsed = ip_network(network, strict=False)
    first = int(parsed.network_address) + (2**32 if parsed.version == 6 else 0)
    return first, first + parsed.num_addresses


def _is_covered(span: _Span, others: Iterable[_Span]) -> bool:
    """Returns whether the others, which are sorted, together include the span."""
    first, end = span
    for start, stop in others:
        first = stop if start <= first < stop else first
    return first >= end


# ------------------------------------------------------------------ other tasks


def _of_callers(before: ClusterState, after: ClusterState, name: str) -> Iterator[str]:
    old, new = _callee(before, name), _callee(after, name)
    if new is None or (old is None and not _receives(new)):
        return
    # A service without ports has no line when it is created, so it gets one with its first port.
    is_first = old is None or (_receives(new) and not _receives(old))
    known = frozenset() if old is None or is_first else _admitted(before, old)
    if known != _ALL_TASKS and (admitted := _admitted(after, new)) != known:
        callers = sorted(network_policy.services_in(admitted - known - {name}))
        networks = wider(*(sorted(e for e in each if "." in e) for each in (known, admitted)))
        for each in (*callers, *([f"tasks in {networks}"] if networks else ())):
            yield f"{name} becomes reachable from {each}"
    if old is not None and _is_strict(old) and not _is_strict(new):
        yield f"{name} no longer requires mutual TLS"


def _callee(state: ClusterState, name: str) -> ServiceSpec | ImportSpec | None:
    """Returns the spec whose `allow_from` applies to the name."""
    return live_spec(state, name) or (state.imports[name].spec if name in state.imports else None)


def _receives(spec: ServiceSpec | ImportSpec) -> bool:
    return isinstance(spec, ImportSpec) or spec.receives


def _is_strict(spec: ServiceSpec | ImportSpec) -> bool:
    return isinstance(spec, ServiceSpec) and spec.mtls is MtlsMode.STRICT and bool(spec.proxy)


def _admitted(state: ClusterState, spec: ServiceSpec | ImportSpec) -> frozenset[str]:
    """Returns the services, and the parts of the task networks, that may connect."""
    callers = frozenset(network_policy.services_in(spec.allow_from))
    if _is_strict(spec):
        return callers
    on_host = isinstance(spec, ServiceSpec) and spec.network_mode is NetworkMode.HOST
    if on_host or not (spec.allow_from or network_policy.is_closed(state)):
        return _ALL_TASKS
    if len(callers) == len(spec.allow_from) or state.cluster is None:
        return callers
    own = state.cluster.spec.task_networks
    networks = [
        inner
        for each in set(spec.allow_from) - callers
        for tasks in own
        for inner, outer in ((each, tasks), (tasks, each))
        if _is_covered(_addresses(inner), (_addresses(outer),))
    ]
    return _ALL_TASKS if networks and not wider(networks, own) else callers.union(networks)


def _of_new_caller(before: ClusterState, after: ClusterState, name: str) -> Iterator[Exposure]:
    """Yields what a new service can reach because `allow_from` already names it."""
    imports = (key for key, each in before.imports.items() if name in each.spec.allow_from)
    for callee in sorted({*call_pairs.callee_names(before).get(name, ()), *imports}):
        if (spec := _callee(after, callee)) is not None and name in _admitted(after, spec):
            yield Exposure(f"{callee} becomes reachable from {name}", (callee,))


def _of_transports(before: ClusterState, after: ClusterState, name: str) -> Iterator[Exposure]:
    """Yields the calls that change because the service gains or loses its proxy."""
    old, new = (
        {(pair.caller, pair.callee): pair.transport for pair in call_pairs.of_service(state, name)}
        for state in (before, after)
    )
    for (caller, callee), transport in new.items():
        was = old.get((caller, callee), transport)
        if was is Transport.LOCKED_OUT and transport is not was:
            yield Exposure(f"{callee} becomes reachable from {caller}", (caller, callee))
        elif was is Transport.MTLS and transport is Transport.PLAINTEXT:
            yield Exposure(f"calls from {caller} to {callee} lose mutual TLS", (caller, callee))


# ------------------------------------------------------------------ published ports


def _of_ports(old: ServiceSpec | None, new: ServiceSpec) -> Iterator[str]:
    known, clients = _clients(old), _clients(new)
    was, ports = _published(old), _published(new)
    if ports == was and clients == known:
        return
    for port in ports:
        span = port_spans.published(port)
        is_new = not _are_covered(port, [each for each in was if _is_as_public(each, port)])
        # A port on one address has only IPv4 clients.
        admitted = [each for each in clients if "." in each] if port.address else clients
        if sources := wider(() if is_new else known, admitted):
            target = f" (target {port.target})" if port.target != port.published else ""
            number = str(span).removesuffix("/tcp")
            yield f"port {number} of {new.name}{target} becomes reachable from {sources}"


def _clients(spec: ServiceSpec | None) -> tuple[str, ...]:
    """Returns the networks that the service's published ports admit."""
    if spec is None or not spec.allow_from or spec.network_mode is NetworkMode.HOST:
        return ANYWHERE
    callers = set(network_policy.services_in(spec.allow_from))
    return tuple(each for each in spec.allow_from if each not in callers)


def _published(spec: ServiceSpec | None) -> list[Port]:
    """Returns the ports that other hosts can reach. Nodes can reach every service anyway."""
    if spec is None:
        return []
    if spec.network_mode is NetworkMode.HOST:
        return [replace(p, published=p.target, mode=PortMode.HOST, address="") for p in spec.ports]
    return [p for p in spec.ports if p.published and not port_spans.is_loopback(p.address)]


def _is_as_public(old: Port, new: Port) -> bool:
    """Returns whether `old` has the same mapping as `new`, on at least the same addresses."""
    return (
        old.published - old.target == new.published - new.target
        and old.address in ("", new.address)
        and old.mode in (PortMode.MESH, new.mode)
    )


def _are_covered(port: Port, others: Sequence[Port]) -> bool:
    """Returns whether each of the port's targets is also a target of one of the others."""
    same = (each for each in others if each.protocol is port.protocol)
    spans = sorted((each.target, each.target + each.count) for each in same)
    return _is_covered((port.target, port.target + port.count), spans)


# ------------------------------------------------------------------ peered clusters


def _of_exports(old: ServiceSpec | None, new: ServiceSpec, peers: set[str]) -> Iterator[str]:
    for peer in new.export_to:
        if old is None or peer in peers or peer not in old.export_to:
            yield f"{new.name} becomes reachable from the peered cluster {peer}"
        elif not old.open_ports and (
            new.open_ports or not all(_are_covered(port, old.ports) for port in new.ports)
        ):
            yield f"more ports of {new.name} become reachable from the peered cluster {peer}"


def _of_import(before: ClusterState, after: ClusterState, name: str) -> Iterator[str]:
    if name not in after.imports:
        return
    old, new = before.imports.get(name), after.imports[name].spec
    remote = new.remote_name
    for peer in new.from_:
        if old is None or peer not in old.spec.from_ or old.spec.remote_name != remote:
            yield f"calls to {name} can now reach {remote} in the peered cluster {peer}"
