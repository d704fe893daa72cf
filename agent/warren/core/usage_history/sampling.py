"""Turns two readings of a node's counters into one sample for each key.

Each source is compared only with itself. One that is missing from the earlier reading adds no
rate, so a new task or a restarted agent causes no spike. Every request has one source: the ingress
proxy that received it from a client, or the sidecar proxy of the task that sent it.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field

from warren.model.edges import EdgeRoute
from warren.model.proxy_stats import ProxyStats
from warren.model.services import NetworkMode
from warren.model.tasks import Task
from warren.model.usage_history import HOST_KEY, route_key, service_key, task_key
from warren.model.usages import HostUsage, Usage

MIN_SECONDS = 5.0
"""The shortest time over which a rate is computed. A shorter one would exaggerate bursts."""

Sample = Mapping[str, Mapping[str, float]]
"""The value of each metric, by key."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Source:
    """One reading of counters that start together. Values are keyed by the metric they yield."""

    identity: tuple[str, ...]
    """What distinguishes these counters from all others, including their successors."""
    keys: tuple[str, ...]
    """The keys to whose samples this source adds."""
    counters: Mapping[str, float] = field(default_factory=dict)
    gauges: Mapping[str, float] = field(default_factory=dict)
    resets: bool = False
    """True if the counters restart from zero without a change of identity, as at a reload."""


def between(before: Iterable[Source], after: Iterable[Source], seconds: float) -> Sample:
    """Returns the sample for two readings that are `seconds` apart."""
    earlier = {each.identity: each for each in before} if seconds >= MIN_SECONDS else {}
    sample: defaultdict[str, defaultdict[str, float]] = defaultdict(lambda: defaultdict(float))
    for source in after:
        increases = _increases(earlier.get(source.identity), source)
        rates = {metric: amount / seconds for metric, amount in increases.items()}
        for metric, value in {**source.gauges, **rates}.items():
            for key in source.keys:
                sample[key][metric] += value
    return {key: dict(values) for key, values in sample.items()}


def of_host(usage: HostUsage, interfaces: Mapping[str, tuple[int, int]]) -> Iterator[Source]:
    """Yields the sources of a host. `interfaces` has the bytes received and sent, by name."""
    yield Source(
        identity=("host",),
        keys=(HOST_KEY,),
        counters={"cpus": usage.cpu_seconds},
        gauges={"memory_bytes": usage.memory_bytes},
    )
    for name, (received, sent) in interfaces.items():
        yield Source(
            identity=("interface", name), keys=(HOST_KEY,), counters=_traffic(received, sent)
        )


def of_task(task: Task, container_ids: Iterable[str], usage: Usage) -> Source:
    """Returns the source of a task. `usage` is the sum over the containers."""
    # In the host's network, the task's interfaces carry the traffic of the whole host.
    has_network = task.template.network_mode is not NetworkMode.HOST
    traffic = _traffic(usage.received_bytes, usage.sent_bytes) if has_network else {}
    return Source(
        identity=("task", task.id, *sorted(container_ids)),
        keys=(task_key(task.id), service_key(task.service)),
        counters={"cpus": usage.cpu_seconds, **traffic},
        gauges={"memory_bytes": usage.memory_bytes},
    )


def of_route(route: EdgeRoute, *, requests: int, errors: int) -> Source:
    """Returns the source of a route on an ingress node."""
    services = (service_key(route.service),) if route.service and not route.is_imported else ()
    return Source(
        identity=("route", route.id, route.route.address),
        keys=(HOST_KEY, route_key(route.id), *services),
        counters={"ingress_requests_per_second": requests, "ingress_errors_per_second": errors},
        resets=True,
    )


def of_proxy(task_id: str, stats: ProxyStats) -> Iterator[Source]:
    """Yields the sources of a task's proxy. A call counts for the service that was called."""
    for each in stats.outbound:
        yield Source(
            identity=("proxy", task_id, each.callee, str(each.port)),
            keys=(HOST_KEY, service_key(each.callee)),
            counters={
                "proxy_requests_per_second": each.counts.calls,
                "proxy_errors_per_second": each.counts.failures,
            },
            resets=True,
        )


def _traffic(received: int, sent: int) -> dict[str, float]:
    return {"received_bytes_per_second": received, "sent_bytes_per_second": sent}


def _increases(before: Source | None, after: Source) -> Mapping[str, float]:
    """Returns how much each counter has grown, or nothing if that is unknown."""
    if before is None:
        return {}
    found = {metric: value - before.counters[metric] for metric, value in after.counters.items()}
    if min(found.values(), default=0) >= 0:
        return found
    # What came before the reset is lost, but a gap would hide the errors after each reload.
    return after.counters if after.resets else {}
