"""Indexes custom resources by kind, and adds up their size.

Like the service index, it lives in the state's cache and is updated incrementally.
"""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field

from warren.model.custom_resources import CustomResource, split_key
from warren.state import maps


@dataclass(frozen=True, slots=True, kw_only=True)
class CustomResourceIndex:
    """The custom resources of one state, with their lookup table."""

    resources: Mapping[str, CustomResource] = field(default_factory=dict)
    by_kind: Mapping[str, Mapping[str, CustomResource]] = field(default_factory=dict)
    """The objects of each kind that has any, by key."""
    size: int = 0


def advance(
    before: CustomResourceIndex, resources: Mapping[str, CustomResource]
) -> CustomResourceIndex:
    """Returns the index updated for `resources`, which may come from any state."""
    if before.resources is resources:
        return before
    size = before.size
    changes: defaultdict[str, dict[str, CustomResource | None]] = defaultdict(dict)
    for key, old, new in maps.changes(before.resources, resources):
        size += (new.size if new is not None else 0) - (old.size if old is not None else 0)
        changes[split_key(key)[0]][key] = new
    kinds = {
        kind: maps.updated(before.by_kind.get(kind, {}), changed) or None
        for kind, changed in changes.items()
    }
    by_kind = maps.updated(before.by_kind, kinds)
    return CustomResourceIndex(resources=resources, by_kind=by_kind, size=size)
