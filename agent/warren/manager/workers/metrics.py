"""Computes a manager's Prometheus metrics for worker sessions."""

from collections.abc import Mapping
from typing import get_args

from warren.manager.workers.publisher import MessageKind, PublisherCounts
from warren.telemetry.exposition import Metric, Sample, counter, gauge, metric_family


def session_metrics(sessions: int, counts: PublisherCounts) -> tuple[Metric, ...]:
    """Returns the number of open sessions, and the totals of what they were sent."""
    return (
        gauge("sessions", "Number of workers that have a session with this manager.", sessions),
        counter(
            "sessions_resumed_total",
            "Number of sessions that started with a delta instead of a full assignment.",
            counts.resumed,
        ),
        _by_kind("assignment_messages_total", "Number of assignments sent.", counts.messages),
        _by_kind("assignment_bytes_total", "Size of the assignments sent.", counts.sent_bytes),
    )


def _by_kind(name: str, text: str, totals: Mapping[MessageKind, int]) -> Metric:
    samples = [
        Sample(labels={"kind": kind}, value=totals.get(kind, 0)) for kind in get_args(MessageKind)
    ]
    return metric_family(name, text, samples, kind="counter")
