"""Builds the service graph from the cluster state and the measurements of the nodes.

Every port of a pair that `allow_from` permits is listed, whether or not a proxy measures it. A pair
without a measurement has no numbers and says why, because zero would claim that nobody calls.
Unlike `call_pairs.py`, this module describes the tasks that run now, and not the specs.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import NamedTuple

from warren.core.traffic import call_counts, call_pairs
from warren.core.traffic.call_pairs import CallPair, Transport
from warren.model.proxy_stats import CallCounts
from warren.model.service_graph import NodeCalls, PairCalls, PairSecurity, PairStats, PairView
from warren.model.services import Port, Protocol, Service, ServiceSpec
from warren.model.tasks import Task, TaskState
from warren.state.cluster import ClusterState

MAX_NAMED_TASKS = 5
"""The number of tasks that a problem names before it only counts them."""


def proxied_tasks(state: ClusterState, services: Collection[str]) -> tuple[Task, ...]:
    """Returns the placed tasks whose proxies count the calls from and to the services.

    No services means all of them. Raises NotFound for an unknown service.
    """
    for name in sorted(services):
        state.require_service(name)
    callers = {pair.caller for name in services for pair in call_pairs.inbound(state, name)}
    tasks: Iterable[Task] = state.tasks.values()
    if services:
        tasks = (task for name in sorted({*services, *callers}) for task in state.tasks_of(name))
    return tuple(
        task
        for task in tasks
        if task.template.proxy is not None and task.node_id and not task.status.state.terminal
    )


def pairs(
    state: ClusterState, services: Collection[str], measured: Iterable[NodeCalls]
) -> Iterator[PairView]:
    """Yields the pairs from and to the services, or all pairs, sorted by caller, callee and port.

    A service's calls to itself, and the later ports of a range, are listed once they are used.
    """
    calls = call_counts.by_pair(pair for node in measured for pair in node.pairs)
    ports = {
        (pair.caller, pair.callee, port.target, port.protocol.value): port
        for pair in _declared(state, services)
        for port in state.services[pair.callee].spec.ports or (_NO_PORT,)
    }
    for (caller, callee, number), group in calls.items():
        selected = not services or caller in services or callee in services
        exists = caller in state.services and callee in state.services
        if selected and exists and any(each.total.calls for each in group):
            port = _tcp_port(state.services[callee].spec.ports, number)
            ports[caller, callee, number, Protocol.TCP.value] = port
    summary = cache(lambda name: _summarize(state, name))
    for (caller, callee, number, _), port in sorted(ports.items()):
        group = calls.get((caller, callee, number), ()) if port.protocol is Protocol.TCP else ()
        found = call_counts.merge(group) if group else None
        ends = summary(caller), summary(callee)
        locked_out = _is_locked_out(state.services[caller], state.services[callee].spec, port)
        yield PairView(
            caller=caller,
            callee=callee,
            port=number,
            protocol=_protocol(port),
            security=_security(*ends, port, found, locked_out=locked_out),
            stats=_stats(found, ends[1]) if found is not None else None,
            message=_message(*ends, port, found),
        )


def problems(
    state: ClusterState, asked: Iterable[Task], measured: Mapping[str, NodeCalls]
) -> Iterator[str]:
    """Yields the proxies that did not respond, and the services that refused calls.

    `asked` has the tasks at the start of the window, and `measured` the responses by node ID.
    """
    read = {task_id for node in measured.values() for task_id in node.task_ids}
    silent = sorted(
        task.name
        for task in asked
        if task.node_id in measured and task.id not in read
        if _is_running(task) and _is_running(state.tasks.get(task.id))
    )
    if silent:
        more = len(silent) - MAX_NAMED_TASKS
        names = ", ".join(silent[:MAX_NAMED_TASKS]) + (f" and {more:,} more" if more > 0 else "")
        yield f"{names}: the proxy did not respond"
    refused: Counter[str] = Counter()
    for node in measured.values():
        refused.update(node.refused)
    for service, count in sorted(refused.items()):
        calls = "1 call" if count == 1 else f"{count:,} calls"
        yield f"{service}: refused {calls} without a valid certificate of a service in allow_from"


_NO_PORT = Port(target=0)
"""Stands for the ports of a callee that declares none."""


class _Tasks(NamedTuple):
    """The running tasks of a service."""

    service: str
    running: int
    proxied: frozenset[bool]
    """Whether they have a proxy. Without running tasks, it is taken from the spec."""
    names: Mapping[str, str]
    """The names of the tasks by address."""


def _summarize(state: ClusterState, service: str) -> _Tasks:
    running = [task for task in state.tasks_of(service) if _is_running(task)]
    templates = [task.template for task in running] or [state.services[service].spec]
    proxied = frozenset(template.proxy is not None for template in templates)
    return _Tasks(service, len(running), proxied, {t.status.address: t.name for t in running})


def _is_running(task: Task | None) -> bool:
    return task is not None and task.status.state is TaskState.RUNNING


def _declared(state: ClusterState, services: Collection[str]) -> Iterator[CallPair]:
    if not services:
        yield from call_pairs.all_pairs(state)
    for name in services:
        yield from (*call_pairs.inbound(state, name), *call_pairs.outbound(state, name))


def _tcp_port(ports: Sequence[Port], number: int) -> Port:
    """Returns the port or range that has the number. A proxy may still know a removed one."""
    tcp = (port for port in ports if port.protocol is Protocol.TCP)
    return next((p for p in tcp if 0 <= number - p.target < p.count), Port(target=number))


def _protocol(port: Port) -> str:
    if port is _NO_PORT:
        return ""
    return port.app_protocol.value if port.protocol is Protocol.TCP else port.protocol.value


def _is_locked_out(caller: Service, callee: ServiceSpec, port: Port) -> bool:
    """Returns whether strict mode keeps the caller from the port. Only TCP can use its proxy."""
    spec = caller.spec if port.protocol is Protocol.TCP else replace(caller.spec, proxy=None)
    return not caller.lost_proxy and call_pairs.transport(spec, callee) is Transport.LOCKED_OUT


def _security(
    caller: _Tasks, callee: _Tasks, port: Port, calls: PairCalls | None, *, locked_out: bool
) -> PairSecurity:
    """Returns the weaker of what the running tasks allow and what the proxies report."""
    if locked_out and calls is None and any(callee.proxied):
        return PairSecurity.BLOCKED
    is_tcp = port is not _NO_PORT and port.protocol is Protocol.TCP
    if not (is_tcp and any(caller.proxied) and any(callee.proxied)):
        return PairSecurity.PLAINTEXT
    if calls is not None and calls.plaintext_endpoints:
        return PairSecurity.PARTIAL if calls.mtls_endpoints else PairSecurity.PLAINTEXT
    return PairSecurity.MTLS if all(caller.proxied | callee.proxied) else PairSecurity.PARTIAL


def _message(caller: _Tasks, callee: _Tasks, port: Port, calls: PairCalls | None) -> str:
    if calls is not None:
        if calls.recent is None:
            return "the counters have just restarted"
        if calls.proxies < caller.running:
            return f"measured at {calls.proxies} of {caller.running} tasks of {caller.service}"
        return ""
    if lacking := [each.service for each in (caller, callee) if not any(each.proxied)]:
        reason = f"{lacking[0]} has no proxy" if len(lacking) == 1 else "neither has a proxy"
    elif port is _NO_PORT:
        reason = f"{callee.service} declares no ports"
    elif port.protocol is not Protocol.TCP:
        reason = "UDP does not pass through proxies"
    elif not caller.running:
        reason = f"{caller.service} has no running tasks"
    else:
        reason = f"no proxy of {caller.service} reported it"
    return f"not measured: {reason}"


def _stats(calls: PairCalls, callee: _Tasks) -> PairStats:
    known, recent = calls.recent is not None, calls.recent or CallCounts()
    return PairStats(
        reporting_tasks=calls.proxies,
        calls_per_second=calls.calls_per_second if known else None,
        retries_per_second=calls.retries_per_second if known else None,
        success_percent=call_counts.success_percent(recent),
        p50_ms=call_counts.percentile_ms(recent.latency_buckets, 50),
        p95_ms=call_counts.percentile_ms(recent.latency_buckets, 95),
        p99_ms=call_counts.percentile_ms(recent.latency_buckets, 99),
        active=calls.active,
        total_calls=calls.total.calls,
        total_failures=calls.total.failures,
        total_retries=calls.total.retries,
        ejected=tuple(sorted(callee.names.get(address, address) for address in calls.ejected)),
    )
