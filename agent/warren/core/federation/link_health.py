"""Decides whether a link is up, from the results of its pings. It runs on the border node.

WireGuard's handshakes say nothing about the last two minutes, so only pings count.

- A link is down after `LOST_MAX` lost pings in a row.
- A link that has never been up is up at its first answer.
- A link that has failed is up after `ANSWERS_MIN` answers in a row, so that an unstable link does
  not take traffic from a working one. If the peering has no other link up, one answer is enough.
"""

from dataclasses import dataclass, replace
from datetime import timedelta
from enum import Enum

PING_INTERVAL = timedelta(seconds=1)
"""The time between two pings, which is also their timeout."""
LOST_MAX = 3
ANSWERS_MIN = 10


class LinkState(Enum):
    """UNKNOWN lasts until the first answer, or until a new link counts as UNREACHED."""

    UNKNOWN = "unknown"
    UNREACHED = "unreached"
    UP = "up"
    FAILED = "failed"


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkHealth:
    """The accumulated results of a link's pings."""

    state: LinkState = LinkState.UNKNOWN
    lost: int = 0
    """The number of pings that were lost since the last answer."""
    answers: int = 0
    """The number of answers since the last lost ping."""
    round_trip: timedelta = timedelta()
    """The round-trip time of the last answer."""

    @property
    def is_open(self) -> bool:
        """True if the border node lets new connections use the link.

        A failed link is open as soon as it answers. Without managers, nodes keep sending to it.
        """
        return self.state is LinkState.UP or self.answers > 0

    @property
    def needs_handshake(self) -> bool:
        """True if the dialer should start a new session now, which it does every 3 silent seconds.

        A peer that has restarted has no session and no endpoint, and WireGuard itself would wait
        for 15 seconds. The first attempt precedes the last ping that can keep the link up.
        """
        return self.lost % LOST_MAX == LOST_MAX - 1


def record(health: LinkHealth, round_trip: timedelta | None, *, other_link_up: bool) -> LinkHealth:
    """Adds the result of one ping, which is None if it was lost."""
    if round_trip is None:
        lost = replace(health, lost=health.lost + 1, answers=0)
        if lost.lost < LOST_MAX:
            return lost
        was_up = health.state in (LinkState.UP, LinkState.FAILED)
        return replace(lost, state=LinkState.FAILED if was_up else LinkState.UNREACHED)
    answers = health.answers + 1
    must_wait = health.state is LinkState.FAILED and other_link_up and answers < ANSWERS_MIN
    state = LinkState.FAILED if must_wait else LinkState.UP
    return LinkHealth(state=state, answers=answers, round_trip=round_trip)
