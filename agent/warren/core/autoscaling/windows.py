"""Tracks the recent recommendations for a service, to which the stabilization windows apply.

A history starts with the current replica count, as if that had always been recommended. A new
leader therefore waits for a whole window before it scales in either direction.
"""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta


@dataclass(frozen=True, slots=True, kw_only=True)
class Recommendation:
    """A replica count that was recommended from `since` until the next entry of the history."""

    since: datetime
    replicas: int


History = tuple[Recommendation, ...]
"""The recommendations, oldest first. A history is never empty."""


def start(replicas: int) -> History:
    """Returns the history of a service about whose past load nothing is known."""
    return (Recommendation(since=datetime.min.replace(tzinfo=UTC), replicas=replicas),)


def record(history: History, replicas: int, now: datetime, keep: timedelta) -> History:
    """Returns the history with a new recommendation, and without those that ended `keep` ago."""
    if history[-1].replicas != replicas:
        history = (*history, Recommendation(since=now, replicas=replicas))
    return within(history, now, keep)


def within(history: History, now: datetime, window: timedelta) -> History:
    """Returns the recommendations that were in effect at any time during the window."""
    begin = now - window
    first = max((i for i, each in enumerate(history) if each.since <= begin), default=0)
    return history[first:]
