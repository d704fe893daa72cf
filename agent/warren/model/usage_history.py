"""Defines the last hour of resource usage, which workers keep in memory and the leader adds up."""

from collections.abc import Mapping
from dataclasses import field, fields
from datetime import datetime, timedelta

from warren.model.records import dataclass

STEP = timedelta(seconds=30)
"""The time between samples. Managers add up samples of different releases, so it is fixed."""
POINTS = 120
"""The number of points in a history."""
NODE_TIMEOUT = timedelta(seconds=5)
"""The time after which a node that does not respond is reported as a problem."""

HOST_KEY = "host"
"""The key of a node's own samples. The functions below return the other keys."""


def service_key(name: str) -> str:
    """Returns the key of a service's samples."""
    return f"service/{name}"


def task_key(task_id: str) -> str:
    """Returns the key of a task's samples."""
    return f"task/{task_id}"


def route_key(route_id: str) -> str:
    """Returns the key of a route's samples."""
    return f"route/{route_id}"


@dataclass(frozen=True, slots=True, kw_only=True)
class UsagePoint:
    """The usage during one step. None means that nothing was measured, which is not zero."""

    cpus: float | None = None
    """The average number of busy CPUs."""
    memory_bytes: float | None = None
    """The memory in use at the end of the step."""
    received_bytes_per_second: float | None = None
    sent_bytes_per_second: float | None = None
    ingress_requests_per_second: float | None = None
    ingress_errors_per_second: float | None = None
    """The responses with a 5xx status."""
    proxy_requests_per_second: float | None = None
    """The calls that the sidecar proxies of the callers counted."""
    proxy_errors_per_second: float | None = None


METRICS = tuple(each.name for each in fields(UsagePoint))


@dataclass(frozen=True, slots=True, kw_only=True)
class UsageBounds:
    """The amounts with which the usage of a resource is compared now. Zero means none."""

    reserved: float = 0.0
    limit: float = 0.0
    """The sum of the tasks' limits, if all of them have one."""
    capacity: float = 0.0


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeLoad:
    """The latest sample of a whole host."""

    node: str
    cpus: float | None = None
    memory_bytes: float | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class UsageHistory:
    """The last hour of the cluster, or of a node, stack, service, task or route."""

    end: datetime
    """The time of the last point, by the leader's clock."""
    step: timedelta
    points: tuple[UsagePoint, ...] = ()
    """The points, oldest first."""
    cpus: UsageBounds = UsageBounds()
    memory_bytes: UsageBounds = UsageBounds()
    request_sources: str = ""
    """Says which requests are counted, or why none are."""
    problems: tuple[str, ...] = ()
    """The reasons why points are missing or too low, one line each."""
    nodes: tuple[NodeLoad, ...] = ()
    """The latest sample of each host, if the request asked for them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeSamples:
    """A worker's samples for some keys, added up.

    It has durations instead of times, so that the node's clock does not matter.
    """

    age: timedelta
    """The time since the last sample was due."""
    uptime: timedelta
    """The time since the agent began to take samples."""
    series: Mapping[str, bytes] = field(default_factory=dict)
    """The samples of each metric that has any, oldest first, as little-endian 32-bit floats.

    NaN marks a gap. As Python floats, the responses of 1,000 nodes would take 30 MB.
    """
