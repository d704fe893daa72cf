"""Builds Prometheus metrics and renders them in the text exposition format.

Pure functions in `manager/metrics.py` and `worker/metrics/node_metrics.py` define the metrics.
Names start with `warren_`, times are in seconds, and sizes are in bytes. docs/metrics.md lists them
all.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from itertools import accumulate

from prometheus_client import CollectorRegistry, ProcessCollector
from prometheus_client.core import HistogramMetricFamily, Metric
from prometheus_client.exposition import CONTENT_TYPE_PLAIN_0_0_4 as CONTENT_TYPE
from prometheus_client.exposition import generate_latest
from prometheus_client.registry import Collector

__all__ = ["CONTENT_TYPE", "Metric"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Sample:
    """A value with its labels."""

    labels: Mapping[str, str]
    value: float


CollectMetrics = Callable[[frozenset[str]], Awaitable[Iterable[Metric]]]
"""Collects metrics. Its argument names the optional details that the scraper requested."""


class MetricsRegistry:
    """A daemon's metrics: those collected on each scrape, and the process metrics."""

    def __init__(self, measure: CollectMetrics) -> None:
        self._measure = measure
        self._registry = CollectorRegistry()
        ProcessCollector(registry=self._registry)

    async def text(self, details: frozenset[str] = frozenset()) -> str:
        """Collects and renders all metrics.

        Rendering takes 10 ms per 1,000 samples, so it runs in a thread.
        """
        measured = await self._measure(details)
        return await asyncio.to_thread(
            _render_collector, _CombinedCollector(measured, self._registry)
        )


class _CombinedCollector(Collector):
    """Combines the metrics of one scrape with those of a registry."""

    def __init__(self, measured: Iterable[Metric], registry: Collector) -> None:
        self._measured = tuple(measured)
        self._registry = registry

    def collect(self) -> Iterator[Metric]:
        yield from self._measured
        yield from self._registry.collect()


def render(metrics: Iterable[Metric]) -> str:
    """Renders only the given metrics, without process metrics."""
    return _render_collector(_CombinedCollector(metrics, CollectorRegistry()))


def _render_collector(collector: Collector) -> str:
    return generate_latest(collector).decode()


def gauge(name: str, text: str, value: float, **labels: str) -> Metric:
    """Returns a gauge with one sample."""
    return metric_family(name, text, [Sample(labels=labels, value=value)])


def metric_family(
    name: str, text: str, samples: Iterable[Sample], *, kind: str = "gauge"
) -> Metric:
    """Returns a metric of type `kind` with the given samples."""
    full = f"warren_{name}"
    metric = Metric(full.removesuffix("_total") if kind == "counter" else full, text, kind)
    for sample in samples:
        metric.add_sample(full, dict(sample.labels), sample.value)
    return metric


def histogram(
    name: str, text: str, bounds: Sequence[float], counts: Sequence[int], total: float
) -> Metric:
    """Returns a histogram. `counts` has one item per bucket, and a last one for larger values."""
    buckets = list(zip((*map(str, bounds), "+Inf"), accumulate(counts), strict=True))
    return HistogramMetricFamily(f"warren_{name}", text, buckets=buckets, sum_value=total)


def certificate_expiry(end: datetime | None) -> tuple[Metric, ...]:
    """Returns the expiry metric for the node's certificate, which both daemons export."""
    if end is None:
        return ()
    text = "Expiry time of this node's certificate, in seconds since the Unix epoch."
    return (gauge("node_certificate_expires_timestamp_seconds", text, end.timestamp()),)


def counter(name: str, text: str, value: float) -> Metric:
    """Returns a counter with one sample."""
    return metric_family(name, text, [Sample(labels={}, value=value)], kind="counter")
