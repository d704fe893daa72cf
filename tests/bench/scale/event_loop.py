"""A minimal event loop for the simulated workers.

The workers share the machine with the managers that are being measured, so they avoid the overhead
of asyncio. Expensive work, which means TLS handshakes, runs at a lower priority: on real hosts, one
node's handshake does not delay the heartbeats of another.
"""

import heapq
import itertools
import select
import time
from collections import deque
from collections.abc import Callable

Callback = Callable[[], None]

_BACKGROUND_SECONDS = 0.01
"""The time that each iteration spends on background work."""


class EventLoop:
    """Calls functions when a socket is ready or a timer expires."""

    def __init__(self) -> None:
        self._epoll = select.epoll()
        self._watchers: dict[int, Callback] = {}
        self._timers: list[tuple[float, int, Callback]] = []
        self._sequence = itertools.count()
        self._background: deque[Callback] = deque()
        self.longest_delay = 0.0
        """The longest time by which a timer was late. A high value means an overloaded machine."""

    def watch(self, descriptor: int, events: int, callback: Callback) -> None:
        """Calls `callback` whenever one of the epoll events occurs, replacing an earlier watch."""
        if descriptor in self._watchers:
            self._epoll.modify(descriptor, events)
        else:
            self._epoll.register(descriptor, events)
        self._watchers[descriptor] = callback

    def unwatch(self, descriptor: int) -> None:
        if self._watchers.pop(descriptor, None) is not None:
            self._epoll.unregister(descriptor)

    def call_later(self, seconds: float, callback: Callback) -> None:
        heapq.heappush(self._timers, (time.monotonic() + seconds, next(self._sequence), callback))

    def call_in_background(self, callback: Callback) -> None:
        self._background.append(callback)

    def run_once(self) -> None:
        """Waits for events and handles them. Sockets come first, so that no timeout expires for a
        message that has already arrived.
        """
        events = self._epoll.poll(self._idle_seconds())
        polled_at = time.monotonic()
        for descriptor, _ in events:
            if callback := self._watchers.get(descriptor):
                callback()
        while self._timers and self._timers[0][0] <= polled_at:
            due, _, callback = heapq.heappop(self._timers)
            self.longest_delay = max(self.longest_delay, time.monotonic() - due)
            callback()
        deadline = time.monotonic() + _BACKGROUND_SECONDS
        while self._background and time.monotonic() < deadline:
            self._background.popleft()()

    def close(self) -> None:
        self._epoll.close()

    def _idle_seconds(self) -> float:
        if self._background:
            return 0.0
        return max(0.0, self._timers[0][0] - time.monotonic()) if self._timers else 1.0
