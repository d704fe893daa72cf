"""Converts imports to plain data."""

from typing import Any

from warren.model import manifest, units
from warren.model.imports import ImportApplied, ImportView


def report(view: ImportView) -> dict[str, Any]:
    """Returns an import with its address, and the status of each of its peers."""
    return {
        **manifest.to_dict(view.spec),
        "vip": view.vip,
        "has_local_service": view.has_local_service,
        "local_tasks": view.local_tasks,
        "peering": view.peering,
        "peer_percent": view.peer_percent,
        "served_by": served_by(view),
        "sources": [
            {
                "peering": each.peering,
                "links": each.links,
                "problem": each.problem,
                "heard_at": units.format_time(each.heard_at) if each.heard_at else None,
            }
            for each in view.sources
        ],
        "warnings": list(view.warnings),
        "owner": view.provenance.owner if view.provenance else "",
        "created_at": units.format_time(view.created_at) if view.created_at else None,
        "expected_version": view.version,
    }


def served_by(view: ImportView) -> str:
    """Says who gets new connections: `west`, `local`, `local 90%, west 10%` or `nobody`."""
    if view.peer_percent == 100:
        return view.peering
    if view.peer_percent:
        return f"local {100 - view.peer_percent}%, {view.peering} {view.peer_percent}%"
    return "local" if view.local_tasks else "nobody"


def problems(view: ImportView) -> str:
    """Returns the reasons why peers cannot serve the import, in one line."""
    return "; ".join(each.problem for each in view.sources if each.problem)


def warnings(applied: ImportApplied, view: ImportView) -> tuple[str, ...]:
    """Returns the warnings of an apply, without those that a later `view` no longer has."""
    resolved = tuple(set(applied.view.warnings) - set(view.warnings))
    return tuple(each for each in applied.warnings if not each.endswith(resolved))
