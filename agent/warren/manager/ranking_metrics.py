"""Computes the Prometheus metrics of rankings. A cluster without any has no samples."""

from warren.core.placement import ranking_filters
from warren.state.cluster import ClusterState
from warren.telemetry.exposition import Metric, Sample, metric_family


def of_cluster(state: ClusterState) -> tuple[Metric, ...]:
    """Returns the metrics of each ranking that exists or that a service follows."""
    ranked = state.ranked()
    names = sorted({*state.rankings, *ranked})
    stored = sorted(state.rankings.items())
    return (
        metric_family(
            "ranking_valid",
            "1 if the ranking exists and has not expired.",
            [_sample(name, not ranking_filters.problem(state, name)) for name in names],
        ),
        metric_family(
            "ranking_services",
            "Number of services that follow the ranking.",
            [_sample(name, len(ranked.get(name, ()))) for name in names],
        ),
        metric_family(
            "ranking_excluded_nodes",
            "Number of nodes that the ranking lists in exclude.",
            [_sample(name, len(each.spec.exclude)) for name, each in stored],
        ),
        metric_family(
            "ranking_written_timestamp_seconds",
            "Unix time of the latest write of the ranking.",
            [_sample(name, each.written_at.timestamp()) for name, each in stored],
        ),
    )


def _sample(name: str, value: float) -> Sample:
    return Sample(labels={"ranking": name}, value=value)
