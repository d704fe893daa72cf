"""Converts configs to plain data."""

from typing import Any

from warren.model import manifest, units
from warren.model.views import (
    ConfigView,
)
from warren.reports.secret_reports import file_import


def report(view: ConfigView) -> dict[str, Any]:
    """Returns a config, with the content of its latest version if the view includes it."""
    newest = view.versions[-1]
    return {
        **manifest.to_dict(view.spec),
        "version": newest.number,
        "created_at": units.format_time(view.created_at),
        "updated_at": units.format_time(view.updated_at),
        "services": list(view.services),
        "data": newest.data.decode(errors="replace"),
        "versions": [
            {
                "version": each.number,
                "created_at": units.format_time(each.created_at),
                "services": list(each.services),
            }
            for each in view.versions
            if each.number
        ],
        "import": file_import(view.imported),
        "owner": view.owner,
        "expected_version": view.version,
    }
