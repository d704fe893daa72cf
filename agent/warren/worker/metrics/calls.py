"""Measures the calls that this node's proxies count, when a manager asks for the service graph."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from datetime import timedelta

from warren.core.traffic import call_counts
from warren.model.proxy_stats import ProxyStats
from warren.model.service_graph import NodeCalls
from warren.model.tasks import Task


class CallCollector:
    """Reads the proxies at both ends of a window, so that it needs no state between requests."""

    def __init__(
        self,
        stats: Callable[[], Awaitable[Mapping[str, ProxyStats]]],
        tasks: Callable[[], Iterable[Task]],
    ) -> None:
        """`stats` returns the counters of the proxies that respond, by task ID."""
        self._stats = stats
        self._tasks = tasks

    async def measure(self, services: Collection[str], window: timedelta) -> NodeCalls:
        """Returns the calls that the tasks of the services make during the window."""
        # The time is taken before each reading, because a proxy that hangs delays only its end.
        began = time.monotonic()
        before = await self._stats()
        await asyncio.sleep(began + window.total_seconds() - time.monotonic())
        seconds = time.monotonic() - began
        after = await self._stats()
        selected = {task.id: task.service for task in self._tasks() if task.service in services}
        return call_counts.between(before, after, selected, seconds)
