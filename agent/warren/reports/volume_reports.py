"""Converts volumes and their moves to plain data."""

from typing import Any

from warren.model import manifest, units
from warren.model.backups import BackupStatus
from warren.model.views import (
    VolumeView,
)
from warren.model.volume_moves import VolumeMove
from warren.reports import backup_reports


def report(view: VolumeView) -> dict[str, Any]:
    """Returns a volume with its location and the services and tasks that use it."""
    volume, usage = view.volume, view.usage
    return {
        **manifest.to_dict(volume.spec),
        "node": volume.node_name,
        "id": volume.id,
        "removing": volume.removing,
        "move": volume_move(volume.move) if volume.move is not None else None,
        "leftover_nodes": [each.node_name for each in volume.leftovers],
        "created_at": units.format_time(volume.created_at),
        "updated_at": units.format_time(volume.updated_at),
        "services": list(view.services),
        "tasks": list(view.tasks),
        "path": usage.path if usage is not None else "",
        "size": usage.size if usage is not None else None,
        "capacity": (usage.capacity or None) if usage is not None else None,
        "local": volume.is_local,
        "node_left": view.node_left,
        "data_missing": view.data_missing,
        "copies": [{"node": each.node, "id": each.id} for each in view.copies],
        "held": volume.hold is not None or bool(volume.scaled_down),
        "backups": backup_reports.status(view.backup),
        "backup_runs": [backup_reports.run(e) for e in (volume.backups or BackupStatus()).runs],
        "trouble": view.trouble,
        "owner": volume.provenance.owner if volume.provenance else "",
        "expected_version": volume.version,
    }


def volume_move(move: VolumeMove) -> dict[str, Any]:
    """Returns the progress or the outcome of a volume's move."""
    return {
        "id": move.id,
        "phase": move.phase.value,
        "source": move.source,
        "target": move.target,
        "copied_bytes": move.copied_bytes,
        "total_bytes": move.total_bytes,
        "checksum": move.checksum,
        "message": move.message,
        "started_at": units.format_time(move.started_at),
        "stopped_at": units.format_time(move.stopped_at) if move.stopped_at is not None else None,
        "ended_at": units.format_time(move.ended_at) if move.ended_at is not None else None,
    }
