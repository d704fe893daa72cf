"""Converts imports to plain data, and waits until a peer serves one.

The CLI, the Ansible modules and the REST API share this code.
"""

import time
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from warren.client import reports
from warren.model import manifest, units
from warren.model.errors import WaitFailed
from warren.model.imports import ImportApplied, ImportView

if TYPE_CHECKING:
    from warren.client import Client

_POLL_SECONDS = 0.1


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
                "heard_at": reports.time_text(each.heard_at) if each.heard_at else None,
            }
            for each in view.sources
        ],
        "warnings": list(view.warnings),
        "owner": view.provenance.owner if view.provenance else "",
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


def wait_served(client: "Client", name: str, timeout: timedelta) -> ImportView:
    """Returns the import once one of its peers can serve it. Raises WaitFailed with the reasons."""
    deadline = time.monotonic() + timeout.total_seconds()
    while not (view := client.get_import(name)).peering:
        if time.monotonic() >= deadline:
            waited = units.format_duration(timeout)
            raise WaitFailed(f"no peer serves import {name} after {waited}: {problems(view)}")
        time.sleep(_POLL_SECONDS)
    return view


def warnings(applied: ImportApplied, view: ImportView) -> tuple[str, ...]:
    """Returns the warnings of an apply, without those that a later `view` no longer has."""
    resolved = tuple(set(applied.view.warnings) - set(view.warnings))
    return tuple(each for each in applied.warnings if not each.endswith(resolved))
