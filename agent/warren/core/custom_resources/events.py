"""Derives the events of custom resources from the difference between two states.

A status has an event of its own kind, so that a controller does not react to its own reports.
"""

from collections.abc import Iterator
from datetime import datetime

from warren.model.custom_resources import CustomResource
from warren.model.events import Event, EventKind
from warren.state import maps
from warren.state.cluster import ClusterState


def derive(before: ClusterState, after: ClusterState, now: datetime) -> Iterator[Event]:
    """Yields the events of each changed object, sorted by key."""
    changes = maps.changes(before.custom_resources, after.custom_resources)
    for key, old, new in sorted(changes, key=lambda each: each[0]):
        resource_kind, _, name = key.partition("/")
        for kind, message in _changes(old, new):
            yield Event(
                index=after.index,
                at=now,
                kind=kind,
                message=f"{key} {message}",
                resource_kind=resource_kind,
                resource_name=name,
            )


def _changes(
    old: CustomResource | None, new: CustomResource | None
) -> Iterator[tuple[EventKind, str]]:
    if old is not None and (new is None or new.created_at != old.created_at):
        yield EventKind.CUSTOM_RESOURCE_REMOVED, "was removed"
        old = None
    if new is None:
        return
    if old is None:
        yield EventKind.CUSTOM_RESOURCE_CREATED, "was created"
    if new.removing and not (old is not None and old.removing):
        yield EventKind.CUSTOM_RESOURCE_REMOVING, "is being removed"
    elif old is not None and new.version != old.version:
        yield EventKind.CUSTOM_RESOURCE_CHANGED, "was changed"
    if new.status.observed_version and (old is None or new.status != old.status):
        state = "is ready" if new.status.ready else "is not ready"
        reason = f": {new.status.message}" if new.status.message else ""
        yield EventKind.CUSTOM_RESOURCE_STATUS_CHANGED, f"{state}{reason}"
