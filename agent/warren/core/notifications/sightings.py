"""Follows the list of problems over time, and decides which of them are open.

The list is too unsteady to be sent as it is: texts change with every restart, and a failing service
is absent while its task runs. So a problem is identified by its object and severity, and

    opens   when it has lasted for the delay, or has appeared three times in a short time
    ends    when it has been absent for much longer than the delay

A critical problem also counts as a warning, so an object can go from one to the other without
ending. An expected problem opens nothing, but keeps an open one from ending. The further problems
of an object are only counted: the key of the second one stands for "at least two".
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import NamedTuple

from warren.core.problems.problem import Problem, Severity
from warren.model.notifications import Alert

LEVELS = (Severity.CRITICAL, Severity.WARNING)
APPEARANCES_MIN = 3


class Key(NamedTuple):
    """An object, one of `LEVELS`, and the position among its problems that reach this level."""

    kind: str
    name: str
    level: Severity
    position: int = 0


@dataclass(frozen=True, slots=True)
class Timing:
    """The periods that follow from the configured delay."""

    delay: timedelta

    @property
    def interval(self) -> timedelta:
        """The time between two looks at the problems."""
        return min(self.delay / 3, timedelta(seconds=10))

    @property
    def ends_after(self) -> timedelta:
        """The absence after which a problem has ended. Appearances count for twice as long."""
        return min(self.delay * 10, timedelta(minutes=5))


@dataclass(frozen=True, slots=True, kw_only=True)
class Sighting:
    """The recent history of one key."""

    problem: Problem
    """The latest problem with this key."""
    seen_at: datetime
    appearances: tuple[datetime, ...] = ()
    """The recent times at which the problem appeared unexpectedly."""
    present_since: datetime | None = None
    """The start of the current appearance, or None if the problem is absent or expected."""
    open_since: datetime | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Sightings:
    """What one manager has seen since `started_at`, when it became the leader."""

    started_at: datetime
    by_key: Mapping[Key, Sighting] = field(default_factory=dict)

    def has_ended(self, key: Key, timing: Timing, now: datetime) -> bool:
        """Returns True if the key has been absent for long enough. A new leader cannot know yet."""
        found = self.by_key.get(key)
        return now - (found.seen_at if found else self.started_at) >= timing.ends_after

    def of_object(self, key: Key) -> Iterator[Sighting]:
        """Yields the sightings of the key and of all later positions."""
        while found := self.by_key.get(key):
            yield found
            key = key._replace(position=key.position + 1)

    def count(self, key: Key) -> int:
        """Returns the number of the object's problems that are present or open."""
        return sum(bool(each.present_since or each.open_since) for each in self.of_object(key))

    def has_grown(self, key: Key, told: Alert) -> bool:
        """Returns True if the object has an open problem that the alert did not include.

        A new leader cannot know when the problems began that it finds at first, and so counts them.
        """
        since = max(told.sent_at, self.started_at)
        further = enumerate(self.of_object(key._replace(position=1)), start=1)
        return any(
            each.open_since and (position >= told.problems or each.open_since > since)
            for position, each in further
        )


def observe(
    known: Sightings, problems: Iterable[Problem], timing: Timing, now: datetime
) -> Sightings:
    """Returns the sightings after a look at the problems, which are sorted by urgency."""
    current: dict[Key, Problem] = {}
    counts = Counter[Key]()
    for problem in sorted(problems, key=lambda each: each.expected):
        for level in filter(problem.severity.reaches, LEVELS):
            key = Key(problem.kind.value, problem.name, level)
            current[key._replace(position=counts[key])] = problem
            counts[key] += 1
    found = {
        key: replace(each, present_since=None, open_since=None if has_ended else each.open_since)
        for key, each in known.by_key.items()
        if now - each.seen_at < 2 * timing.ends_after
        for has_ended in (known.has_ended(key, timing, now),)
    }
    for key, problem in current.items():
        found[key] = _seen(known.by_key.get(key), problem, timing, now)
    closed = {key: each for key, each in found.items() if each.open_since is None}
    if any(_is_due(each, timing.delay, now) for each in closed.values()):
        # Effects appear a little later than their cause, and belong into the same message.
        for key, each in closed.items():
            if _is_due(each, timing.interval, now):
                found[key] = replace(each, open_since=each.appearances[0])
    return replace(known, by_key=found)


def _seen(before: Sighting | None, problem: Problem, timing: Timing, now: datetime) -> Sighting:
    seen = Sighting(problem=problem, seen_at=now)
    seen = replace(before, problem=problem, seen_at=now) if before else seen
    if problem.expected:
        return replace(seen, present_since=None)
    if seen.present_since is not None:
        return seen
    recent = (at for at in seen.appearances if now - at < 2 * timing.ends_after)
    return replace(seen, present_since=now, appearances=(*recent, now))


def _is_due(sighting: Sighting, delay: timedelta, now: datetime) -> bool:
    since = sighting.present_since
    return since is not None and (
        now - since >= delay or len(sighting.appearances) >= APPEARANCES_MIN
    )
