"""Converts scheduled backups, their runs and their snapshots to plain data."""

from datetime import datetime
from typing import Any

from warren.model import units
from warren.model.backups import BackupPlan, BackupRun, BackupView, Snapshot


def status(view: BackupView | None) -> dict[str, Any] | None:
    """Returns the backups of a volume or of the state, or None if there are no settings for any."""
    if view is None:
        return None
    last = view.status.backed_up
    return {
        "target": view.target,
        "source": view.source,
        "backed_up_at": _time(last.snapshot.created_at if last and last.snapshot else None),
        "tested_at": _time(view.status.tested_at),
        "next_at": _time(view.next_at),
        "blocker": view.blocker,
        "runs": [run(each) for each in view.status.runs],
    }


def run(value: BackupRun) -> dict[str, Any]:
    """Returns the progress or the outcome of a run."""
    return {
        "id": value.id,
        "action": value.action.value,
        "phase": value.phase.value,
        "node": value.node_name,
        "percent": value.percent,
        "snapshot": snapshot(value.snapshot) if value.snapshot is not None else None,
        "message": value.message,
        "started_at": _time(value.started_at),
        "ended_at": _time(value.ended_at),
    }


def plan(value: BackupPlan) -> dict[str, Any]:
    """Returns the effect of a request."""
    return {
        "name": value.name,
        "changed": value.changed,
        "run": run(value.run) if value.run is not None else None,
        "tasks": list(value.tasks),
        "warnings": list(value.warnings),
    }


def snapshot(value: Snapshot) -> dict[str, Any]:
    """Returns a snapshot."""
    return {
        "id": value.id,
        "created_at": _time(value.created_at),
        "series": value.series,
        "size": value.size,
        "added": value.added,
    }


def _time(moment: datetime | None) -> str | None:
    return units.format_time(moment) if moment is not None else None
