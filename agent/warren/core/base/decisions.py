"""Defines the result of every controller: the commands to propose, and when to run again.

A controller is a stateless function of the cluster state. A leader change therefore needs no
handover: the new leader computes the same result from the same data.
"""

from collections.abc import Generator, Iterable, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from operator import attrgetter
from typing import TypeVar

from warren.core.base.image_pulls import ImagePull
from warren.model.records import fields_of
from warren.state.commands import Command

T = TypeVar("T")

CLOCK_SKEW = timedelta(minutes=1)
"""The tolerated difference between the clocks of two leaders."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Decision:
    """The commands to apply, in order. There are none when there is nothing to do."""

    commands: tuple[Command, ...] = ()
    wake_at: datetime | None = None
    """The next time at which the decision could change without a state change. It is after
    `now`.
    """
    awaits: frozenset[int] = frozenset()
    """The log indexes that could change the decision once all nodes have applied one of them."""
    pulls: tuple[ImagePull, ...] = field(default=(), compare=False)
    """The images that nodes must pull before tasks can stop for their successors."""
    reserves: bool = field(default=False, compare=False)
    """True if the commands reserve room, which the next controller must not count on."""


_EMPTY = Decision()
_values = attrgetter(*fields_of(_EMPTY))

Pauses = Generator[None, None, None]
"""A computation that yields wherever its caller may pause it to do other work."""
Steps = Generator[None, None, Decision]
"""A computation like `Pauses` that returns a decision."""


def complete(steps: Generator[None, None, T]) -> T:
    """Runs a computation without pausing, and returns its result."""
    try:
        while True:
            next(steps)
    except StopIteration as end:
        result: T = end.value
        return result


def truncate(decision: Decision, count: int) -> Decision:
    """Returns the decision with its first `count` commands, and any that belong to them."""
    commands = decision.commands
    while count < len(commands) and not can_split(commands, count):
        count += 1
    return decision if count >= len(commands) else replace(decision, commands=commands[:count])


def can_split(commands: Sequence[Command], position: int) -> bool:
    """Returns whether the commands before `position` may be committed without the others.

    Consecutive commands for one task or service belong together. For example, a pending task is
    stopped with two commands, and would never end if only the first were committed.
    """
    subject = _subject(commands[position])
    return subject is None or subject != _subject(commands[position - 1])


def _subject(command: Command) -> object:
    return getattr(command, "task_id", None) or getattr(command, "service", None)


def merge_decisions(decisions: Iterable[Decision]) -> Decision:
    """Merges several decisions into one."""
    decisions = [each for each in decisions if any(_values(each))]  # Most are empty.
    if len(decisions) <= 1:
        return decisions[0] if decisions else _EMPTY
    return Decision(
        commands=tuple(command for each in decisions for command in each.commands),
        wake_at=earliest(each.wake_at for each in decisions),
        awaits=frozenset().union(*(each.awaits for each in decisions)),
        pulls=tuple(pull for each in decisions for pull in each.pulls),
        reserves=any(each.reserves for each in decisions),
    )


def earliest(moments: Iterable[datetime | None]) -> datetime | None:
    """Returns the earliest of the times, ignoring None."""
    return min((moment for moment in moments if moment is not None), default=None)


def is_in_future(stored: datetime | None, now: datetime) -> bool:
    """Returns whether the stored time of a past event came from a clock that was ahead of this one.

    A wait that counts from such a time would be extended by the clock's error.
    """
    return stored is not None and stored > now + CLOCK_SKEW
