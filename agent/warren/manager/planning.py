"""Who has the event loop first: answers to users, then the loops that a change wakes.

Plans are made here, too: a short one at once, a long one aside, so that workers are heard
meanwhile.

A plan costs what its own service has, however many others there are; for the few milliseconds that
most take, a thread is not worth it. Long ones are made one at a time, because each of them takes
the interpreter from the log's thread: eight at once kept it from its heartbeats.
"""

import asyncio
import math
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import TypeVar

from warren.core.placement import loads
from warren.model.services import ServiceSpec
from warren.state.cluster import ClusterState

T = TypeVar("T")

LONG = 100
"""Tasks of a service whose plan takes tens of milliseconds."""
GIVEN_WAY = 0.005
"""Seconds that a loop lets an answer go first."""
BURST_WRITES = 5
BURST_GAP = 0.01
"""A burst is so many writes, each within so many seconds of the answer before it."""
BURST_PAUSE = 0.2
"""Seconds that loops wait for the end of a burst. What they decide about its writes then takes one
entry of the log, and one message to each node."""
BURST_LOOK = 0.05
"""Seconds between two looks at whether it is over."""


class Planning:
    """One per manager."""

    def __init__(self) -> None:
        self._one = asyncio.Lock()
        self._answering = 0
        self._answered = asyncio.Event()
        self._answered_at = -math.inf
        self._in_a_row = 0

    @contextmanager
    def answering(self) -> Iterator[None]:
        """While a call is answered that changes something: its change wakes all loops before its
        answer is written, and who waits for that does not wait for them."""
        self._in_a_row = self._in_a_row + 1 if self._has_just_answered() else 1
        self._answering += 1
        try:
            yield
        finally:
            self._answering -= 1
            self._answered_at = asyncio.get_running_loop().time()
            if not self._answering:
                self._answered.set()
                self._answered = asyncio.Event()

    async def give_way(self) -> None:
        """Of a loop that a change has woken: let the answers that are being made go first."""
        if self._is_burst():
            await self._wait_burst_over()
        elif self._answering:
            with suppress(TimeoutError):
                async with asyncio.timeout(GIVEN_WAY):
                    await self._answered.wait()

    async def make(self, plan: Callable[[], T], tasks: int) -> T:
        """What `plan` answers about so many tasks, which there are or are to be."""
        if tasks < LONG:
            return plan()
        async with self._one:
            return await asyncio.to_thread(plan)

    async def _wait_burst_over(self) -> None:
        loop = asyncio.get_running_loop()
        until = loop.time() + BURST_PAUSE
        while self._is_burst() and (left := until - loop.time()) > 0:  # noqa: ASYNC110 - cheapest
            await asyncio.sleep(min(left, BURST_LOOK))

    def _is_burst(self) -> bool:
        return self._in_a_row >= BURST_WRITES and (self._answering > 0 or self._has_just_answered())

    def _has_just_answered(self) -> bool:
        return asyncio.get_running_loop().time() - self._answered_at < BURST_GAP


def aside(state: ClusterState) -> ClusterState:
    """The state to make a plan of. It remembers what there is, and the manager's loops do not go on
    from what will never be."""
    loads.of(state)
    state.avoiding()
    return state.aside()


def tasks_of(state: ClusterState, spec: ServiceSpec) -> int:
    """How many the service has, or may have once it is as its spec says."""
    wanted = len(state.nodes) if spec.is_global else spec.replicas
    return max(wanted, len(state.tasks_of(spec.name)))
