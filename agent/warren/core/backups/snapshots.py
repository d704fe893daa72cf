"""Chooses the snapshot to restore. The control node uses this, so it needs no daemon's library."""

from collections.abc import Sequence
from datetime import datetime

from warren.model.backups import Snapshot
from warren.model.errors import InvalidInput, NotFound


def choose(
    snapshots: Sequence[Snapshot],
    what: str,
    *,
    prefix: str = "",
    at: datetime | None = None,
    series: str = "",
) -> Snapshot:
    """Returns the snapshot with this ID, or else the latest that is not after `at`.

    It prefers the given series, because another cluster may use the same target and volume name.
    """
    found = [each for each in snapshots if each.id.startswith(prefix.lower())]
    if prefix and len(found) > 1:
        raise InvalidInput(f"{prefix} matches {len(found)} snapshots", path="snapshot")
    found = [each for each in found if at is None or each.created_at.replace(microsecond=0) <= at]
    if not found:
        which = f" {prefix}" if prefix else f" from before {at:%Y-%m-%d %H:%M:%S} UTC" if at else ""
        oldest = f": the oldest is {snapshots[0].label}" if snapshots and at else ""
        raise NotFound(f"{what} has no snapshot{which}{oldest}")
    return max(reversed(found), key=lambda each: each.series == series)
