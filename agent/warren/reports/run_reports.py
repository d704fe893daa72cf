"""Converts job runs to plain data."""

from typing import Any

from warren.model import units
from warren.model.views import RunView
from warren.reports import service_reports


def seconds(view: RunView) -> float | None:
    """Returns the run's duration in seconds, or None while it is still active."""
    run = view.run
    return None if run.ended_at is None else (run.ended_at - run.started_at).total_seconds()


def report(view: RunView) -> dict[str, Any]:
    """Returns a run as plain data, for `-o json` and for the results of Ansible modules."""
    run = view.run
    return {
        "job": view.service,
        "number": run.number,
        "state": run.state.value,
        "ended": not run.live,
        "reason": run.reason,
        "exit_code": run.exit_code,
        "last_log": run.last_log,
        "revision": run.revision,
        "env": dict(run.env),
        "args": list(run.args),
        "scheduled_at": units.format_time(run.scheduled_at) if run.scheduled_at else None,
        "started_at": units.format_time(run.started_at),
        "started_by": run.started_by,
        "ended_at": units.format_time(run.ended_at) if run.ended_at else None,
        "seconds": seconds(view),
        "completions": run.policy.completions,
        "successes": run.successes,
        "failures": run.failures,
        "running": view.running,
        "waiting_for": view.waiting_for,
        "tasks": [
            service_reports.task(task, node)
            for task, node in zip(view.tasks, view.node_names, strict=True)
        ],
    }
