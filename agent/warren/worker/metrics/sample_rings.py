"""Keeps the last hour of a node's samples in a bounded amount of memory. It does no I/O."""

from array import array
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from warren.core.usage_history import merging
from warren.core.usage_history.merging import GAP, KEPT_POINTS
from warren.core.usage_history.sampling import Sample
from warren.model.usage_history import METRICS, task_key

INACTIVE_TASKS_MAX = 200
"""The number of ended tasks whose own samples are kept. Their services keep theirs regardless."""
INACTIVE_OTHERS_MAX = 500
"""The number of services and routes that are kept after they have left this node."""


@dataclass(slots=True)
class _Rings:
    """The samples of one key. Each metric has `KEPT_POINTS` values, which end in `slot`."""

    slot: int
    values: dict[str, "array[float]"] = field(default_factory=dict)

    def advance(self, slot: int) -> None:
        steps = min(slot - self.slot, KEPT_POINTS)
        self.slot = slot
        if steps > 0:
            gaps = array("f", GAP * steps)
            self.values = {metric: old[steps:] + gaps for metric, old in self.values.items()}


class SampleRings:
    """The samples of all keys."""

    def __init__(self) -> None:
        self._rings: dict[str, _Rings] = {}
        """The samples by key, with the least recently sampled key first."""
        self.slot = 0
        """The slot of the last sample."""

    def __len__(self) -> int:
        return len(self._rings)

    def record(self, slot: int, sample: Sample) -> None:
        """Stores a sample. Slots must not decrease, and those that are skipped become gaps."""
        self.slot = slot
        for key, values in sample.items():
            rings = self._rings.pop(key, _Rings(slot))
            self._rings[key] = rings
            rings.advance(slot)
            for metric, value in values.items():
                if metric not in rings.values:
                    rings.values[metric] = array("f", GAP * KEPT_POINTS)
                rings.values[metric][-1] = value
        inactive = [key for key in self._rings if key not in sample]
        prefix = task_key("")
        self._evict([key for key in inactive if key.startswith(prefix)], INACTIVE_TASKS_MAX)
        self._evict([key for key in inactive if not key.startswith(prefix)], INACTIVE_OTHERS_MAX)

    def series(self, keys: Iterable[str]) -> Mapping[str, bytes]:
        """Returns the sum over the keys for each metric, as in `NodeSamples.series`."""
        found = [self._rings[key] for key in keys if key in self._rings]
        rows = {
            metric: [self._current(each, metric) for each in found if metric in each.values]
            for metric in METRICS
        }
        return {metric: merging.add(each).tobytes() for metric, each in rows.items() if each}

    def _current(self, rings: _Rings, metric: str) -> "array[float]":
        steps = self.slot - rings.slot
        return rings.values[metric][steps:] + array("f", GAP * steps)

    def _evict(self, keys: list[str], limit: int) -> None:
        for position, key in enumerate(keys):
            if position < len(keys) - limit or self.slot - self._rings[key].slot >= KEPT_POINTS:
                del self._rings[key]
