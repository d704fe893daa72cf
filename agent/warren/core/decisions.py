"""What every decider answers: commands to propose, and when to ask again.

A decider looks at the whole state each time and remembers nothing. That makes a change of leader
uneventful: the new one asks the same question of the same data.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime, timedelta

from warren.state.commands import Command

CLOCK_SKEW = timedelta(minutes=1)
"""The clocks of two leaders may differ by this much."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Decision:
    """Commands in the order they must be applied; none when there is nothing to do."""

    commands: tuple[Command, ...] = ()
    wake_at: datetime | None = None
    """The next moment at which time alone could change the answer; always later than `now`."""
    awaits: frozenset[int] = frozenset()
    """Indexes of the log; that all nodes have carried one of them could change the answer."""


def joined(decisions: Iterable[Decision]) -> Decision:
    """All of them as one."""
    decisions = tuple(decisions)
    return Decision(
        commands=tuple(command for each in decisions for command in each.commands),
        wake_at=earliest(each.wake_at for each in decisions),
        awaits=frozenset().union(*(each.awaits for each in decisions)),
    )


def earliest(moments: Iterable[datetime | None]) -> datetime | None:
    """The first of the moments that are given."""
    return min((moment for moment in moments if moment is not None), default=None)


def is_in_future(stored: datetime | None, now: datetime) -> bool:
    """Tells whether the stored time of a past event came from a clock that was ahead of this one.

    A wait that counts from such a time would last as long as the clock was wrong.
    """
    return stored is not None and stored > now + CLOCK_SKEW
