"""Computes the total rate of a set of counters, such as the CPU time of a service's tasks.

All counters are compared over the same period. When tasks are added, the load moves from the old
tasks to the new ones, and a longer period for the old tasks would count that load twice.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta

PERIOD = timedelta(seconds=10)
"""The time over which a rate is averaged, unless the set of counters has changed since."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Counter:
    """A reading of a counter. `at` is by the clock of the node that took it."""

    at: datetime
    value: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Sample:
    """The readings of one evaluation, by counter. `at` is by the leader's clock."""

    at: datetime
    counters: Mapping[str, Counter]


@dataclass(frozen=True, slots=True, kw_only=True)
class Rate:
    """A total rate, and the samples to pass to the next call."""

    by_counter: Mapping[str, float]
    """The rate of each counter that has two readings."""
    is_complete: bool
    samples: tuple[Sample, ...]

    @property
    def per_second(self) -> float | None:
        """Returns the sum of the rates, or None if there are none."""
        return sum(self.by_counter.values()) if self.by_counter else None


def advance(samples: tuple[Sample, ...], latest: Sample) -> Rate:
    """Returns the rate up to `latest`. It is a lower bound if it is not complete."""
    if not samples:
        return Rate(by_counter={}, is_complete=False, samples=(latest,))
    previous = samples[-1]
    continuing = [key for key in latest.counters if _continues(previous, latest, key)]
    is_unbroken = len(continuing) == len(latest.counters) == len(previous.counters)
    recent = tuple(each for each in samples if latest.at - each.at <= PERIOD)
    kept = (recent or (previous,)) if is_unbroken else ()
    first = kept[0] if kept else previous
    pairs = {key: (first.counters[key], latest.counters[key]) for key in continuing}
    rates = {
        key: (new.value - old.value) / (new.at - old.at).total_seconds()
        for key, (old, new) in pairs.items()
        if new.at > old.at
    }
    return Rate(
        by_counter=rates,
        is_complete=is_unbroken and 0 < len(rates) == len(pairs),
        samples=(*kept, latest),
    )


def _continues(previous: Sample, latest: Sample, key: str) -> bool:
    """Returns False for a counter that is new or was reset, or whose node's clock was set back."""
    old, new = previous.counters.get(key), latest.counters[key]
    return old is not None and old.value <= new.value and old.at <= new.at
