"""Splits long computations into slices, between which the event loop serves other work.

A manager has one event loop, and worker heartbeats wait while it builds a large response. A thread
would not avoid that, because the loop would wait for the GIL after every system call. Work that
fits in one slice never yields, so small clusters pay nothing.
"""

import asyncio
import time
from collections.abc import Callable, Generator, Iterable
from typing import TypeVar

from warren.state.cluster import ClusterState

T = TypeVar("T")
R = TypeVar("R")

SLICE_SECONDS = 0.01


class TimeSlicer:
    """Tracks how long one computation has held the event loop."""

    def __init__(self) -> None:
        self._began = time.monotonic()

    async def checkpoint(self) -> None:
        """Yields to the event loop if the current slice is used up."""
        if time.monotonic() - self._began >= SLICE_SECONDS:
            await asyncio.sleep(0)
            self._began = time.monotonic()


async def map_sliced(function: Callable[[T], R], items: Iterable[T]) -> list[R]:
    """Returns the function's result for each item, and yields between slices."""
    slicer, results = TimeSlicer(), []
    for item in items:
        results.append(function(item))
        await slicer.checkpoint()
    return results


async def run_sliced(steps: Generator[None, None, R]) -> R:
    """Returns the result of a computation that yields wherever it may be paused."""
    slicer = TimeSlicer()
    try:
        while True:
            next(steps)
            await slicer.checkpoint()
    except StopIteration as end:
        result: R = end.value
        return result


def detached(state: ClusterState) -> ClusterState:
    """Returns a copy of the state to read while newer states appear.

    States share one cache, so reading an older one would move the indexes back and forth. They are
    brought up to date first, so that this work is not repeated for each copy.
    """
    state.tasks_of("")
    state.managers()
    return state.fork()
