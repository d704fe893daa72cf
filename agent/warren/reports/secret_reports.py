"""Converts secrets to plain data, without their values."""

from typing import Any

from warren.model import manifest, units
from warren.model.secrets import FileImportView
from warren.model.views import (
    SecretView,
)


def report(view: SecretView) -> dict[str, Any]:
    """Returns a secret's metadata, never its values."""
    return {
        **manifest.to_dict(view.spec),
        "version": view.versions[-1].number,
        "created_at": units.format_time(view.created_at),
        "updated_at": units.format_time(view.updated_at),
        "services": list(view.services),
        "versions": [
            {
                "version": each.number,
                "created_at": units.format_time(each.created_at),
                "size": each.size,
                "services": list(each.services),
            }
            for each in view.versions
            if each.number
        ],
        "import": file_import(view.imported),
        "owner": view.owner,
        "expected_version": view.version,
    }


def file_import(view: FileImportView | None) -> dict[str, Any] | None:
    """Returns the status of an imported secret or config, or None for a local one."""
    if view is None:
        return None
    due_at = units.format_time(view.due_at) if view.due_at is not None else None
    return {"state": view.state.value, "message": view.message, "due_at": due_at}
