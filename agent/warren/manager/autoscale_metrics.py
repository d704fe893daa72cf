"""Builds the metrics of autoscaled services. Only the leader has their current values."""

from collections.abc import Iterable, Mapping

from warren.model.autoscaling import AutoscaleStatus
from warren.state.cluster import ClusterState
from warren.telemetry.exposition import Metric, Sample, metric_family


def of_services(state: ClusterState, statuses: Mapping[str, AutoscaleStatus]) -> tuple[Metric, ...]:
    """Returns the bounds of each autoscaled service, and the results of its last evaluation."""
    services = sorted(state.autoscaled().items())
    policies = [(name, each.spec.autoscale) for name, each in services if each.spec.autoscale]
    values = [
        ({"service": name, "metric": metric.name}, metric)
        for name, status in sorted(statuses.items())
        for metric in status.metrics
    ]
    return (
        metric_family(
            "autoscale_min_replicas",
            "Lowest number of replicas of an autoscaled service.",
            _by_service((name, policy.min) for name, policy in policies),
        ),
        metric_family(
            "autoscale_max_replicas",
            "Highest number of replicas of an autoscaled service.",
            _by_service((name, policy.max) for name, policy in policies),
        ),
        metric_family(
            "autoscale_failing",
            "1 if an autoscaled service has been lacking a metric.",
            _by_service((name, bool(each.autoscale_problem)) for name, each in services),
        ),
        metric_family(
            "autoscale_recommended_replicas",
            "Number of replicas that the metrics call for, before the stabilization windows.",
            _by_service((name, status.recommended) for name, status in sorted(statuses.items())),
        ),
        metric_family(
            "autoscale_target",
            "Target of a metric for each task.",
            [Sample(labels=labels, value=metric.target) for labels, metric in values],
        ),
        metric_family(
            "autoscale_value",
            "Current value of a metric for each task. Absent if it could not be measured.",
            [Sample(labels=labels, value=m.value) for labels, m in values if m.value is not None],
        ),
    )


def _by_service(values: Iterable[tuple[str, float]]) -> list[Sample]:
    return [Sample(labels={"service": name}, value=value) for name, value in values]
