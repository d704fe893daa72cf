"""Finds the notification channels, and the heartbeat, whose deliveries fail."""

from collections.abc import Iterator

from warren.core.problems.problem import Kind, Problem, Subject
from warren.state.cluster import ClusterState


def find(state: ClusterState) -> Iterator[Problem]:
    """Yields a problem for each failing receiver."""
    for secret in state.notifications.secrets:
        if (status := state.receivers.get(secret)) is not None and status.error:
            message = f"cannot be delivered: {status.error}"
            yield Subject(Kind.NOTIFICATION, secret).warning(message, status.failing_since)
