"""Builds Prometheus metrics and renders them in the text exposition format.

Pure functions in `manager/metrics.py` and `worker/metrics/node_metrics.py` define the metrics.
Names start with `warren_`, times are in seconds, and sizes are in bytes. docs/monitor/metrics.md
lists them all.

prometheus_client is imported at the first scrape. It loads an HTTP server and client, and a daemon
that is never scraped does not need their memory.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    import prometheus_client

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"


@dataclass(frozen=True, slots=True, kw_only=True)
class Sample:
    """A value with its labels."""

    labels: Mapping[str, str]
    value: float


class Buckets(NamedTuple):
    """The observations of a histogram that have the same labels."""

    labels: Mapping[str, str]
    counts: Sequence[int]
    total: float


class NamedSample(NamedTuple):
    """One line of the exposition format."""

    name: str
    labels: Mapping[str, str]
    value: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Metric:
    """A metric family. The name of a counter does not include `_total`."""

    name: str
    text: str
    kind: str
    samples: tuple[NamedSample, ...]


CollectMetrics = Callable[[frozenset[str]], Awaitable[Iterable[Metric]]]
"""Collects metrics. Its argument names the optional details that the scraper requested."""


class MetricsRegistry:
    """A daemon's metrics: those collected on each scrape, and the process metrics."""

    def __init__(self, measure: CollectMetrics) -> None:
        self._measure = measure

    async def text(self, details: frozenset[str] = frozenset()) -> str:
        """Collects and renders all metrics.

        Rendering takes 10 ms per 1,000 samples, so it runs in a thread.
        """
        measured = tuple(await self._measure(details))
        return await asyncio.to_thread(render, measured, with_process=True)


def render(metrics: Iterable[Metric], *, with_process: bool = False) -> str:
    """Renders the given metrics, and optionally the standard metrics of this process."""
    from prometheus_client import ProcessCollector, generate_latest

    families = [_library_metric(metric) for metric in metrics]
    if with_process:
        families += ProcessCollector(registry=None).collect()
    return generate_latest(_Collected(families)).decode()


@dataclass(frozen=True, slots=True)
class _Collected:
    """Presents metrics as the collector that the library renders."""

    families: "list[prometheus_client.Metric]"

    def collect(self) -> "list[prometheus_client.Metric]":
        return self.families


def _library_metric(metric: Metric) -> "prometheus_client.Metric":
    import prometheus_client

    family = prometheus_client.Metric(metric.name, metric.text, metric.kind)
    for sample in metric.samples:
        family.add_sample(sample.name, dict(sample.labels), sample.value)
    return family


def gauge(name: str, text: str, value: float, **labels: str) -> Metric:
    """Returns a gauge with one sample."""
    return metric_family(name, text, [Sample(labels=labels, value=value)])


def metric_family(
    name: str, text: str, samples: Iterable[Sample], *, kind: str = "gauge"
) -> Metric:
    """Returns a metric of type `kind` with the given samples."""
    full = f"warren_{name}"
    return Metric(
        name=full.removesuffix("_total") if kind == "counter" else full,
        text=text,
        kind=kind,
        samples=tuple(NamedSample(full, each.labels, each.value) for each in samples),
    )


def histogram(
    name: str, text: str, bounds: Sequence[float], counts: Sequence[int], total: float
) -> Metric:
    """Returns a histogram. `counts` has one item per bucket, and a last one for larger values."""
    return histogram_family(name, text, bounds, [Buckets({}, counts, total)])


def histogram_family(
    name: str, text: str, bounds: Sequence[float], series: Iterable[Buckets]
) -> Metric:
    """Returns a histogram with several sets of labels."""
    full, limits = f"warren_{name}", (*map(str, bounds), "+Inf")
    samples: list[NamedSample] = []
    for labels, counts, total in series:
        samples += (
            *(
                NamedSample(f"{full}_bucket", {**labels, "le": limit}, count)
                for limit, count in zip(limits, accumulate(counts), strict=True)
            ),
            NamedSample(f"{full}_count", labels, sum(counts)),
            NamedSample(f"{full}_sum", labels, total),
        )
    return Metric(name=full, text=text, kind="histogram", samples=tuple(samples))


def certificate_expiry(end: datetime | None) -> tuple[Metric, ...]:
    """Returns the expiry metric for the node's certificate, which both daemons export."""
    if end is None:
        return ()
    text = "Expiry time of this node's certificate, in seconds since the Unix epoch."
    return (gauge("node_certificate_expires_timestamp_seconds", text, end.timestamp()),)


def counter(name: str, text: str, value: float) -> Metric:
    """Returns a counter with one sample."""
    return metric_family(name, text, [Sample(labels={}, value=value)], kind="counter")
