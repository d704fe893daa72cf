"""Converts custom resource definitions to plain data."""

from typing import Any

from warren.model import manifest, units
from warren.model.custom_resources import CustomResourceDefinitionView
from warren.model.provenance import Provenance


def report(view: CustomResourceDefinitionView) -> dict[str, Any]:
    """Returns a definition with the number of its objects."""
    return {
        **manifest.to_dict(view.spec),
        "resources": view.resources,
        "owner": (view.provenance or Provenance()).owner,
        "version": view.version,
        "created_at": units.format_time(view.created_at) if view.created_at else None,
        "expected_version": view.version,
    }
