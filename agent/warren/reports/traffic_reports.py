"""Converts the service graph to plain data, for the CLI, the modules and the REST API."""

import math
from typing import Any

from warren.model.service_graph import PairStats, PairView, ServiceGraph


def graph(view: ServiceGraph) -> dict[str, Any]:
    """Returns the pairs, and the problems that make their numbers incomplete."""
    return {
        "window_seconds": view.window.total_seconds(),
        "pairs": [pair(each) for each in view.pairs],
        "problems": list(view.problems),
    }


def pair(view: PairView) -> dict[str, Any]:
    """Returns a pair. Every pair has the same keys, and an unknown number is None."""
    numbers = _numbers(view.stats or PairStats())
    return {
        "caller": view.caller,
        "callee": view.callee,
        "port": view.port or None,
        "protocol": view.protocol,
        "security": view.security.value,
        "measured": view.stats is not None,
        **(numbers if view.stats is not None else dict.fromkeys(numbers)),
        "ejected": list(view.stats.ejected) if view.stats is not None else [],
        "message": view.message,
    }


def _numbers(stats: PairStats) -> dict[str, Any]:
    success = stats.success_percent
    return {
        "calls_per_second": _rounded(stats.calls_per_second),
        # This is rounded down, so that 100 means that no call failed.
        "success_percent": None if success is None else math.floor(round(success * 100, 6)) / 100,
        "retries_per_second": _rounded(stats.retries_per_second),
        "p50_ms": _rounded(stats.p50_ms),
        "p95_ms": _rounded(stats.p95_ms),
        "p99_ms": _rounded(stats.p99_ms),
        "active": stats.active,
        "total_calls": stats.total_calls,
        "total_failures": stats.total_failures,
        "total_retries": stats.total_retries,
        "reporting_tasks": stats.reporting_tasks,
    }


def _rounded(value: float | None) -> float | None:
    return None if value is None else round(value, 2)
