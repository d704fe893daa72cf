"""Converts workload identities and their CA to plain data."""

from datetime import datetime
from typing import Any

from warren.model import units
from warren.model.certificates import summarize_names
from warren.model.identity_ca import IdentityCaPhase, IdentityCaView, IdentityView
from warren.model.units import format_duration


def ca_report(view: IdentityCaView) -> dict[str, Any]:
    """Returns the identity CA's certificates and status, never its key."""
    rotation = {
        "phase": view.phase.value,
        "overlap_until": _time(view.overlap_until),
        "nodes_left": list(view.nodes_left),
    }
    return {
        "exists": bool(view.certificates),
        "trust_domain": view.trust_domain,
        "lifetime": format_duration(view.lifetime),
        "certificates": view.certificates,
        "fingerprint": view.fingerprint,
        "created_at": _time(view.created_at),
        "expires_at": _time(view.expires_at),
        "rotation": None if view.phase is IdentityCaPhase.STABLE else rotation,
        "warnings": list(view.warnings),
    }


def report(view: IdentityView) -> dict[str, Any]:
    """Returns the identity of a task."""
    return {
        "name": view.task,
        "task_id": view.task_id,
        "service": view.service,
        "node": view.node,
        "spiffe_id": view.spiffe_id,
        "state": view.state.value,
        "issued_at": _time(view.issued_at),
        "expires_at": _time(view.expires_at),
        "problem": view.problem,
    }


def rotation_status(view: IdentityCaView) -> str:
    """Returns what a rotation is waiting for, or "" if none is in progress."""
    nodes = summarize_names(view.nodes_left)
    match view.phase:
        case IdentityCaPhase.STABLE:
            return ""
        case IdentityCaPhase.TRUST if view.overlap_until and not view.nodes_left:
            return f"the new CA starts signing at {view.overlap_until:%Y-%m-%d %H:%M} UTC"
        case IdentityCaPhase.TRUST | IdentityCaPhase.REISSUE if not nodes:
            what = "CA" if view.phase is IdentityCaPhase.TRUST else "certificates"
            return f"programs get up to a minute to load the new {what}"
        case IdentityCaPhase.TRUST:
            return f"nodes whose tasks do not trust the new CA yet: {nodes}"
        case IdentityCaPhase.REISSUE:
            return f"nodes whose tasks have no certificate from the new CA yet: {nodes}"
        case IdentityCaPhase.RETIRE:
            return f"nodes whose tasks still trust the old CA: {nodes or 'none'}"


def _time(moment: datetime | None) -> str | None:
    return units.format_time(moment) if moment is not None else None
