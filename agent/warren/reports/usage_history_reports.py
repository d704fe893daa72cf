"""Converts a usage history to plain data, for the CLI, the modules and the REST API."""

from typing import Any

from warren.model import units
from warren.model.usage_history import METRICS, UsageBounds, UsageHistory


def history(view: UsageHistory) -> dict[str, Any]:
    """Returns the history with one list for each metric, oldest first. None marks a gap."""
    return {
        "end": units.format_time(view.end),
        "step_seconds": view.step.total_seconds(),
        "series": {
            metric: [_rounded(metric, getattr(point, metric)) for point in view.points]
            for metric in METRICS
        },
        "bounds": {
            "cpus": _bounds("cpus", view.cpus),
            "memory_bytes": _bounds("memory_bytes", view.memory_bytes),
        },
        "request_sources": view.request_sources,
        "problems": list(view.problems),
        "nodes": [
            {
                "node": each.node,
                "cpus": _rounded("cpus", each.cpus),
                "memory_bytes": _rounded("memory_bytes", each.memory_bytes),
            }
            for each in view.nodes
        ],
    }


def _bounds(metric: str, bounds: UsageBounds) -> dict[str, float | None]:
    return {
        "reserved": _rounded(metric, bounds.reserved or None),
        "limit": _rounded(metric, bounds.limit or None),
        "capacity": _rounded(metric, bounds.capacity or None),
    }


def _rounded(metric: str, value: float | None) -> float | None:
    if value is None:
        return None
    return round(value) if "bytes" in metric else round(value, 4)
