"""Defines the resource usage of tasks and hosts, which is measured on request and never stored."""

from collections.abc import Mapping
from dataclasses import field
from datetime import datetime

from warren.model.records import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class Usage:
    """The resource usage of a container. Counters accumulate from the container's start."""

    cpu_seconds: float = 0.0
    """The CPU time, summed over all CPUs."""
    cpu_throttled_seconds: float = 0.0
    """The time for which the container was throttled at its CPU limit."""
    memory_bytes: int = 0
    """The working set, which excludes page cache that the kernel can reclaim immediately."""
    received_bytes: int = 0
    sent_bytes: int = 0
    processes: int = 0
    """The number of processes, including threads, as counted for the limit."""
    oom_kills: int = 0
    """The number of processes that the kernel killed at the memory limit."""

    def plus(self, other: "Usage") -> "Usage":
        """Returns the usage of two containers of one task, which share their network counters."""
        return Usage(
            cpu_seconds=self.cpu_seconds + other.cpu_seconds,
            cpu_throttled_seconds=self.cpu_throttled_seconds + other.cpu_throttled_seconds,
            memory_bytes=self.memory_bytes + other.memory_bytes,
            received_bytes=max(self.received_bytes, other.received_bytes),
            sent_bytes=max(self.sent_bytes, other.sent_bytes),
            processes=self.processes + other.processes,
            oom_kills=self.oom_kills + other.oom_kills,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskUsage:
    """The resource usage of a running task."""

    task_id: str
    name: str
    """The task's name, such as `web.3`."""
    service: str
    memory_limit_bytes: int = 0
    """The memory limit, or 0 if there is none."""
    restarts: int = 0
    """The number of times that the task's process was restarted on this node."""
    usage: Usage = field(default_factory=Usage)


@dataclass(frozen=True, slots=True, kw_only=True)
class HostUsage:
    """The resource usage of a whole host."""

    cpus: int = 0
    cpu_seconds: float = 0.0
    """The time for which the CPUs were busy since boot."""
    memory_bytes: int = 0
    """The memory that is not available to new processes."""
    memory_total_bytes: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeUsage:
    """The resource usage that a node reports."""

    node: str
    measured_at: datetime | None = None
    """The time of the measurement by the node's clock, or None if the node did not respond."""
    host: HostUsage = field(default_factory=HostUsage)
    tasks: tuple[TaskUsage, ...] = ()
    trouble: str = ""
    """The reason why the node did not respond."""
    requests: Mapping[str, int] = field(default_factory=dict)
    """The requests that the ingress has received since its last reload, by route ID.

    They are reported only to the autoscaler.
    """
