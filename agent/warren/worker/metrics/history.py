"""Samples the usage of this host, its tasks and its proxies, and keeps the last hour in memory.

Samples are due at whole multiples of the step, so that nodes with synchronized clocks take them
together. After the start, only the monotonic clock is used.
"""

import asyncio
import logging
import os
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

from warren.core.usage_history import sampling
from warren.core.usage_history.sampling import Source
from warren.drivers.edge.protocols import Ingress
from warren.drivers.runtime.protocols import Runtime
from warren.model.assignments import Assignment
from warren.model.errors import WarrenError
from warren.model.instances import Instance
from warren.model.proxy_stats import ProxyStats
from warren.model.usage_history import STEP, NodeSamples
from warren.worker.metrics import usages
from warren.worker.metrics.sample_rings import SampleRings

log = logging.getLogger(__name__)

READ_TIMEOUT_SECONDS = 5.0
_CONTAINER_UPLINKS = ("eth", "en", "host", "venet")
"""The prefixes of the uplinks of a host that is itself a container, and so has no devices."""
_STEP_SECONDS = STEP.total_seconds()
_TIMER_SLACK_SECONDS = 0.05
"""The time by which a timer may fire early and still count for its slot."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HistoryContext:
    """The dependencies of the recorder."""

    runtime: Runtime
    ingress: Ingress | None
    assignment: Callable[[], Assignment | None]
    running: Callable[[], Sequence[Instance]]
    proxy_stats: Callable[[], Awaitable[Mapping[str, ProxyStats]]]
    monotonic: Callable[[], float] = time.monotonic
    root: Path = Path("/")


class HistoryRecorder:
    """Records the usage history of one worker."""

    def __init__(self, context: HistoryContext) -> None:
        self._context = context
        self._rings = SampleRings()
        self._started = self._read_at = context.monotonic()
        self._origin = self._started - time.time() % _STEP_SECONDS
        """The monotonic time of slot 0."""
        self._reading: Sequence[Source] = ()

    async def run(self) -> None:
        """Takes a sample in every slot until canceled."""
        while True:
            try:
                await self.sample()
            except Exception:
                log.exception("cannot sample the resource usage")
            now = self._context.monotonic()
            await asyncio.sleep(self._time_of(self._slot_at(now) + 1) - now)

    async def sample(self) -> None:
        """Takes one sample. A part that cannot be read leaves a gap only in its own metrics."""
        now = self._context.monotonic()
        readers = (self._read_host, self._read_tasks, self._read_routes, self._read_proxies)
        reading = [each for part in await asyncio.gather(*map(_read, readers)) for each in part]
        sample = sampling.between(self._reading, reading, now - self._read_at)
        self._reading, self._read_at = reading, now
        self._rings.record(self._slot_at(now), sample)

    def samples(self, keys: Collection[str]) -> NodeSamples:
        """Returns the sum of the keys' samples."""
        now = self._context.monotonic()
        return NodeSamples(
            age=timedelta(seconds=now - self._time_of(self._rings.slot)),
            uptime=timedelta(seconds=now - self._started),
            series=self._rings.series(keys),
        )

    def _slot_at(self, moment: float) -> int:
        return int((moment - self._origin + _TIMER_SLACK_SECONDS) // _STEP_SECONDS)

    def _time_of(self, slot: int) -> float:
        return self._origin + slot * _STEP_SECONDS

    async def _read_host(self) -> Iterable[Source]:
        proc = self._context.root / "proc"
        stat, meminfo = (proc / "stat").read_text(), (proc / "meminfo").read_text()
        host = usages.of_host(stat, meminfo, ticks=os.sysconf("SC_CLK_TCK"))
        return sampling.of_host(host, await asyncio.to_thread(_uplinks, self._context.root))

    async def _read_tasks(self) -> Iterable[Source]:
        assignment, running = self._context.assignment(), self._context.running()
        found = await self._context.runtime.usages(running)
        container_ids = defaultdict(list)
        for instance in running:
            container_ids[instance.task_id].append(instance.container_id)
        return (
            sampling.of_task(task, container_ids[task.id], found[task.id])
            for task in (assignment.tasks if assignment is not None else ())
            if task.id in found
        )

    async def _read_routes(self) -> Iterable[Source]:
        assignment, ingress = self._context.assignment(), self._context.ingress
        if ingress is None or assignment is None or assignment.edge is None:
            return ()
        routes = assignment.edge.routes
        return (
            sampling.of_route(routes[key], requests=each.requests, errors=each.responses["5xx"])
            for key, each in (await ingress.figures()).routes.items()
            if key in routes
        )

    async def _read_proxies(self) -> Iterable[Source]:
        found = await self._context.proxy_stats()
        return (each for key, stats in found.items() for each in sampling.of_proxy(key, stats))


async def _read(reader: Callable[[], Awaitable[Iterable[Source]]]) -> Sequence[Source]:
    try:
        async with asyncio.timeout(READ_TIMEOUT_SECONDS):
            return tuple(await reader())
    except (WarrenError, OSError) as error:
        # The node's conditions report a runtime or an ingress proxy that is down.
        log.debug("%s failed: %r", reader.__name__, error)
        return ()


def _uplinks(root: Path) -> Mapping[str, tuple[int, int]]:
    """Returns the bytes received and sent on each interface that leads out of the host.

    Bridges, bonds, tunnels and the tasks' interfaces would count the same packets again.
    """
    rows = (line.partition(":") for line in (root / "proc/net/dev").read_text().splitlines())
    counters = {name.strip(): rest for name, separator, rest in rows if separator}
    names = [name for name in counters if (root / f"sys/class/net/{name}/device").exists()]
    names = names or [name for name in counters if name.startswith(_CONTAINER_UPLINKS)]
    return {
        name: (int(counters[name].split()[0]), int(counters[name].split()[8])) for name in names
    }
