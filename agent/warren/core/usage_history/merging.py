"""Aligns the samples of many nodes on the leader's clock, and adds them up.

A slot is a number of steps since the Unix epoch. A sum has a gap only where all of its parts have
one, so the caller must say which nodes are missing from it.
"""

import math
from array import array
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime

from warren.model.usage_history import POINTS, STEP, NodeLoad, NodeSamples, UsagePoint

KEPT_POINTS = POINTS + 2
"""The number of samples that a worker keeps. It may be two slots ahead of the last point."""
GAP = array("f", [math.nan]).tobytes()
"""One missing sample. All supported architectures are little-endian."""
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


@dataclass(frozen=True, slots=True, kw_only=True)
class Received:
    """A node's samples, with the time of their arrival by the leader's clock."""

    samples: NodeSamples
    at: datetime

    @property
    def slot(self) -> int:
        """The slot of the node's last sample."""
        return round((self.at - self.samples.age - _EPOCH) / STEP)


def last_slot(received: Iterable[Received], now: datetime) -> int:
    """Returns the last slot that all nodes have sampled, so that the last sum is complete.

    A node that has fallen further behind does not hold back the others.
    """
    current = (now - _EPOCH) // STEP
    slots = (each.slot for each in received if each.samples.series)
    return min((slot for slot in slots if slot >= current - 1), default=current)


def time_of(slot: int) -> datetime:
    """Returns the time at which the slot's samples are taken."""
    return _EPOCH + slot * STEP


def total(received: Iterable[Received], metric: str, end: int) -> Sequence[float]:
    """Returns the metric's sum over the nodes, for each point up to slot `end`."""
    rows = [_aligned(each, metric, end) for each in received if metric in each.samples.series]
    return add(rows) if rows else array("f", GAP * POINTS)


def add(rows: Sequence[Sequence[float]]) -> "array[float]":
    """Returns the sums of rows of equal length."""
    return array("f", map(_sum, zip(*rows, strict=True)))


def points(totals: Mapping[str, Sequence[float]]) -> tuple[UsagePoint, ...]:
    """Returns the points for the totals of each metric."""
    return tuple(
        UsagePoint(**{metric: _known(values[index]) for metric, values in totals.items()})
        for index in range(POINTS)
    )


def load(node: str, received: Received, end: int) -> NodeLoad:
    """Returns a host's sample in slot `end`."""
    cpus, memory = (_aligned(received, metric, end)[-1] for metric in ("cpus", "memory_bytes"))
    return NodeLoad(node=node, cpus=_known(cpus), memory_bytes=_known(memory))


def _aligned(received: Received, metric: str, end: int) -> "array[float]":
    data, size = received.samples.series.get(metric, b""), len(GAP)
    count = len(data) // size
    ahead = received.slot - end
    kept = data[: max(0, count - max(0, ahead)) * size]
    padded = GAP * POINTS + kept + GAP * min(POINTS, -ahead)
    return array("f", padded[-POINTS * size :])


def _sum(values: Sequence[float]) -> float:
    found = sum(values)
    if not math.isnan(found):
        return found
    known = list(filter(math.isfinite, values))
    return sum(known) if known else math.nan


def _known(value: float) -> float | None:
    return value if math.isfinite(value) else None
