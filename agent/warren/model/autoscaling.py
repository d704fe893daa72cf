"""Defines autoscaling: the policy that users write under `autoscale:`, and its status.

The autoscaler is the writer of an autoscaled service's `replicas`. Its last step is stored with the
service. Its measurements exist only in the leader's memory. The logic is in `core/autoscaling/`.
"""

from datetime import datetime, timedelta
from typing import Annotated

from warren.model.constraints import MaxSize, NotEmpty, Pattern, Range
from warren.model.field_docs import FieldDoc
from warren.model.records import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class PrometheusTarget:
    """A Prometheus query for the total load of a service, and the share that one task can take."""

    url: Annotated[
        str,
        Pattern(r"https?://[!-~]+", "a URL such as http://host:9090"),
        FieldDoc("URL of the Prometheus server, which the managers must be able to reach"),
    ]
    query: Annotated[
        str,
        NotEmpty(),
        MaxSize(4096),
        FieldDoc("query that returns one value for the whole service, such as a queue length"),
    ]
    target: Annotated[float, FieldDoc("share of the query's value that each task should handle")]


@dataclass(frozen=True, slots=True, kw_only=True)
class AutoscalePolicy:
    """The bounds and targets of an autoscaled service. Written by users only."""

    min: Annotated[int, Range(1, 10_000), FieldDoc("lowest number of replicas")] = 1
    max: Annotated[int, Range(1, 10_000), FieldDoc("highest number of replicas; required")]
    cpu_percent: Annotated[
        int,
        Range(0, 10_000),
        FieldDoc(
            "target CPU usage of each task, as a percentage of its reservation, or of its limit "
            "if it has no reservation; 0 means no target"
        ),
    ] = 0
    memory_percent: Annotated[
        int,
        Range(0, 10_000),
        FieldDoc(
            "target memory usage of each task, as a percentage of its reservation, or of its "
            "limit if it has no reservation; 0 means no target"
        ),
    ] = 0
    requests_per_second: Annotated[
        float,
        Range(0, 1_000_000),
        FieldDoc("target rate of requests through the ingress for each task; 0 means no target"),
    ] = 0.0
    prometheus: Annotated[
        PrometheusTarget | None, FieldDoc("target for the value of a Prometheus query")
    ] = None
    tolerance: Annotated[
        float,
        Range(0, 0.5),
        FieldDoc("fraction by which a metric may differ from its target without causing a step"),
    ] = 0.1
    scale_up_window: Annotated[
        timedelta, FieldDoc("how long the load must stay high before tasks are added")
    ] = timedelta(seconds=4)
    scale_down_window: Annotated[
        timedelta, FieldDoc("how long the load must stay low before tasks are removed")
    ] = timedelta(minutes=5)

    def bounded(self, replicas: int) -> int:
        """Returns the count between `min` and `max` that is closest to `replicas`."""
        return max(self.min, min(self.max, replicas))


@dataclass(frozen=True, slots=True, kw_only=True)
class ScalingStep:
    """A change of the replica count by the autoscaler."""

    at: datetime
    from_replicas: int
    to_replicas: int
    reason: str


@dataclass(frozen=True, slots=True, kw_only=True)
class AutoscaleMetric:
    """The latest value of one metric, in the unit of its target."""

    name: str
    """The key of the target in the policy, such as `cpu_percent`."""
    target: float
    value: float | None = None
    """The total load divided by the replica count, or None if nothing could be measured."""
    problem: str = ""
    """The reason why the value is missing or incomplete."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AutoscaleStatus:
    """The result of the leader's latest evaluation of a service. It is never stored."""

    metrics: tuple[AutoscaleMetric, ...] = ()
    recommended: int = 0
    """The replica count that the metrics call for, before the stabilization windows apply."""
    message: str = ""
    """The one-line reason for the current replica count."""


@dataclass(frozen=True, slots=True, kw_only=True)
class QueryResult:
    """The result of a Prometheus query: one value for each series, or the reason for a failure."""

    values: tuple[float, ...] = ()
    problem: str = ""
