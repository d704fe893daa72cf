"""Computes a manager's Prometheus metrics for the identity CA and the certificates of tasks."""

from collections import Counter
from datetime import datetime

from warren.core.cluster import identity_rotation, identity_views
from warren.core.cluster.identity_rotation import Reports
from warren.pki import identity_certificates
from warren.state.cluster import ClusterState
from warren.telemetry.exposition import Metric, Sample, metric_family


def of_cluster(state: ClusterState, reports: Reports, now: datetime) -> tuple[Metric, ...]:
    """Returns no metrics without an identity CA. Only the leader has reports."""
    ca = identity_rotation.ca_of(state)
    if ca is None:
        return ()
    _, expires_at = identity_certificates.validity(ca.certificates)
    overdue = Counter(view.service for view in identity_views.overdue(state, reports, now))
    return (
        metric_family(
            "identity_ca_expires_timestamp_seconds",
            "Unix time at which the identity CA expires.",
            [Sample(labels={}, value=expires_at.timestamp())],
        ),
        metric_family(
            "identities_overdue",
            "Number of tasks that use a certificate with less than half of its lifetime left.",
            [Sample(labels={"service": name}, value=overdue[name]) for name in sorted(overdue)],
        ),
    )
