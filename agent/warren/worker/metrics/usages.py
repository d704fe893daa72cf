"""Measures the resource usage of this host and its tasks, for managers and metrics scrapers.

Usage is measured on request, and a caller computes rates from two samples. `history.py` keeps the
last hour.
"""

import os
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from datetime import datetime
from pathlib import Path

from warren.drivers.edge.protocols import Ingress
from warren.drivers.runtime.protocols import Runtime
from warren.model import containers
from warren.model.instances import Instance
from warren.model.tasks import Task
from warren.model.usages import HostUsage, NodeUsage, TaskUsage

_IDLE = slice(3, 5)
"""The idle and iowait columns of `/proc/stat`."""
_GUEST_COLUMN = 8
"""The first guest column. Guest time is already included in the earlier columns."""


class UsageCollector:
    """Measures resource usage on one worker."""

    def __init__(
        self,
        runtime: Runtime,
        *,
        running: Callable[[], Sequence[Instance]],
        tasks: Callable[[], Iterable[Task]],
        now: Callable[[], datetime],
        ingress: Ingress | None = None,
        proc: Path = Path("/proc"),
    ) -> None:
        """`tasks` returns this node's assigned tasks, and `running` their running instances."""
        self._runtime = runtime
        self._running = running
        self._tasks = tasks
        self._now = now
        self._ingress = ingress
        self._proc = proc

    async def measure(
        self, services: Collection[str] = (), routes: Collection[str] = ()
    ) -> NodeUsage:
        """Returns the current usage. The manager fills in the node name.

        If services or routes are given, only those are measured.
        """
        if services or routes:
            tasks = await self.of_tasks(services) if services else ()
            requests = await self._requests(routes)
            return NodeUsage(node="", measured_at=self._now(), tasks=tasks, requests=requests)
        found = await self.of_tasks()
        host = of_host(
            (self._proc / "stat").read_text(),
            (self._proc / "meminfo").read_text(),
            ticks=os.sysconf("SC_CLK_TCK"),
        )
        return NodeUsage(node="", measured_at=self._now(), host=host, tasks=found)

    async def of_tasks(self, services: Collection[str] = ()) -> tuple[TaskUsage, ...]:
        """Returns the usage of running tasks, sorted by name. Names may repeat during a rollout."""
        selected = {task.id for task in self._tasks() if not services or task.service in services}
        running = [each for each in self._running() if each.task_id in selected]
        instances = {each.task_id: each for each in running if not each.container}
        found = await self._runtime.usages(running)
        measured = [task for task in self._tasks() if task.id in found and task.id in instances]
        return tuple(
            TaskUsage(
                task_id=task.id,
                name=task.name,
                service=task.service,
                memory_limit_bytes=containers.memory_limit(task.template),
                restarts=instances[task.id].attempt,
                usage=found[task.id],
            )
            for task in sorted(measured, key=lambda task: (task.name, task.created_at))
        )

    async def _requests(self, routes: Collection[str]) -> Mapping[str, int]:
        if not routes or self._ingress is None:
            return {}
        served = (await self._ingress.figures()).routes
        return {route: served[route].requests for route in routes if route in served}


def of_host(stat: str, meminfo: str, *, ticks: int) -> HostUsage:
    """Parses `/proc/stat` and `/proc/meminfo`. `ticks` is the number of clock ticks per second."""
    lines = [line.split() for line in stat.splitlines() if line.startswith("cpu")]
    times = [int(word) for word in lines[0][1 : _GUEST_COLUMN + 1]] if lines else []
    pairs = (line.partition(":")[::2] for line in meminfo.splitlines())
    memory = {name: int(rest.split()[0]) * 1024 for name, rest in pairs if rest.split()}
    total = memory.get("MemTotal", 0)
    return HostUsage(
        cpus=max(0, len(lines) - 1),
        cpu_seconds=(sum(times) - sum(times[_IDLE])) / ticks,
        memory_bytes=max(0, total - memory.get("MemAvailable", total)),
        memory_total_bytes=total,
    )
