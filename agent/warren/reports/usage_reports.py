"""Converts the resource usage of tasks, services and nodes to plain data. It performs no I/O.

Rates are computed from two measurements.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from datetime import timedelta
from typing import Any

from warren.model.usages import NodeUsage, TaskUsage, Usage

_SUMS = (
    "cpu_percent",
    "memory_bytes",
    "received_bytes_per_second",
    "sent_bytes_per_second",
    "processes",
    "restarts",
    "oom_kills",
)


def tasks(before: Iterable[NodeUsage], after: Iterable[NodeUsage]) -> list[dict[str, Any]]:
    """Returns the usage of each running task. A `cpu_percent` of 100 is one full CPU.

    Rates are None for a task that started between the two measurements.
    """
    earlier = {node.node: node for node in before}
    return [
        _task(task, node, earlier.get(node.node, NodeUsage(node=node.node)))
        for node in after
        for task in node.tasks
    ]


def services(of_tasks: Iterable[dict[str, Any]]) -> list[dict[str, Any]]:
    """Sums the result of `tasks` by service."""
    found = defaultdict(list)
    for task in of_tasks:
        found[task["service"]].append(task)
    return [{"name": name, "tasks": len(each), **_sums(each)} for name, each in found.items()]


def nodes(before: Iterable[NodeUsage], after: Sequence[NodeUsage]) -> list[dict[str, Any]]:
    """Returns the usage of each node.

    CPU and memory cover the whole host; the other values are sums over its tasks. For a node that
    did not respond, `trouble` says why and the values are None.
    """
    before = tuple(before)
    earlier = {node.node: node for node in before}
    of_tasks = defaultdict(list)
    for task in tasks(before, after):
        of_tasks[task["node"]].append(task)
    return [
        _node(node, earlier.get(node.node, NodeUsage(node=node.node)), of_tasks[node.node])
        for node in after
    ]


def _task(task: TaskUsage, node: NodeUsage, before: NodeUsage) -> dict[str, Any]:
    usage, seconds = task.usage, _seconds(before, node)
    previous = next((each.usage for each in before.tasks if each.task_id == task.task_id), None)

    def rate(counter: Callable[[Usage], float]) -> float | None:
        return _rate(None if previous is None else counter(previous), counter(usage), seconds)

    return {
        "name": task.name,
        "id": task.task_id,
        "service": task.service,
        "node": node.node,
        "cpu_percent": _percent(rate(lambda each: each.cpu_seconds)),
        "cpu_seconds": usage.cpu_seconds,
        "cpu_throttled_seconds": usage.cpu_throttled_seconds,
        "memory_bytes": usage.memory_bytes,
        "memory_limit_bytes": task.memory_limit_bytes or None,
        "received_bytes_per_second": _rounded(rate(lambda each: each.received_bytes)),
        "sent_bytes_per_second": _rounded(rate(lambda each: each.sent_bytes)),
        "received_bytes": usage.received_bytes,
        "sent_bytes": usage.sent_bytes,
        "processes": usage.processes,
        "restarts": task.restarts,
        "oom_kills": usage.oom_kills,
    }


def _node(node: NodeUsage, before: NodeUsage, of_tasks: list[dict[str, Any]]) -> dict[str, Any]:
    responded, host = node.measured_at is not None, node.host
    previous = before.host.cpu_seconds if before.measured_at is not None else None
    return {
        "name": node.node,
        "tasks": len(of_tasks) if responded else None,
        **(_sums(of_tasks) if responded else dict.fromkeys(_SUMS)),
        "cpu_percent": _percent(_rate(previous, host.cpu_seconds, _seconds(before, node))),
        "cpus": host.cpus if responded else None,
        "memory_bytes": host.memory_bytes if responded else None,
        "memory_total_bytes": host.memory_total_bytes if responded else None,
        "trouble": node.trouble,
    }


def _sums(of_tasks: Iterable[dict[str, Any]]) -> dict[str, Any]:
    """Sums the tasks' values, counting unknown ones as 0."""
    of_tasks = tuple(of_tasks)
    sums = {name: sum(task[name] or 0 for task in of_tasks) for name in _SUMS}
    return {**sums, "cpu_percent": round(sums["cpu_percent"], 1)}


def _seconds(before: NodeUsage, after: NodeUsage) -> float:
    """Returns the seconds between two measurements by the node's clock, or 0 if one is missing."""
    if before.measured_at is None or after.measured_at is None:
        return 0.0
    return (after.measured_at - before.measured_at) / timedelta(seconds=1)


def _rate(before: float | None, after: float, seconds: float) -> float | None:
    """Returns the rate per second, or None if it is unknown or the counter was reset."""
    if before is None or seconds <= 0 or after < before:
        return None
    return (after - before) / seconds


def _percent(rate: float | None) -> float | None:
    return None if rate is None else round(rate * 100, 1)


def _rounded(rate: float | None) -> int | None:
    return None if rate is None else round(rate)
