"""Judges and describes what a change does to the calls between services.

The rules here involve a caller and a callee, so they look at the state after a whole change: a
declaration may make a service strict before it gives the callers their proxies. Only what a change
makes worse is refused. A rollback is exempt, and locks nobody out. What it leaves behind
becomes a warning in the status of the services.
A cluster without proxies gets no output.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from datetime import datetime
from ipaddress import IPv4Network

from warren.core.specs import service_mesh_specs
from warren.core.traffic import call_pairs, network_policy, port_lists
from warren.core.traffic.call_pairs import CallPair, Transport
from warren.model.errors import FailedPrecondition
from warren.model.proxies import CALLER_HEADER, OUTBOUND_PORTS, MtlsMode
from warren.model.records import replace
from warren.model.services import NetworkMode, Service, ServiceSpec, same_template
from warren.state import maps
from warren.state.cluster import ClusterState

PAIR_LINES_MAX = 200
_LABELS = {
    Transport.LOCKED_OUT: "locked out",
    Transport.PLAINTEXT: "plaintext",
    Transport.MTLS: "mTLS",
}
"""The label of each kind of pair, in the order of a plan."""

# ------------------------------------------------------------------ refusals


def check_service(
    state: ClusterState, spec: ServiceSpec, now: datetime, *, foresee: bool
) -> tuple[str, ...]:
    """Runs `check` for the change of a single service.

    With `foresee`, returns the refusals as warnings, because an earlier task of the playbook may
    give a caller its proxy.
    """
    name = spec.name
    if spec.proxy is None and not call_pairs.has_proxies(state):
        return ()
    call_pairs.outbound(state, name)  # The fork then starts with the index of this state.
    service = Service(spec=spec, version=0, revision=0, created_at=now, updated_at=now)
    after = replace(state, services=maps.put(state.services, name, service)).fork()
    if not foresee:
        check(state, after, (name,))
        return ()
    note = "a real run fails unless an earlier task resolves this"
    return tuple(f"{each} ({note})" for each in _refusals(state, after, (name,)))


def check(before: ClusterState, after: ClusterState, names: Collection[str]) -> None:
    """Raises FailedPrecondition if the changes to the named services lock a caller out, or give a
    proxy more ports to call than it has listeners.
    """
    if call_pairs.has_proxies(after) and (found := list(_refusals(before, after, names))):
        raise FailedPrecondition("; ".join(found))


def _refusals(before: ClusterState, after: ClusterState, names: Collection[str]) -> Iterator[str]:
    pairs = {pair for name in names for pair in call_pairs.of_service(after, name)}
    callers: defaultdict[str, list[str]] = defaultdict(list)
    callees: defaultdict[str, list[str]] = defaultdict(list)
    for pair in sorted(pairs, key=lambda pair: (pair.callee, pair.caller)):
        if not pair.lacks_proxy:
            continue
        if not _requires_proxy(before, pair):
            callers[pair.callee].append(pair.caller)
        elif not _stays_without_proxy(before, after, pair):
            callees[pair.caller].append(pair.callee)
    for callee, locked in callers.items():
        yield (
            f"{callee}.mtls: strict would lock out {_listed(locked)}: set proxy: true on each "
            "caller, or remove it from allow_from"
        )
    for caller, strict in callees.items():
        yield f"{caller}.proxy: is required to call {_listed(strict)} (mtls: strict)"
    proxies = {*names, *(pair.caller for pair in pairs if pair.transport is Transport.MTLS)}
    for name in sorted(proxies):
        count = _called_ports(after, name)
        if count > len(OUTBOUND_PORTS) and count > _called_ports(before, name):
            yield (
                f"{name}.proxy: would call {count} ports of services with a proxy, but the limit "
                f"is {len(OUTBOUND_PORTS)}"
            )


def _requires_proxy(state: ClusterState, pair: CallPair) -> bool:
    callee = state.services.get(pair.callee)
    if callee is None or callee.spec.proxy is None:
        return False
    return callee.spec.mtls is MtlsMode.STRICT and pair.caller in callee.spec.allow_from


def _stays_without_proxy(before: ClusterState, after: ClusterState, pair: CallPair) -> bool:
    """Returns whether the caller keeps the revision that a rollback has left it with."""
    caller = before.services.get(pair.caller)
    if caller is None or caller.spec.proxy is not None:
        return False
    is_unchanged = same_template(caller.spec, after.services[pair.caller].spec)
    lacked = call_pairs.transport(caller.spec, before.services[pair.callee].spec)
    return lacked is Transport.LOCKED_OUT and (is_unchanged or not caller.lost_proxy)


def _called_ports(state: ClusterState, name: str) -> int:
    """Returns the number of listeners that the service's proxy needs, including for itself."""
    service = state.services.get(name)
    if service is None or service.spec.proxy is None:
        return 0
    pairs = call_pairs.outbound(state, name)
    callees = (name, *(each.callee for each in pairs if each.transport is Transport.MTLS))
    return sum(_listeners(state.services[each]) for each in callees)


def _listeners(callee: Service) -> int:
    """Returns the number of listeners for calls to a service. A range usually needs only one."""
    ports, _ = port_lists.for_service(callee)
    return len({port.target for port in ports if call_pairs.is_proxied(port)})


# ------------------------------------------------------------------ plans and warnings


def lines(state: ClusterState, name: str) -> tuple[str, ...]:
    """Returns a line for each pair that the service is part of, the problematic ones first."""
    pairs = call_pairs.of_service(state, name)
    found = [
        f"{label:<10}  {pair.caller} -> {pair.callee}{_reason(state, pair)}"
        for transport, label in _LABELS.items()
        for pair in pairs
        if pair.transport is transport
    ]
    if len(found) > PAIR_LINES_MAX:
        return (*found[:PAIR_LINES_MAX], f"and {len(found) - PAIR_LINES_MAX} more pairs")
    return tuple(found)


def warnings(state: ClusterState, name: str, before: ServiceSpec | None) -> tuple[str, ...]:
    """Returns the warnings for a change that led to `state`. Each starts with the service name."""
    spec = state.services[name].spec
    if spec.proxy is None:
        return ()
    found = list(service_mesh_specs.warnings(spec))
    networks = _task_networks_in(state, spec)
    if spec.mtls is MtlsMode.STRICT and (before is None or before.mtls is not spec.mtls):
        found += (
            f"with mtls: strict, {each} in allow_from admits no other service: list callers by name"
            for each in networks
        )
    if forgers := list(_forgers(state, spec, networks)):
        found.append(f"{CALLER_HEADER} can be forged by {_listed(forgers)}, bypassing the proxy")
    return tuple(f"{name}: {each}" for each in found)


def status_warnings(state: ClusterState, spec: ServiceSpec) -> Iterator[str]:
    """Yields what an apply would have been refused for, which only a rollback can leave behind."""
    if spec.has_identity or spec.traffic_policy is not None or spec.mtls is MtlsMode.STRICT:
        for problem in service_mesh_specs.problems(spec, state):
            yield str(problem).removeprefix(f"{spec.name}.")
    if spec.proxy is None and call_pairs.has_proxies(state):
        pairs = call_pairs.outbound(state, spec.name)
        if strict := [each.callee for each in pairs if each.transport is Transport.LOCKED_OUT]:
            yield f"is locked out of {_listed(strict)} (mtls: strict): set proxy: true"
        if exempt := [each.callee for each in pairs if each.is_exempt]:
            yield (
                f"calls {_listed(exempt)} (mtls: strict) in plaintext since a rollback: set "
                "proxy: true"
            )
    elif spec.mtls is MtlsMode.STRICT:
        pairs = call_pairs.inbound(state, spec.name)
        if locked := [each.caller for each in pairs if each.transport is Transport.LOCKED_OUT]:
            yield f"mtls: strict locks out {_listed(locked)}: set proxy: true on each caller"
        if exempt := [each.caller for each in pairs if each.is_exempt]:
            yield (
                f"mtls: strict does not apply to {_listed(exempt)} since a rollback: set proxy: "
                "true on each caller"
            )


def of_rollback(
    before: ClusterState, after: ClusterState, name: str
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Returns the plan lines and the warnings of a rollback that adds or removes the proxy."""
    was, spec = before.services[name].spec, after.services[name].spec
    if (was.proxy is None) == (spec.proxy is None):
        return (), ()
    return lines(after, name), tuple(status_warnings(after, spec))


def _reason(state: ClusterState, pair: CallPair) -> str:
    if pair.transport is Transport.MTLS:
        return ""
    caller, callee = (state.services[each].spec for each in (pair.caller, pair.callee))
    if caller.network_mode is NetworkMode.HOST:
        return f" ({caller.name} uses the host network)"
    lacking = [each.name for each in (caller, callee) if each.proxy is None]
    if lacking:
        return f" (no proxy in {_listed(lacking)})"
    return f" ({callee.name} has no TCP port)"


def _forgers(state: ClusterState, spec: ServiceSpec, networks: Iterable[str]) -> Iterator[str]:
    """Yields the clients whose requests reach an HTTP port without passing the proxy."""
    ports = {port.target for port in service_mesh_specs.http_ports(spec)}
    if not ports:
        return
    pairs = call_pairs.inbound(state, spec.name)
    yield from (each.caller for each in pairs if each.transport is Transport.PLAINTEXT)
    if spec.mtls is not MtlsMode.STRICT:
        yield from (f"tasks in {each}" for each in networks)
    for port in spec.ports:
        if port.published and port.target in ports and call_pairs.is_proxied(port):
            yield f"clients of the published port {port.published}"
    yield from (f"the peer cluster {each}" for each in spec.export_to)


def _task_networks_in(state: ClusterState, spec: ServiceSpec) -> list[str]:
    """Returns the networks in `allow_from` that contain addresses of tasks."""
    assert state.cluster is not None, "a service exists only in a cluster"
    settings = state.cluster.spec
    own = [IPv4Network(each) for each in (settings.task_network, *settings.extra_task_networks)]
    allowed = network_policy.networks_in(spec.allow_from)
    return [str(each) for each in allowed if any(map(each.overlaps, own))]


def _listed(names: list[str]) -> str:
    return names[0] if len(names) == 1 else f"{', '.join(names[:-1])} and {names[-1]}"
