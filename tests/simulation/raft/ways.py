"""Simulates the links between hosts. Data arrives in order, late, or not at all.

A link from one host to another may be slow or blocked. Data in flight on a blocked link is held
until it is unblocked. Each connection has a channel per direction, with its own delay: a lost
packet delays later data on that connection, but not on other connections between the same hosts.
"""

import math
import random
from collections import defaultdict, deque
from collections.abc import Callable

Schedule = Callable[[float, Callable[[], None]], None]
Way = tuple[str, str]

RETRANSMIT_DELAY = (0.2, 0.8)
"""The range of seconds by which retransmission delays a lost packet."""


class Channel:
    """A single direction of a connection."""

    def __init__(self, way: Way) -> None:
        self.way = way
        self.arrivals: deque[Callable[[], None]] = deque()
        """The deliveries in flight, oldest first."""
        self.latest = 0.0
        """The time of the last delivery in flight."""
        self.busy_until = 0.0
        """The time at which all data so far has been sent."""
        self.held_until = 0.0
        """The time before which nothing is delivered."""


class Links:
    """Tracks all links between hosts."""

    def __init__(
        self,
        rand: random.Random,
        now: Callable[[], float],
        at: Schedule,
        awake_at: Callable[[str], float],
    ) -> None:
        """`awake_at` returns when a host can receive data. A past time means immediately."""
        self._chance, self._now, self._at, self._awake_at = rand, now, at, awake_at
        self.latency = (0.0002, 0.002)
        self.bandwidth = math.inf
        """The bytes per second that a connection sends in each direction."""
        self.loss = 0.0
        """The probability that a packet is lost."""
        self.blocked: set[Way] = set()
        """The directions in which nothing is delivered."""
        self.slow: dict[Way, float] = {}
        """The added delay in seconds, by direction."""
        self._held: defaultdict[Way, list[Channel]] = defaultdict(list)
        """The channel of each delivery that waits for a blocked link."""

    def block(self, a: str, b: str, *, both: bool = True) -> None:
        """Blocks delivery from `a` to `b`."""
        self.blocked.add((a, b))
        if both:
            self.blocked.add((b, a))

    def unblock(self, a: str, b: str) -> None:
        """Unblocks both directions, and delivers the held data first."""
        for way in ((a, b), (b, a)):
            self.blocked.discard(way)
            for channel in self._held.pop(way, ()):
                self._schedule(channel, self._delay(way, 0))

    def heal(self) -> None:
        """Removes the faults from all links."""
        for a, b in sorted(self.blocked):
            self.unblock(a, b)
        self.slow.clear()
        self.loss = 0.0

    def carry(self, channel: Channel, arrive: Callable[[], None], size: int = 0) -> None:
        """Calls `arrive` at the other end, after all earlier deliveries on the channel."""
        channel.arrivals.append(arrive)
        now = self._now()
        channel.busy_until = max(channel.busy_until, now) + size / self.bandwidth
        self._schedule(channel, channel.busy_until - now + self._delay(channel.way, size))

    def _delay(self, way: Way, size: int) -> float:
        delay = self._chance.uniform(*self.latency) + self.slow.get(way, 0.0) + size / 100e6
        if self.loss and self._chance.random() < self.loss:
            delay += self._chance.uniform(*RETRANSMIT_DELAY)
        return delay

    def _schedule(self, channel: Channel, delay: float) -> None:
        channel.latest = max(self._now() + delay, channel.latest)
        self._at(channel.latest, lambda: self._deliver(channel))

    def _deliver(self, channel: Channel) -> None:
        if not channel.arrivals:
            return
        if channel.way in self.blocked:
            self._held[channel.way].append(channel)
            return
        wait = max(self._awake_at(channel.way[1]), channel.held_until) - self._now()
        if wait > 0:
            self._schedule(channel, wait)
        else:
            channel.arrivals.popleft()()
