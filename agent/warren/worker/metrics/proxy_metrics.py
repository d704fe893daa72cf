"""Builds the service mesh's metrics from the counters of proxies. This module does no I/O.

The labels come from the specs alone, so nothing that an application sends can add a series.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from warren.model.proxy_stats import LATENCY_BOUNDS_MS, OutboundStats, ProxyStats
from warren.model.tasks import Task, TaskState
from warren.telemetry.exposition import Buckets, Metric, Sample, histogram_family, metric_family

_Labels = Mapping[str, str]
_COUNTER, _GAUGE = "counter", "gauge"
_OUTBOUND_METRICS: tuple[tuple[str, str, str, Callable[[OutboundStats], int]], ...] = (
    (
        "calls_total",
        _COUNTER,
        "HTTP requests or TCP connections from a task to a callee, without retries.",
        lambda stats: stats.counts.calls,
    ),
    (
        "call_failures_total",
        _COUNTER,
        "Calls that ended with a 5xx status or could not connect, after any retries.",
        lambda stats: stats.counts.failures,
    ),
    (
        "call_retries_total",
        _COUNTER,
        "Retries that a task's proxy sent to a callee.",
        lambda stats: stats.counts.retries,
    ),
    (
        "active_calls",
        _GAUGE,
        "Open requests or TCP connections from a task to a callee.",
        lambda stats: stats.active,
    ),
    (
        "mtls_endpoints",
        _GAUGE,
        "Tasks of a callee that a task's proxy calls with mutual TLS.",
        lambda stats: stats.mtls_endpoints,
    ),
    (
        "plaintext_endpoints",
        _GAUGE,
        "Tasks of a callee that a task's proxy calls in plaintext.",
        lambda stats: stats.plaintext_endpoints,
    ),
    (
        "ejected_endpoints",
        _GAUGE,
        "Tasks of a callee that the circuit breaker of a task's proxy has ejected.",
        lambda stats: len(stats.ejected),
    ),
)


def of_proxies(stats: Mapping[str, ProxyStats], tasks: Iterable[Task]) -> tuple[Metric, ...]:
    """Returns the metrics of the running tasks that have a proxy. `stats` is keyed by task ID.

    `tasks` must have their local status. If a task and its replacement have the same name, the
    newer one is used.
    """
    running = [
        task
        for task in tasks
        if task.template.proxy is not None and task.status.state is TaskState.RUNNING
    ]
    if not running:
        return ()
    newest = {task.name: task for task in sorted(running, key=lambda t: (t.name, t.created_at))}
    proxies = [
        ({"service": task.service, "task": name}, stats.get(task.id))
        for name, task in newest.items()
    ]
    return (
        metric_family(
            "proxy_up",
            "1 if the proxy of a running task responded to this scrape.",
            [Sample(labels=labels, value=int(found is not None)) for labels, found in proxies],
        ),
        metric_family(
            "proxy_refused_total",
            "Inbound calls that a task's proxy refused in the TLS handshake or by allow_from.",
            [Sample(labels=labels, value=found.refused) for labels, found in proxies if found],
            kind=_COUNTER,
        ),
        metric_family(
            "proxy_overflows_total",
            "Connections that a task's proxy rejected because it was at its connection limit.",
            [Sample(labels=labels, value=found.overflows) for labels, found in proxies if found],
            kind=_COUNTER,
        ),
        *_of_outbound(
            [
                ({**labels, "callee": each.callee, "port": str(each.port)}, each)
                for labels, found in proxies
                if found is not None
                for each in found.outbound
            ]
        ),
    )


def _of_outbound(outbound: Sequence[tuple[_Labels, OutboundStats]]) -> Iterator[Metric]:
    for name, kind, text, value in _OUTBOUND_METRICS:
        samples = [Sample(labels=labels, value=value(stats)) for labels, stats in outbound]
        yield metric_family(f"proxy_{name}", text, samples, kind=kind)
    yield histogram_family(
        "proxy_request_duration_seconds",
        "Time until a task gets the response headers from a callee, including retries.",
        [bound / 1000 for bound in LATENCY_BOUNDS_MS],
        [
            Buckets(labels, stats.counts.latency_buckets, stats.counts.latency_sum_ms / 1000)
            for labels, stats in outbound
            if stats.counts.latency_buckets
        ],
    )
