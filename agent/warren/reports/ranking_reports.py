"""Converts rankings to plain data. The CLI, the Ansible modules and the REST API share this."""

from typing import Any

from warren.model import manifest, units
from warren.model.rankings import RankingView


def report(view: RankingView) -> dict[str, Any]:
    """Returns a ranking with its latest write, its expiry and the services that follow it."""
    return {
        **manifest.to_dict(view.spec),
        "written_at": units.format_time(view.written_at),
        "written_by": view.written_by,
        "expires_at": units.format_time(view.expires_at),
        "expired": view.expired,
        "services": list(view.services),
        "warnings": list(view.warnings),
        "expected_version": view.version,
    }
